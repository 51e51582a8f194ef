#include "proxy/adopt/space.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <linux/magic.h>
#include <linux/nsfs.h>

#include "proxy/base/kernel.h"
#include "proxy/base/text.h"
#include "proxy/io/child.h"

int space_open(const char *path)
{
    struct statfs system;
    if (statfs(path, &system))
        return -errno;
    /* Check first, because opening a device can have side effects. */
    if (system.f_type != NSFS_MAGIC)
        return -EINVAL;
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
    if (fd < 0)
        return -errno;
    if (ioctl(fd, NS_GET_NSTYPE) == CLONE_NEWNET)
        return fd;
    close(fd);
    return -EINVAL;
}

[[nodiscard]]
static int open_own(void *context)
{
    (void)context;
    return space_open(SPACE_OWN);
}

int space_create(void)
{
    int space = child_call(CLONE_FILES | CLONE_NEWNET, open_own, NULL);
    return space != -EPERM ? space
                           : child_call(CLONE_FILES | CLONE_NEWUSER | CLONE_NEWNET, open_own, NULL);
}

const char *space_path_of(pid_t pid, char path[SPACE_PATH_MAX])
{
    snprintf(path, SPACE_PATH_MAX, "/proc/%d/ns/net", (int)pid);
    return path;
}

bool space_is_at(int space, const char *path)
{
    struct stat held, there;
    return space >= 0 && fstat(space, &held) == 0 && stat(path, &there) == 0 &&
           held.st_dev == there.st_dev && held.st_ino == there.st_ino;
}

uid_t space_owner(int space)
{
    uid_t owner = (uid_t)-1;
    int users = ioctl(space, NS_GET_USERNS);
    if (users >= 0)
        ioctl(users, NS_GET_OWNER_UID, &owner);
    kernel_close(&users);
    return owner;
}

[[nodiscard]]
static int enter(int space)
{
    if (setns(space, CLONE_NEWNET) == 0)
        return 0;
    int result = -errno, users = ioctl(space, NS_GET_USERNS);
    if (users >= 0 && setns(users, CLONE_NEWUSER) == 0)
        result = setns(space, CLONE_NEWNET) ? -errno : 0;
    kernel_close(&users);
    return result;
}

struct visit {
    int space;
    int (*run)(void *context);
    void *context;
};

[[nodiscard]]
static int enter_and_run(void *context)
{
    const struct visit *visit = context;
    int result = enter(visit->space);
    return result ? result : visit->run(visit->context);
}

int space_run(int space, int (*run)(void *context), void *context)
{
    return child_call(CLONE_FILES, enter_and_run, &(struct visit){space, run, context});
}

[[nodiscard]]
static int make_socket(void *context)
{
    const int *arguments = context;
    int fd = socket(arguments[0], arguments[1] | SOCK_CLOEXEC, arguments[2]);
    return fd < 0 ? -errno : fd;
}

int space_socket(int space, int domain, int type, int protocol)
{
    return space_run(space, make_socket, (int[]){domain, type, protocol});
}

int space_netlink_fd(int space, int protocol, uint32_t groups)
{
    const struct sockaddr_nl address = {.nl_family = AF_NETLINK, .nl_groups = groups};
    int fd = space_socket(space, AF_NETLINK, SOCK_RAW, protocol);
    if (fd < 0 || bind(fd, (const struct sockaddr *)&address, sizeof(address)) == 0)
        return fd;
    int result = -errno;
    close(fd);
    return result;
}

int space_netlink(int space, int protocol, struct nl_sock **socket)
{
    int fd = space_netlink_fd(space, protocol, 0);
    if (fd < 0)
        return fd;
    struct nl_sock *made = memory_must(nl_socket_alloc());
    if (nl_socket_set_fd(made, protocol, fd) < 0) {
        nl_socket_free(made);
        close(fd);
        return -EIO;
    }
    nl_socket_disable_auto_ack(made);
    nl_socket_disable_seq_check(made);
    *socket = made;
    return 0;
}
