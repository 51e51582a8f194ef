#include "proxy/wire/lab_census.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proxy/base/kernel.h"

enum { RESPONSE_TIMEOUT_MS = 10000 }; /* The user may have suspended sever. */

struct sockaddr_un lab_census_address(pid_t node)
{
    struct sockaddr_un name = {.sun_family = AF_UNIX};
    snprintf(name.sun_path + 1, sizeof(name.sun_path) - 1, "sever-census-%d", (int)node);
    return name;
}

pid_t lab_census_find_peer(int fd)
{
    struct ucred peer = {0};
    if (fd < 0 || getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &(socklen_t){sizeof(peer)}) < 0)
        return 0;
    return peer.uid == geteuid() ? peer.pid : 0;
}

static pid_t receive_parent(int fd)
{
    struct pollfd response = {.fd = fd, .events = POLLIN};
    pid_t parent = 0;
    if (poll(&response, 1, RESPONSE_TIMEOUT_MS) <= 0)
        return 0;
    return recv(fd, &parent, sizeof(parent), 0) == sizeof(parent) ? parent : 0;
}

int lab_census_connect(pid_t node, pid_t severctl)
{
    const struct sockaddr_un name = lab_census_address(node);
    int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return -ENOENT;
    int code = 0;
    if (connect(fd, (const struct sockaddr *)&name, sizeof(name)) < 0 || !lab_census_find_peer(fd))
        code = -ENOENT;
    else if (receive_parent(fd) != severctl)
        code = -ETIMEDOUT;
    if (code < 0)
        kernel_close(&fd);
    return code ?: fd;
}
