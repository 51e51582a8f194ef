/* Tests which responses acknowledge a repeated write, and which show an absent key. */
#include "tests/lib/test.h"

#include "chaos/calibration/model/key_responses.h"

static struct key_responses known;

static struct success_response respond(int exit_status, int http_status, const char *text)
{
    return (struct success_response){exit_status, http_status, text, "k1", INT64_MAX};
}

static bool acknowledges(struct success_response response)
{
    const struct success_shape shape = success_shape_of(&response);
    known = (struct key_responses){0};
    key_responses_learn_repeat(&known, &response, &shape);
    return key_responses_acknowledge_repeat(&known, &shape);
}

static void a_repeat_is_acknowledged_unless_a_failure_may_look_the_same(void **state)
{
    (void)state;
    assert_true(acknowledges(respond(0, 200, "this order exists already")));
    assert_true(acknowledges(respond(0, 0, "INSERT 0 0")));
    assert_true(acknowledges(respond(1, 0, "ERROR: duplicate key value")));
    assert_true(acknowledges(respond(22, 409, "")));
    assert_false(acknowledges(respond(0, 500, "Internal Server Error")));
    assert_false(acknowledges(respond(0, 200, "{\"ok\": false}")));
    assert_false(acknowledges(respond(0, 0, "")));
}

static void a_response_to_a_new_key_acknowledges_no_repeat(void **state)
{
    (void)state;
    const struct success_response conflict = respond(22, 409, "");
    const struct success_shape shape = success_shape_of(&conflict);
    assert_true(acknowledges(conflict));
    key_responses_note_first_write(&known, &shape);
    assert_false(key_responses_acknowledge_repeat(&known, &shape));
}

static void an_error_is_no_absence(void **state)
{
    (void)state;
    const struct success_response empty = respond(0, 0, ""), down = respond(0, 503, "");
    const struct success_response refusal = respond(0, 0, "CLUSTERDOWN The cluster is down");
    known = (struct key_responses){0};
    assert_false(key_responses_show_absence(&known, &empty));
    key_responses_learn_absence(&known, &empty);
    assert_true(key_responses_show_absence(&known, &empty));
    assert_false(key_responses_show_absence(&known, &down));
    assert_false(key_responses_show_absence(&known, &refusal));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_repeat_is_acknowledged_unless_a_failure_may_look_the_same),
        cmocka_unit_test(a_response_to_a_new_key_acknowledges_no_repeat),
        cmocka_unit_test(an_error_is_no_absence),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
