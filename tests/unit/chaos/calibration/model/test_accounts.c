#include "tests/lib/test.h"

#include "chaos/calibration/model/accounts.h"
#include "proxy/base/text.h"
#include "tests/unit/chaos/calibration/model/replies.h"

static struct account_layout layouts[ACCOUNT_LAYOUTS_MAX];
static struct accounts accounts;

static void check_accounts(const char *wanted)
{
    struct text list = {0};
    for (size_t i = 0; i < accounts.count; i++)
        text_append(&list, "%s%s=%lld", i ? " " : "", accounts.names[i],
                    (long long)accounts.balances[i]);
    assert_string_equal(text_get(&list), wanted);
    text_free(&list);
}

static void check_first_layout(const char *text, const char *wanted)
{
    const struct reply *read = replies_parse("%s", text);
    accounts.count = 0;
    if (accounts_propose(read, layouts))
        accounts_extract(&layouts[0], read, &accounts);
    check_accounts(wanted);
}

static void the_first_layout_fits_common_lists(void **state)
{
    (void)state;
    check_first_layout("{\"ann\": 70, \"bo\": 30, \"total\": 100}", "ann=70 bo=30");
    check_first_layout("{\"term\":2,\"now\":9,\"accounts\":{\"1\":70,\"2\":-3}}", "1=70 2=-3");
    check_first_layout("[{\"balance\":70,\"id\":5},{\"id\":6,\"balance\":30}]", "5=70 6=30");
    check_first_layout("{\"ann\":{\"balance\":70,\"v\":1},\"bo\":{\"balance\":30,\"v\":1}}",
                       "ann=70 bo=30");
    check_first_layout("{\"node\":{\"key\":\"/b\",\"nodes\":[{\"key\":\"/b/ann\",\"value\":\"70\"},"
                       "{\"key\":\"/b/bo\",\"value\":\"30\"}]}}",
                       "ann=70 bo=30");
    check_first_layout(" id | balance\n----+----\n  2 | 70.50\n  1 | 30.00\n(2 rows)", "2=70 1=30");
    check_first_layout("ann|70\nbo|30", "ann=70 bo=30");
    check_first_layout("ann=70\nbo=30", "ann=70 bo=30");
    check_first_layout("ann\n70\nbo\n30", "ann=70 bo=30");
    check_first_layout("1) \"ann\"\n2) \"70\"\n3) \"bo\"\n4) \"30\"", "ann=70 bo=30");
    check_first_layout("bank/1\n70\nbank/2\n30", "1=70 2=30");
    check_first_layout("{\"balances\":[70,30,5]}", "1=70 2=30 3=5");
    check_first_layout("70\n30\n5", "1=70 2=30 3=5");
    check_first_layout("1\n100\n2\n100", "1=100 2=100");
    check_first_layout("no leader", "");
}

static void rows_may_be_lists(void **state)
{
    (void)state;
    check_first_layout(
        "{\"results\":[{\"columns\":[\"id\",\"n\"],\"types\":[\"integer\",\"integer\"],"
        "\"values\":[[1,70],[2,30],[3,5]]}]}",
        "1=70 2=30 3=5");
    check_first_layout(
        "{\"data\": [\n [\n  \"ann\",\n  \"70\"\n ],\n [\"bo\", \"30\"]],\n\"rows\": 2}",
        "ann=70 bo=30");
    check_first_layout("[(5, 'ann', 70), (6, 'bo', 30)]", "5=70 6=30");
    check_first_layout("{\"values\":[[70],[30],[5]]}", "1=70 2=30 3=5");
    check_first_layout("{\"balances\":[70,30],\"voters\":[1,2],\"up\":true}", "1=70 2=30");
}

static void accounts_are_found_by_name_and_may_be_omitted(void **state)
{
    (void)state;
    check_first_layout("ann 70\nbo 30\ncy 1", "ann=70 bo=30 cy=1");
    assert_true(accounts_update(&accounts, &layouts[0], replies_parse("bo 31\nann 70")));
    check_accounts("ann=70 bo=31 cy=0");
    assert_false(accounts_update(&accounts, &layouts[0], replies_parse("MOVED 5")));
}

static void a_shorter_list_without_names_is_no_read(void **state)
{
    (void)state;
    check_first_layout("[70,30,5]", "1=70 2=30 3=5");
    assert_false(accounts_update(&accounts, &layouts[0], replies_parse("[70,30]")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_first_layout_fits_common_lists),
        cmocka_unit_test(rows_may_be_lists),
        cmocka_unit_test(accounts_are_found_by_name_and_may_be_omitted),
        cmocka_unit_test(a_shorter_list_without_names_is_no_read),
    };
    return cmocka_run_group_tests_name("calibration/accounts", tests, NULL, replies_free);
}
