/* Runs commands on a replica, with both the command and the response as text. */
#ifndef SEVER_TESTS_APKV_RUN_LINE_H
#define SEVER_TESTS_APKV_RUN_LINE_H

#include "tests/lib/test.h"

#include <stdio.h>
#include <string.h>

#include "examples/apkv/core/replica.h"

/* Runs an inline command. Returns its RESP response without line breaks, such as "+OK" or "*2 $1 a
 * $1 b". The result is valid until the next call. */
const char *run_line(struct replica *replica, struct replica_time time,
                     struct replica_output *output, const char *line);

#endif
