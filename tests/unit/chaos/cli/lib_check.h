/* Runs `sever check` on a text, within the test's own process. */
#ifndef SEVER_TESTS_UNIT_CHAOS_CLI_LIB_CHECK_H
#define SEVER_TESTS_UNIT_CHAOS_CLI_LIB_CHECK_H

#include "tests/lib/test.h"

#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "chaos/cli/check_finding.h"

/* The caller frees the outcome's finding. */
struct check_outcome check_text(const char *text, struct check_options options);

#endif
