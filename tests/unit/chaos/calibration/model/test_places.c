#include "tests/lib/test.h"

#include "chaos/calibration/model/places.h"
#include "tests/unit/chaos/calibration/model/replies.h"

static void check_id(const char *first, const char *second, const char *wanted)
{
    const struct reply *replies[] = {replies_parse("%s", first), replies_parse("%s", second)};
    struct places places;
    struct text id = {0};
    if (places_find_id(replies, 2, &places))
        places_append_id(&places, replies[1], &id);
    assert_string_equal(text_get(&id), wanted);
    text_free(&id);
}

static void ids_are_found(void **state)
{
    (void)state;
    check_id("17", "18", "18");
    check_id("(integer) 17", "(integer) 18", "18");
    check_id(" id\n----\n 17\n(1 row)\n\nINSERT 0 1", " id\n----\n 18\n(1 row)\n\nINSERT 0 1",
             "18");
    check_id("{\"request_id\":1,\"ts\":5,\"id\":18446744073709551000}",
             "{\"request_id\":2,\"ts\":6,\"id\":18446744073709551001}", "18446744073709551001");
    check_id("9b2f6c1e-0d3a-4c55-8a41-7f0e5d2b9c10", "1c7e2a90-55b1-4f0e-9d27-3a6b8c4e1f02",
             "1c7e2a90-55b1-4f0e-9d27-3a6b8c4e1f02");
    check_id("{\"error\":null,\"uuid\":\"a/b+c=\"}", "{\"error\":null,\"uuid\":\"d:e\"}", "d:e");
}

static void a_sequence_number_alone_is_no_id(void **state)
{
    (void)state;
    check_id("{\"node\":1,\"epoch\":3,\"seq\":7}", "{\"node\":1,\"epoch\":3,\"seq\":8}", "1 3 8");
    check_id("3 7", "3 8", "3 8");
    check_id("n1:7", "n1:8", "n1:8");
    check_id("alpha:7", "alpha:8", "alpha:8");
}

static void refusals_have_no_id(void **state)
{
    (void)state;
    check_id("{\"leader\":\"n1\",\"request\":1}", "{\"leader\":\"n1\",\"request\":2}", "");
    check_id("error in attempt 1", "error in attempt 2", "");
    check_id("{\"id\":5}", "{\"id\":0}", "");
}

/* The second grant comes after a pause. Returns the token of the last one, or 0. */
static int64_t find_token(const char *before, const char *after, const long long numbers[3])
{
    static const uint64_t times_ms[] = {0, 210, 215};
    struct places_grant items[3];
    int64_t token = 0;
    for (size_t i = 0; i < 3; i++)
        items[i] = (struct places_grant){replies_parse("%s%lld%s", before, numbers[i], after),
                                         times_ms[i]};
    const struct places_grants grants = {.items = items, .count = 3, .now_s = 1800000000};
    reply_find_number(items[2].reply, places_find_token(&grants), &token);
    return token;
}

static void a_token_rises_and_is_no_time(void **state)
{
    const long long rising[] = {4, 7, 9};
    (void)state;
    assert_int_equal(find_token("", "", rising), 9);
    assert_int_equal(find_token("{\"ttl\":5,\"fencingToken\":", "}", rising), 9);
    assert_int_equal(find_token("{\"node\":{\"modifiedIndex\":", "}}", rising), 9);
    assert_int_equal(find_token("{\"request\":", "}", rising), 0);
    assert_int_equal(find_token("{\"lease_id\":", "}", rising), 0);
    assert_int_equal(find_token("", "", (long long[]){4, 4, 5}), 0);
    assert_int_equal(find_token("token=", "", (long long[]){9000, 9210, 9215}), 0);
    assert_int_equal(find_token("", "", (long long[]){1800000000, 1800000001, 1800000002}), 0);
}

static void a_forged_handle_keeps_its_form(void **state)
{
    char number[32] = "7", word[32] = "694d-7a3f";
    (void)state;
    places_forge_handle(number, sizeof(number));
    places_forge_handle(word, sizeof(word));
    assert_string_equal(number, "999999999");
    assert_string_equal(word, "694d-1b1a");
}

static void the_total_follows_the_additions(void **state)
{
    const struct reply *before = replies_parse("{\"version\":4,\"reads\":9,\"n\":\"NDA=\"}");
    const struct reply *after = replies_parse("{\"version\":6,\"reads\":10,\"n\":\"NDI=\"}");
    struct places totals;
    int64_t total = 0;
    (void)state;
    places_list_totals(before, &totals);
    places_keep_risen(&totals, before, after, 2);
    assert_int_equal(totals.count, 2);
    assert_true(reply_find_number(after, totals.items[0], &total));
    assert_int_equal(total, 42);
}

static void a_value_may_have_text_around_it(void **state)
{
    uint32_t place = places_find_value(replies_parse("/k1\nv500000001"), 500000001);
    (void)state;
    assert_int_equal(places_get_value(replies_parse("/k2\nv500000002"), place), 500000002);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(ids_are_found),
        cmocka_unit_test(a_sequence_number_alone_is_no_id),
        cmocka_unit_test(refusals_have_no_id),
        cmocka_unit_test(a_token_rises_and_is_no_time),
        cmocka_unit_test(a_forged_handle_keeps_its_form),
        cmocka_unit_test(the_total_follows_the_additions),
        cmocka_unit_test(a_value_may_have_text_around_it),
    };
    return cmocka_run_group_tests_name("calibration/places", tests, NULL, replies_free);
}
