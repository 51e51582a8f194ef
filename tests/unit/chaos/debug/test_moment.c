/* Tests which moment and which process `sever debug` chooses. tests/virtual boots real guests. */
#include <signal.h>
#include <stdio.h>
#include <sys/wait.h>

#include "chaos/debug/moment.h"
#include "chaos/experiment/expect/type.h"
#include "chaos/virtual/layout.h"
#include "proxy/base/monotonic.h"
#include "tests/lib/test.h"

#define ERROR_STATUS W_EXITCODE(1, 0)
#define CORE_STATUS (W_EXITCODE(0, SIGSEGV) | WCOREFLAG)

/* Sever noticed after 30 s that n1 had crashed. */
static const struct moment_failure crash = {.crashed_node = "n1", .crash_ns = 30 * NS_PER_S};

static struct moment_crash make_exit(uint32_t number, uint64_t started_s, uint64_t ended_s,
                                     uint32_t status)
{
    return (struct moment_crash){.number = number,
                                 .position.now_ns = ended_s * NS_PER_S,
                                 .exit = {.started_ns = started_s * NS_PER_S, .status = status}};
}

static bool is_chosen(const struct moment_failure *failure, const char *host_name,
                      struct moment_crash candidate)
{
    struct moment_crash best = {0};
    moment_consider_exit(failure, host_name, &candidate, &best);
    return best.number == candidate.number;
}

/* Returns the number of the better of two exits on n1. */
static uint32_t choose(struct moment_crash first, struct moment_crash second)
{
    struct moment_crash best = {0};
    moment_consider_exit(&crash, "n1", &first, &best);
    moment_consider_exit(&crash, "n1", &second, &best);
    return best.number;
}

static struct result_expectation make_failure(int64_t time_ns)
{
    return (struct result_expectation){
        .verdict = CHECK_FAIL, .has_violation = true, .violation.time_ns = time_ns};
}

static void the_earliest_violation_is_found(void **state)
{
    (void)state;
    struct result_expectation items[] = {make_failure(900), make_failure(700), make_failure(300),
                                         make_failure(500)};
    struct run_result result = {.expectations = items, .expectation_count = 0};
    json_t *journal = json_pack("{s:i}", "history_origin_ns", 1000);
    assert_null(moment_find_failure(&result, journal).expectation);

    text_append(&items[2].text, "linearizable");
    text_append(&items[2].violation.node, "n3");
    result.expectation_count = 4;
    struct moment_failure failure = moment_find_failure(&result, journal);
    assert_string_equal(failure.expectation, "linearizable");
    assert_string_equal(failure.node, "n3");
    assert_int_equal(failure.violation_ns, 1300);
    assert_null(failure.crashed_node);
    text_free(&items[2].text);
    text_free(&items[2].violation.node);
    json_decref(journal);
}

static void a_restart_loop_is_examined_at_its_first_exit(void **state)
{
    (void)state;
    struct result_expectation item = make_failure(5 * NS_PER_S);
    item.subject = SUBJECT_CRASH;
    text_append(&item.violation.node, "n1");
    json_t *journal = json_loads("{\"exits\": ["
                                 "{\"node\": \"n1\", \"time_ns\": 3000000000, \"excused\": true},"
                                 "{\"node\": \"n1\", \"time_ns\": 5000000000, \"excused\": true},"
                                 "{\"node\": \"n1\", \"time_ns\": 9000000000}]}",
                                 0, NULL);
    struct moment_failure failure = moment_find_failure(
        &(struct run_result){.expectations = &item, .expectation_count = 1}, journal);
    assert_false(is_chosen(&failure, "n1", make_exit(1, 0, 3, ERROR_STATUS)));
    assert_true(is_chosen(&failure, "n1", make_exit(2, 4, 5, ERROR_STATUS)));
    assert_false(is_chosen(&failure, "n1", make_exit(3, 8, 9, ERROR_STATUS)));
    text_free(&item.violation.node);
    json_decref(journal);
}

