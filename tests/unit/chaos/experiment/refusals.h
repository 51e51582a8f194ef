/* Replaces `from` with `to` in a valid file, and checks the position and message of the error that
 * experiment_parse reports. */
#ifndef SEVER_TESTS_EXPERIMENT_REFUSALS_H
#define SEVER_TESTS_EXPERIMENT_REFUSALS_H

#include "tests/lib/test.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "chaos/experiment/experiment.h"
#include "proxy/base/text.h"

struct refusal {
    const char *from, *to, *error;
};

int parse(const char *text, struct experiment *experiment, struct error *error);
void assert_refused(const char *valid, const struct refusal *refusal);

#endif
