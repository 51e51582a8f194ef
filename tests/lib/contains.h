#ifndef SEVER_TESTS_LIB_CONTAINS_H
#define SEVER_TESTS_LIB_CONTAINS_H

#include "tests/lib/test.h"

#include <string.h>

/* Asserts that the text contains the part, and prints both if it does not. */
#define assert_contains(text, part)                                                                \
    do {                                                                                           \
        if (!strstr((text), (part)))                                                               \
            fail_msg("'%s' lacks '%s'", (text), (part));                                           \
    } while (0)

#endif
