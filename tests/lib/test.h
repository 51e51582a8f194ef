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
        int digits_ = _Generic(left_, double : 6, default : 20);                                   \
        if (!(left_ operator right_))                                                              \
            fail_msg("%s %s %s: %.*Lg and %.*Lg", #left, #operator, #right, digits_,               \
                     (long double)left_, digits_, (long double)right_);                            \
    } while (0)

/* CMOCKA_TEST_FILTER names the tests that are run, with * and ?. */
static void __attribute__((constructor)) choose_tests(void)
{
    cmocka_set_test_filter(getenv("CMOCKA_TEST_FILTER"));
}

#endif
