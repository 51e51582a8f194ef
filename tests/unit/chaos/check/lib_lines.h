/* Histories in short lines, one moment after the other: PROCESS SIGN FUNCTION KEY VALUE, where the
 * sign is > of a call, < of an answer, ! of a refusal, ? of what nobody knows, ~ of another answer.
 */
#ifndef SEVER_TESTS_CHECK_LINES_H
#define SEVER_TESTS_CHECK_LINES_H

#include "tests/lib/test.h"

#include <stdio.h>
#include <string.h>

#include "chaos/history/history.h"

void read_lines(const char *const *lines, struct history *history);

#endif
