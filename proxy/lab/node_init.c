/* Starts a node's init process, which prepares the node's mounts and then waits for its end. */
#include "proxy/lab/node_init.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "proxy/base/cover.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/procfs.h"
#include "proxy/base/wait.h"
#include "proxy/lab/hosts.h"
#include "proxy/lab/message.h"
#include "proxy/lab/view.h"

#define READY_NS (10 * NS_PER_S)
#define END_NS (2 * NS_PER_S)

/* Closes all the supervisor's descriptors except `socket`, which becomes descriptor 3. */
[[nodiscard]]
static int close_inherited_descriptors(int socket)
{
    int null = open("/dev/null", O_RDWR);
    if (null < 0 || dup2(socket, STDERR_FILENO + 1) < 0)
        return -errno;
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
        dup2(null, fd);
    return kernel_close_from(STDERR_FILENO + 2);
}

[[nodiscard]]
static int set_up_node(const char *name, const struct directories *directories,
                       const struct address *name_server, struct error *error)
{
    if (sethostname(name, strlen(name)))
        return error_set(error, -errno, "cannot set the host name: %s", strerror(errno));
    int result = procfs_mount();
    if (result < 0)
        return error_set(error, result, "cannot mount /proc: %s", strerror(-result));
    result = view_show_devices(error);
    if (result == 0)
        result = directories_make(directories, error);
    if (result == 0 && name_server->length)
        result = hosts_cover_name_server(COVER_HERE, name_server, error)
                     ?: hosts_cover_switch(COVER_HERE, true, error);
    if (result == 0 && (result = view_drop_capabilities()))
        error_set(error, result, "capabilities: %s", strerror(-result));
    return result;
}

static _Noreturn void init_main(const char *name, const struct directories *directories,
                                const struct address *name_server, int socket)
{
    struct sigaction automatic = {.sa_handler = SIG_IGN};
    struct error error = {0};
    char title[16], byte;
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    snprintf(title, sizeof(title), "lab-%s", name);
    prctl(PR_SET_NAME, title);
    sigaction(SIGCHLD, &automatic, NULL); /* The kernel then reaps children and orphans. */
    if (close_inherited_descriptors(socket))
        _exit(EXIT_FAILURE);
    socket = STDERR_FILENO + 1;
    int result = set_up_node(name, directories, name_server, &error);
    if (message_send(socket, &error, sizeof(error), NULL, 0) || result)
        _exit(EXIT_FAILURE);
    while (read(socket, &byte, 1) < 0 && errno == EINTR)
        ;
    _exit(EXIT_SUCCESS);
}

[[nodiscard]]
static int await_ready(const struct node_init *node_init, struct error *error)
{
    struct error reported = {0};
    int result = message_receive(node_init->socket, &reported, sizeof(reported), NULL, 0,
                                 monotonic_now_ns() + READY_NS);
    if (result)
        return error_set(error, result, "the node's init process has exited or hangs: %s",
                         strerror(-result));
    if (reported.code)
        *error = reported;
    return reported.code;
}

int node_init_start(const char *name, const struct directories *directories,
                    const struct address *name_server, int network, struct node_init *node_init,
                    struct error *error)
{
    int pair[2], pidfd = -1;
    int result = message_pair(pair);
    if (result)
        return error_set(error, result, "socket: %s", strerror(-result));
    unsigned long flags = (network < 0 ? CLONE_NEWNET : 0) | CLONE_NEWPID | CLONE_NEWNS |
                          CLONE_NEWUTS | CLONE_NEWIPC | CLONE_PIDFD | SIGCHLD;
    pid_t pid = (pid_t)syscall(SYS_clone, flags, NULL, &pidfd, NULL, NULL);
    int code = -errno;
    if (pid == 0 && network >= 0 && setns(network, CLONE_NEWNET))
        _exit(EXIT_FAILURE);
    if (pid == 0)
        init_main(name, directories, name_server, pair[1]);
    close(pair[1]);
    if (pid < 0) {
        close(pair[0]);
        return error_set(error, code, "cannot create the node's namespaces: %s%s", strerror(-code),
                         code == -ENOSPC ? " (check the limits in sysctl user.max_*_namespaces)"
                                         : "");
    }
    *node_init = (struct node_init){.pid = pid, .pidfd = pidfd, .socket = pair[0]};
    result = await_ready(node_init, error);
    if (result) {
        node_init_kill(node_init);
        node_init_reap(node_init, monotonic_now_ns() + END_NS);
    }
    return result;
}

void node_init_kill(const struct node_init *node_init)
{
    if (syscall(SYS_pidfd_send_signal, node_init->pidfd, SIGKILL, NULL, 0) && kernel_lacks(errno))
        kill(node_init->pid, SIGKILL);
}

void node_init_reap(struct node_init *node_init, uint64_t deadline_ns)
{
    close(node_init->socket);
    (void)wait_input(node_init->pidfd, -1, deadline_ns);
    close(node_init->pidfd);
    *node_init = (struct node_init){.pidfd = -1, .socket = -1};
}
