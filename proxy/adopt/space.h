/* Network namespaces of others, each held by a descriptor.
 *
 * No thread of severd enters one. A socket keeps the namespace that it was made in, so a child that
 * shares our memory and descriptors goes there for a moment; being a process, it may also enter the
 * user namespace of a rootless engine, over which its owner has every right from outside. */
#ifndef SEVER_ADOPT_SPACE_H
#define SEVER_ADOPT_SPACE_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include <netlink/netlink.h>

#define SPACE_OWN "/proc/self/ns/net"
#define SPACE_ADVICE                                                                               \
    "; start severd as root or as the namespace's owner (in a container, add SYS_ADMIN, "          \
    "NET_ADMIN and SYS_PTRACE)"
enum { SPACE_PATH_MAX = 256 };

/* A descriptor, or -errno; -EINVAL when that is no network namespace. */
int space_open(const char *path);
int space_create(void); /* an empty one */
const char *space_path_of(pid_t pid, char path[SPACE_PATH_MAX]);
bool space_is_at(int space, const char *path);
uid_t space_owner(int space);
/* Calls `run` in there, for a few system calls. Returns what that does, or -errno. */
int space_run(int space, int (*run)(void *context), void *context);
int space_socket(int space, int domain, int type, int protocol); /* or -errno */
/* Bound, and listening to these groups; or -errno. */
int space_netlink_fd(int space, int protocol, uint32_t groups);
int space_netlink(int space, int protocol, struct nl_sock **socket);

#endif