static void the_first_exit_that_is_not_excused_is_the_crash(void **state)
{
    (void)state;
    json_t *journal = json_loads("{\"history_origin_ns\": 1000, \"exits\": ["
                                 "{\"node\": \"n1\", \"time_ns\": 100, \"excused\": true},"
                                 "{\"node\": \"n2\", \"time_ns\": 200},"
                                 "{\"node\": \"n3\", \"time_ns\": 300}]}",
                                 0, NULL);
    struct moment_failure failure = moment_find_failure(&(struct run_result){0}, journal);
    assert_string_equal(failure.crashed_node, "n2");
    assert_int_equal(failure.crash_ns, 1200);
    json_decref(journal);
}

static void only_an_exit_shortly_before_the_crash_explains_it(void **state)
{
    (void)state;
    assert_false(is_chosen(&crash, "n1", make_exit(1, 0, 19, CORE_STATUS)));
    assert_true(is_chosen(&crash, "n1", make_exit(1, 0, 20, CORE_STATUS)));
    assert_true(is_chosen(&crash, "n1", make_exit(1, 0, 30, CORE_STATUS)));
    assert_false(is_chosen(&crash, "n1", make_exit(1, 0, 31, CORE_STATUS)));
    assert_false(is_chosen(&(struct moment_failure){0}, "n1", make_exit(1, 0, 0, CORE_STATUS)));
}

static void the_host_name_or_else_the_directory_identifies_the_node(void **state)
{
    (void)state;
    struct moment_crash candidate = make_exit(1, 0, 29, ERROR_STATUS);
    snprintf(candidate.exit.directory, sizeof(candidate.exit.directory), GUEST_OUT "/n1/data");
    assert_true(is_chosen(&crash, "", candidate));
    assert_false(is_chosen(&crash, "n10", candidate));
    snprintf(candidate.exit.directory, sizeof(candidate.exit.directory), GUEST_OUT "/n10/data");
    assert_false(is_chosen(&crash, "", candidate));
    assert_true(is_chosen(&crash, "n1", candidate));
}

static void the_first_signal_that_dumps_core_is_preferred(void **state)
{
    (void)state;
    assert_int_equal(choose(make_exit(1, 0, 28, ERROR_STATUS), make_exit(2, 28, 29, CORE_STATUS)),
                     2);
    assert_int_equal(choose(make_exit(1, 27, 28, CORE_STATUS), make_exit(2, 0, 29, ERROR_STATUS)),
                     1);
    assert_int_equal(choose(make_exit(1, 27, 28, CORE_STATUS), make_exit(2, 0, 29, CORE_STATUS)),
                     1);
}

static void the_server_is_preferred_to_its_helpers_and_its_wrapper(void **state)
{
    (void)state;
    const struct moment_crash server = make_exit(7, 1, 28, ERROR_STATUS);
    assert_int_equal(choose(make_exit(1, 26, 27, ERROR_STATUS), server), 7);
    assert_int_equal(choose(server, make_exit(8, 28, 29, ERROR_STATUS)), 7);
    assert_int_equal(choose(server, make_exit(8, 0, 29, ERROR_STATUS)), 7);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_earliest_violation_is_found),
        cmocka_unit_test(a_restart_loop_is_examined_at_its_first_exit),
        cmocka_unit_test(the_first_exit_that_is_not_excused_is_the_crash),
        cmocka_unit_test(only_an_exit_shortly_before_the_crash_explains_it),
        cmocka_unit_test(the_host_name_or_else_the_directory_identifies_the_node),
        cmocka_unit_test(the_first_signal_that_dumps_core_is_preferred),
        cmocka_unit_test(the_server_is_preferred_to_its_helpers_and_its_wrapper),
    };
    return cmocka_run_group_tests_name("moment", tests, NULL, NULL);
}
