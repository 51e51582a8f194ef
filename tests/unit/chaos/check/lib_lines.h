/* Parses histories with one event per line: PROCESS SIGN FUNCTION KEY VALUE. The sign is > for a
 * call, < for success, ! for failure, ? for an unknown outcome and ~ for a mismatch. */
#ifndef SEVER_TESTS_CHECK_LINES_H
#define SEVER_TESTS_CHECK_LINES_H

#include "tests/lib/test.h"

#include <stdio.h>
#include <string.h>

#include "chaos/history/history.h"

void read_lines(const char *const *lines, struct history *history);

#endif
