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
static inline void network_enter(void)
{
    struct ifreq request = {.ifr_name = "lo", .ifr_flags = IFF_UP};
    if (unshare(CLONE_NEWNET) && unshare(CLONE_NEWUSER | CLONE_NEWNET)) {
        print_message("SKIPPED: no network namespace: %s\n", strerror(errno));
        skip();
    }
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    assert_int_equal(ioctl(fd, SIOCSIFFLAGS, &request), 0);
    close(fd);
}

/* Writes a sysctl below /proc/sys/net. Returns false if it cannot be set in this namespace. */
static inline bool network_set(const char *name, const char *value)
{
    char path[128];
    snprintf(path, sizeof(path), "/proc/sys/net/%s", name);
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    if (fd < 0)
        return false;
    ssize_t written = write(fd, value, strlen(value));
    close(fd);
    return written == (ssize_t)strlen(value);
}

#endif
