/* Sockets on 127.0.0.1 for tests that use the real severd. Functions fail the test on any error. */
#ifndef SEVER_TESTS_INTEGRATION_LIB_NET_H
#define SEVER_TESTS_INTEGRATION_LIB_NET_H

#include "tests/lib/test.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdbool.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include "proxy/base/monotonic.h"

#define NET_TIMEOUT_NS (30 * NS_PER_S)

#define net_await(condition)                                                                       \
    do {                                                                                           \
        uint64_t await_deadline_ns = monotonic_now_ns() + NET_TIMEOUT_NS;                          \
        while (!(condition)) {                                                                     \
            if (monotonic_now_ns() > await_deadline_ns)                                            \
                fail_msg("waited in vain for: %s", #condition);                                    \
            monotonic_sleep_until(monotonic_now_ns() + NS_PER_MS);                                 \
        }                                                                                          \
    } while (0)

struct sockaddr_in net_address(int port);

/* Returns a non-blocking listener on a free port. */
int net_listen(int backlog, int *port);

/* Starts a non-blocking connect, which may still be in progress on return. */
int net_start_connect(int port);

bool net_is_ready(int fd, short events, int timeout_ms);
void net_wait(int fd, short events);
int net_accept(int listener);
void net_close_reset(int fd);

/* Sends one byte in each direction of an established connection. */
void net_round_trip(int near, int far);

#endif
