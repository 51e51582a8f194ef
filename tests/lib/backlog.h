/* Keeps packets in flight after send returns, by steering them to another processor (RPS). */
#ifndef SEVER_TESTS_BACKLOG_H
#define SEVER_TESTS_BACKLOG_H

#include "tests/lib/test.h"

#include <fcntl.h>
#include <sched.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

/* Steers the device's incoming packets to another processor, and pins the calling thread. The
 * network namespace must be private to the test. If that is impossible, prints why and returns
 * false. */
bool backlog_begin(const char *device);

#endif
