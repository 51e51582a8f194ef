#include "proxy/base/wait.h"

#include <errno.h>
#include <poll.h>
#include <stddef.h>

#include "proxy/base/monotonic.h"

[[nodiscard]]
static int poll_until(struct pollfd fds[2], uint64_t deadline_ns)
{
    int count;
    do {
        uint64_t now_ns = monotonic_now_ns();
        uint64_t left_ns = deadline_ns > now_ns ? deadline_ns - now_ns : 0;
        struct timespec timeout = {(time_t)(left_ns / NS_PER_S), (long)(left_ns % NS_PER_S)};
        count = ppoll(fds, 2, &timeout, NULL);
    } while (count < 0 && errno == EINTR);
    return count < 0 ? -errno : count == 0 ? -ETIMEDOUT : 0;
}

int wait_ready(int fd, short events, int abort_fd, uint64_t deadline_ns)
{
    struct pollfd fds[] = {{.fd = fd, .events = events}, {.fd = abort_fd, .events = POLLIN}};
    int result = monotonic_now_ns() >= deadline_ns ? -ETIMEDOUT : poll_until(fds, deadline_ns);
    return result == 0 && fds[1].revents ? -ECANCELED : result;
}

int wait_input(int fd, int abort_fd, uint64_t deadline_ns)
{
    struct pollfd fds[] = {{.fd = fd, .events = POLLIN}, {.fd = abort_fd, .events = POLLIN}};
    int result = poll_until(fds, deadline_ns);
    return result == 0 && !fds[0].revents ? -ECANCELED : result;
}
