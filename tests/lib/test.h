/* Includes cmocka and the headers that it requires, in the right order. */
#ifndef SEVER_TESTS_LIB_TEST_H
#define SEVER_TESTS_LIB_TEST_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

/* assert_compare(got, <, limit) asserts the comparison, and prints both numbers if it fails. */
#define assert_compare(left, operator, right)                                                      \
    do {                                                                                           \
        __typeof__((left) + (right)) left_ = (left), right_ = (right);                             \
        int digits_ = _Generic(left_, double: 6, default: 20);                                     \
        if (!(left_ operator right_))                                                              \
            fail_msg("%s %s %s: %.*Lg and %.*Lg", #left, #operator, #right, digits_,               \
                     (long double)left_, digits_, (long double)right_);                            \
    } while (0)

/* These three take a format and its arguments, and tell the runner why a test is skipped, why it
 * skips one of its checks, or why it repeats a step. See tests/runner/expected.txt. */
#define skip_because(...) (tell_runner("  REASON  ", __VA_ARGS__), _skip(__FILE__, __LINE__))
#define note_omission(...) tell_runner(" OMITTED  ", __VA_ARGS__)
#define note_repetition(...) tell_runner("  REPEAT  ", __VA_ARGS__)
#define tell_runner(tag, ...) (print_message("[" tag "] " __VA_ARGS__), print_message("\n"))

/* With SEVER_LIST_TESTS, a program prints the names of its tests instead of running them. */
static inline int list_or_run_tests(const char *group, const struct CMUnitTest *tests, size_t count,
                                    CMFixtureFunction before, CMFixtureFunction after)
{
    if (!getenv("SEVER_LIST_TESTS"))
        return _cmocka_run_group_tests(group, tests, count, before, after);
    for (size_t i = 0; i < count; i++)
        tell_runner("   CASE   ", "%s", tests[i].name);
    return 0;
}

#undef cmocka_run_group_tests
#undef cmocka_run_group_tests_name
#define cmocka_run_group_tests(tests, before, after)                                               \
    cmocka_run_group_tests_name(#tests, tests, before, after)
#define cmocka_run_group_tests_name(group, tests, before, after)                                   \
    list_or_run_tests(group, tests, sizeof(tests) / sizeof((tests)[0]), before, after)

/* CMOCKA_TEST_FILTER names the tests that are run, with * and ?. */
static void __attribute__((constructor)) choose_tests(void)
{
    cmocka_set_test_filter(getenv("CMOCKA_TEST_FILTER"));
}

#endif
