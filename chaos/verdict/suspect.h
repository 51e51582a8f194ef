/* A suspect is a part of the test itself that has failed. If it also fails without faults, it is
 * broken, and the expectations that depend on it say nothing about the system. */
#ifndef SEVER_CHAOS_VERDICT_SUSPECT_H
#define SEVER_CHAOS_VERDICT_SUSPECT_H

#include <stdbool.h>
#include <stdint.h>

#include "proxy/base/text.h"

enum test_part {
    TEST_CLIENT = 1 << 0,
    TEST_PROBE = 1 << 1,
    TEST_COMMAND = 1 << 2,
    TEST_CHECK = 1 << 3,
    TEST_RUN_STEP = 1 << 4,
    TEST_HOST = 1 << 5,
    TEST_JOB = 1 << 6,   /* a one-shot service that is not listed as one */
    TEST_START = 1 << 7, /* the first start of the cluster */
};

struct test_suspect {
    uint64_t part;  /* an enum test_part */
    uint64_t id;    /* This tells one check, step or operation from the others of its part. */
    int64_t status; /* the exit status of a program */
    uint64_t line, column, nodes; /* A step has this place in the file, and ran on these nodes. */
    const char *log;              /* A check has this output. Only a run's own findings know it. */
    struct text message;          /* This is the digest of a program's output (message.h). */
    bool needs_fault;             /* A control run could not change what its failure means. */
    bool may_be_broken; /* There is a sign of a mistake in it, but no proof that it is broken. */
    bool is_broken;
    struct text reason; /* This becomes the run error if it is broken. */
};

#endif
