/* Packets that are under way after their sender has sent them: another processor brings them in, as
 * on a machine that spreads what it receives (RPS). */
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

/* What comes in by the device is another processor's from now on, of this thread's network
 * namespace, which is the test's own. The thread stays on the processor that it is on. False, with
 * the reason: that can't be had here. */
bool backlog_begin(const char *device);

#endif
