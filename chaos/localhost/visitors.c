/* A *visitor* is a command that `severctl lab exec` runs beside the launcher. severctl starts its
 * tracer, and connects that to the census. A visitor's server joins the node whose port it opens.
 * It never forms a new node, because a recorded test could not start that node. */
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "chaos/localhost/internal.h"
#include "proxy/base/kernel.h"
#include "proxy/wire/lab_census.h"

int visitors_listen(pid_t init_pid)
{
    const struct sockaddr_un name = lab_census_address(init_pid);
    int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0)
        return -1;
    if (bind(fd, (const struct sockaddr *)&name, sizeof(name)) < 0 || listen(fd, SOMAXCONN) < 0)
        kernel_close(&fd);
    return fd;
}

void visitors_accept(struct census *census)
{
    int tracer = accept4(census->visitor_listener, NULL, NULL, SOCK_CLOEXEC);
    pid_t helper = lab_census_find_peer(tracer);
    pid_t severctl = helper ? (pid_t)program_read_status(helper, "\nPPid:") : 0;
    int pidfd = kernel_open_process(severctl);
    /* The helper checks that this is its original parent, and not one that has adopted it. */
    if (pidfd < 0 || send(tracer, &severctl, sizeof(severctl), MSG_NOSIGNAL) < 0) {
        kernel_close(&pidfd);
        kernel_close(&tracer);
        return;
    }
    struct watch *watch = memory_allocate_zeroed(1, sizeof(*watch));
    *watch = (struct watch){.next = census->watches,
                            .root = program_create(census, NULL, 0),
                            .tracer = tracer,
                            .listener = -1,
                            .is_visitor = true,
                            .severctl = severctl,
                            .severctl_pidfd = pidfd};
    census->watches = watch;
}

pid_t visitors_find_parent(const struct watch *watch)
{
    struct pollfd ended = {.fd = watch->severctl_pidfd, .events = POLLIN};
    return watch->is_visitor && watch->listener >= 0 && poll(&ended, 1, 0) == 0 ? watch->severctl
                                                                                : 0;
}

bool visitors_is_outside_nodes(const struct call *call)
{
    return call->watch->is_visitor && program_node(call->program) < 0;
}

bool visitors_is_private_port(const struct census *census, const struct call *call,
                              const struct host_port *port)
{
    struct endpoint endpoint = {.program = call->program, .port = *port};
    if (!visitors_is_outside_nodes(call))
        return false;
    servers_find_tie(census, &endpoint);
    return endpoint.tie == PORT_FREE;
}
