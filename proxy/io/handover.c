#include "proxy/io/handover.h"

#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "proxy/base/kernel.h"

static socklen_t make_address(const char *name, struct sockaddr_un *address)
{
    *address = (struct sockaddr_un){.sun_family = AF_UNIX};
    snprintf(address->sun_path + 1, sizeof(address->sun_path) - 1, "%s", name);
    return (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + strlen(address->sun_path + 1));
}

int handover_listen(const char *name, struct error *error)
{
    struct sockaddr_un address;
    socklen_t length = make_address(name, &address);
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_PASSCRED, &(int){1}, sizeof(int)) == 0 &&
        bind(fd, (struct sockaddr *)&address, length) == 0)
        return fd;
    int code = -errno;
    kernel_close(&fd);
    return error_set(error, code, "can't open the handover socket %s: %s", name, strerror(-code));
}

int handover_accept(int listener, int *server)
{
    int fds[2] = {-1, -1};
    struct ucred sender = {.uid = (uid_t)-1};
    /* The credentials always come first, so the kernel has room for only two descriptors. */
    _Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(sender)) + CMSG_LEN(sizeof(fds))] = {0};
    struct msghdr message = {.msg_control = control, .msg_controllen = sizeof(control)};
    if (recvmsg(listener, &message, MSG_CMSG_CLOEXEC) < 0)
        return -errno;
    for (struct cmsghdr *part = CMSG_FIRSTHDR(&message); part; part = CMSG_NXTHDR(&message, part))
        if (part->cmsg_type == SCM_CREDENTIALS)
            memcpy(&sender, CMSG_DATA(part), sizeof(sender));
        else if (part->cmsg_type == SCM_RIGHTS && part->cmsg_len <= CMSG_LEN(sizeof(fds)))
            memcpy(fds, CMSG_DATA(part), part->cmsg_len - CMSG_LEN(0));
    if (fds[1] >= 0 && sender.uid == getuid()) {
        *server = fds[1];
        return fds[0];
    }
    kernel_close(&fds[0]);
    kernel_close(&fds[1]);
    return -EPROTO;
}

int handover_connect(const char *name)
{
    const struct timeval timeout = {.tv_sec = 1};
    struct sockaddr_un address;
    socklen_t length = make_address(name, &address);
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout)) == 0 &&
        connect(fd, (struct sockaddr *)&address, length) == 0)
        return fd;
    int code = -errno;
    kernel_close(&fd);
    return code;
}

int handover_send(int fd, int client, int server)
{
    const int fds[2] = {client, server};
    _Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(fds))] = {0};
    struct msghdr message = {.msg_control = control, .msg_controllen = sizeof(control)};
    struct cmsghdr *part = (struct cmsghdr *)(void *)control;
    *part = (struct cmsghdr){
        .cmsg_len = CMSG_LEN(sizeof(fds)), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS};
    memcpy(CMSG_DATA(part), fds, sizeof(fds));
    return TEMP_FAILURE_RETRY(sendmsg(fd, &message, MSG_NOSIGNAL)) < 0 ? -errno : 0;
}
