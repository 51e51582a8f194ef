#include "tests/lib/test.h"

#include <stdio.h>
#include <string.h>

#include "chaos/calibration/model/meaning.h"
#include "tests/unit/chaos/calibration/model/replies.h"

enum { EXAMPLES = 6 };

/* Each '@' becomes the number. */
static const struct reply *fill(const char *form, int number)
{
    char text[512] = "";
    for (size_t length = 0; *form; form++, length = strlen(text))
        snprintf(text + length, sizeof(text) - length, *form == '@' ? "%d" : "%c",
                 *form == '@' ? number : *form);
    return replies_parse("%s", text);
}

static bool learn(struct meaning_model *model, const char *success, const char *refusal)
{
    struct meaning_example examples[2 * EXAMPLES];
    for (int i = 0; i < 2 * EXAMPLES; i++)
        examples[i] = (struct meaning_example){fill(i % 2 ? refusal : success, i + 1),
                                               i % 2 ? MEANING_REFUSAL : MEANING_SUCCESS};
    return meaning_learn(model, examples, 2 * EXAMPLES) == 2 * EXAMPLES;
}

static void success_refusal_and_anything_else_are_told_apart(void **state)
{
    static const char *const cases[][3] = {
        {"OK", "", "READONLY You can't write against a read only replica."},
        {"OK", "(nil)", "QUEUED"},
        {"(integer) 1", "(integer) 0", "(integer) 2"},
        {"@", "0", "-1"},
        {"UPDATE 1", "UPDATE 0", "ERROR:  could not serialize access"},
        {" token\n-------\n @\n(1 row)\n\nUPDATE 1", " token\n-------\n(0 rows)\n\nUPDATE 0", ""},
        {"SUCCESS\n\nOK", "FAILURE", "Error: context deadline exceeded"},
        {"HTTP 200", "HTTP 409", "HTTP 503"},
        {"HTTP 200 {\"ok\":true,\"request_id\":\"a@\",\"at\":\"2027-01-05T04:11:57.@Z\"}",
         "HTTP 200 {\"ok\":false,\"request_id\":\"b@\",\"at\":\"2027-01-05T04:11:57.@Z\"}",
         "HTTP 200 {\"ok\":true,\"queued\":true,\"request_id\":\"a@\"}"},
        {"{\"holder\":" REPLIES_OWNER "}", "{\"holder\":70300010@}", "{\"holder\":null}"},
        {"{\"swapped\":1,\"index\":@}", "{\"swapped\":0,\"index\":@}",
         "{\"swapped\":2,\"index\":@}"},
        {"{\"token\":@}", "{\"token\":0}", "{\"token\":-1}"},
        {"{\"code\":200}", "{\"code\":409}", "{\"code\":503}"},
        {"HTTP 201 {\"action\":\"create\",\"node\":{\"value\":\"" REPLIES_OWNER
         "\",\"ttl\":2,\"modifiedIndex\":@}}",
         "HTTP 412 {\"errorCode\":105,\"message\":\"Key already exists\",\"index\":@}",
         "HTTP 412 {\"errorCode\":300,\"message\":\"Raft Internal Error\",\"index\":@}"},
    };
    struct meaning_model model;
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        if (!learn(&model, cases[i][0], cases[i][1]) ||
            meaning_of(&model, fill(cases[i][0], 4711)) != MEANING_SUCCESS ||
            meaning_of(&model, fill(cases[i][1], 4711)) != MEANING_REFUSAL ||
            meaning_of(&model, fill(cases[i][2], 4711)) != MEANING_UNKNOWN)
            fail_msg("the responses like '%s' are misjudged", cases[i][0]);
    }
}

static void responses_that_differ_only_by_chance_conflict(void **state)
{
    struct meaning_model model;
    (void)state;
    assert_false(learn(&model, "OK", "OK"));
    assert_false(learn(&model, "@", "@"));
    assert_false(learn(&model, "{\"request\":@}", "{\"request\":@}"));
}

static void details_may_change_after_the_calibration(void **state)
{
    struct meaning_model model;
    (void)state;
    assert_true(learn(&model,
                      "{\"ok\":true,\"leader\":\"alpha\",\"term\":2,\"waiters\":0,\"acks\":3}",
                      "{\"ok\":false}"));
    const char *later = "{\"term\":1,\"waiters\":4,\"leader\":\"beta\",\"ok\":true,\"acks\":";
    assert_int_equal(meaning_of(&model, replies_parse("%s3}", later)), MEANING_SUCCESS);
    assert_int_equal(meaning_of(&model, replies_parse("%s1}", later)), MEANING_UNKNOWN);
}

static void a_list_beside_the_data_may_change(void **state)
{
    struct meaning_model model;
    (void)state;
    assert_true(learn(&model, "{\"total\":@,\"last\":[{\"kind\":\"c\",\"ok\":true}]}", "HTTP 404"));
    const char *start = "{\"total\":9,\"last\":[{\"kind\":\"d\",\"ok\":";
    const struct reply *read = replies_parse("%strue},{\"kind\":\"c\"}]}", start);
    uint32_t place = read->words[1].place;
    assert_true(meaning_has_data(&model, read, place));
    assert_false(meaning_has_data(&model, replies_parse("%sfalse}]}", start), place));
}

static void a_single_refusal_may_have_been_an_outage(void **state)
{
    const struct meaning_example examples[] = {{replies_parse("OK"), MEANING_SUCCESS},
                                               {replies_parse("HTTP 408"), MEANING_REFUSAL}};
    struct meaning_model model;
    (void)state;
    assert_int_equal(meaning_learn(&model, examples, 2), 2);
    assert_int_equal(meaning_of(&model, examples[1].reply), MEANING_UNKNOWN);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(success_refusal_and_anything_else_are_told_apart),
        cmocka_unit_test(responses_that_differ_only_by_chance_conflict),
        cmocka_unit_test(details_may_change_after_the_calibration),
        cmocka_unit_test(a_list_beside_the_data_may_change),
        cmocka_unit_test(a_single_refusal_may_have_been_an_outage),
    };
    return cmocka_run_group_tests_name("calibration/meaning", tests, NULL, replies_free);
}
