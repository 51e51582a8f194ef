/* Provides a network namespace for tests that change sysctls. The process cannot leave it again, so
 * such a test must be the last in its program. */
#ifndef SEVER_TESTS_STREAM_NETWORK_H
#define SEVER_TESTS_STREAM_NETWORK_H

#include "tests/lib/test.h"

#include <errno.h>
#include <fcntl.h>
#include <net/if.h>
#include <sched.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

/* Enters a new network namespace and brings up loopback. Skips the test if that is not
 * permitted. */
void network_enter(void);

/* Writes a sysctl below /proc/sys/net. Returns false if it cannot be set in this namespace. */
bool network_set(const char *name, const char *value);

#endif
