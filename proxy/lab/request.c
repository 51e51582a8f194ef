/* Sends requests to a lab's supervisor, watches it, and finds members, for nodes and ports. */
#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/epoll.h>

#include "proxy/base/monotonic.h"
#include "proxy/lab/internal.h"
#include "proxy/lab/message.h"

/* The response timeout applies to each request. It is generous because the kernel can be slow on a
 * busy machine. A stopped supervisor gets the shorter timeout. */
#define RESPONSE_NS (20 * NS_PER_S)
#define STOPPED_NS (5 * NS_PER_S)

[[nodiscard]]
static int await_reply(const struct lab *lab, struct supervisor_reply *reply, int *fds,
                       size_t fd_count)
{
    uint64_t begin_ns = monotonic_now_ns(), deadline_ns = begin_ns;
    int result;
    do {
        deadline_ns += STOPPED_NS;
        result = message_receive(lab->supervisor.control, reply, sizeof(*reply), fds, fd_count,
                                 deadline_ns);
    } while (result == -ETIMEDOUT && deadline_ns < begin_ns + RESPONSE_NS &&
             !lab_supervisor_is_stopped(&lab->supervisor));
    return result;
}

int lab_request(struct lab *lab, const struct supervisor_request *request,
                struct supervisor_reply *reply, int *fds, size_t fd_count, struct error *error)
{
    int result = lab->lost
                     ? -EPIPE
                     : message_send(lab->supervisor.control, request, sizeof(*request), NULL, 0);
    if (result == 0)
        result = await_reply(lab, reply, fds, fd_count);
    if (result == -EMFILE)
        return error_set(
            error, result,
            "out of file descriptors for a node's sockets: raise the limit on open files");
    if (result) {
        lab->lost = true;
        kill(lab->supervisor.pid, SIGKILL);
        return error_set(error, result == -EPIPE ? -EIO : result,
                         result == -ETIMEDOUT
                             ? "the lab's supervisor does not respond, so the lab was terminated"
                             : "the lab's supervisor has exited, so the lab has stopped");
    }
    if (reply->result && error)
        *error = reply->error;
    return reply->result;
}

int lab_watch(struct lab *lab, int fd, struct error *error)
{
    struct epoll_event event = {.events = EPOLLIN, .data.fd = fd};
    if (epoll_ctl(lab->poll, EPOLL_CTL_ADD, fd, &event))
        return error_set(error, -errno, "epoll: %s", strerror(errno));
    return 0;
}

struct lab_member *lab_find_member(struct lab *lab, const char *name)
{
    for (size_t i = 0; i < LAB_NODES_MAX; i++)
        if (lab->members[i].used && strcmp(lab->members[i].name, name) == 0)
            return &lab->members[i];
    return NULL;
}
