/* Enters a node of a lab, for severctl and sever. `pid` is the node's PID as the API reports it. It
 * is untrusted, so each function returns -EPERM for a process of another user or outside a node.
 *
 * An ordinary user's lab is in a user namespace that the user owns. A single-threaded process of
 * that user may enter it, and has all capabilities inside and none outside. Root's lab has none. */
#ifndef SEVER_WIRE_LAB_ENTRY_H
#define SEVER_WIRE_LAB_ENTRY_H

#include <stdbool.h>
#include <sys/types.h>

#include "proxy/base/error.h"

/* Moves the single-threaded caller into the node's user namespace, unless it is already there. Its
 * files, IDs and other namespaces are unchanged. Returns 0 or -errno, such as -ESRCH or -EPERM. */
[[nodiscard]]
int lab_entry_join(pid_t pid, struct error *error);
/* Moves the calling thread into the node's network namespace, which the threads that it starts
 * inherit. Open sockets stay in their namespace. A thread may call this again for another node.
 * Call lab_entry_join first. */
[[nodiscard]]
int lab_entry_use_network(pid_t pid, struct error *error);
/* Moves the calling process into all of the node's namespaces. Only its future children enter the
 * PID namespace. Call lab_entry_join first. */
[[nodiscard]]
int lab_entry_enter(pid_t pid, struct error *error);
/* Drops capabilities. Call this before exec, in a child of the process that entered the node.
 *
 * Root loses the capabilities that have effects outside the node, and keeps the rest, including
 * CAP_NET_ADMIN and CAP_NET_RAW. An ordinary user keeps those two and CAP_NET_BIND_SERVICE. With
 * `privileged`, only CAP_SYS_TIME is dropped, so root can affect the whole machine and another user
 * the whole lab.
 *
 * This makes only system calls, so it is safe after a multithreaded process forks. Returns 0 or
 * -errno. */
[[nodiscard]]
int lab_entry_limit(bool privileged);
/* Lets root keep its access to all files, but no other capability, after it has changed its user
 * and called exec. This too makes only system calls, and returns 0 or -errno. */
[[nodiscard]]
int lab_entry_keep_file_access(void);

#endif
