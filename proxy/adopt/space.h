/* Works with other processes' network namespaces, each of which is held by a descriptor.
 *
 * No thread of severd enters such a namespace. Instead, a short-lived child that shares severd's
 * memory and descriptors enters it and creates sockets, which stay in that namespace. Unlike a
 * thread, the child can also enter the user namespace of a rootless container runtime, in which the
 * owner has all capabilities. */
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

/* Returns a descriptor of the namespace, or -errno. -EINVAL means that the path is not a network
 * namespace. */
[[nodiscard]]
int space_open(const char *path);
[[nodiscard]]
int space_create(void); /* Creates an empty namespace. */
const char *space_path_of(pid_t pid, char path[SPACE_PATH_MAX]);
bool space_is_at(int space, const char *path);
uid_t space_owner(int space);
/* Calls `run` in the namespace, and returns its result or -errno. `run` should make only a few
 * system calls. */
[[nodiscard]]
int space_run(int space, int (*run)(void *context), void *context);
/* Returns a socket of the namespace, or -errno. */
[[nodiscard]]
int space_socket(int space, int domain, int type, int protocol);
/* Returns a netlink socket that is subscribed to these groups, or -errno. */
[[nodiscard]]
int space_netlink_fd(int space, int protocol, uint32_t groups);
[[nodiscard]]
int space_netlink(int space, int protocol, struct nl_sock **socket);

#endif
