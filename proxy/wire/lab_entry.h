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

/* The calling process, which must have one thread, goes into the node's user namespace; no effect
 * when it is there. Files, ids, and all other namespaces stay. 0, -ESRCH, -EPERM with the reason.
 */
int lab_entry_join(pid_t pid, struct error *error);
/* The calling thread's sockets are the node's from now on, as are those of threads that it starts;
 * sockets that are open stay where they were. Once per thread is not the limit: it may go on to
 * another node. After lab_entry_join. */
int lab_entry_use_network(pid_t pid, struct error *error);
/* The calling process goes into all of the node's namespaces; what it forks is then in the node,
 * the first process apart (pid namespaces are for children). After lab_entry_join. */
int lab_entry_enter(pid_t pid, struct error *error);
/* In a child of that one, before exec. Root keeps what a server needs and what is the node's own,
 * CAP_NET_ADMIN and CAP_NET_RAW among it, and loses what reaches beyond the node; an ordinary user
 * has CAP_NET_ADMIN, CAP_NET_RAW and CAP_NET_BIND_SERVICE, over the node. privileged: all but
 * CAP_SYS_TIME, over the machine for root, over the lab for a user. Makes system calls only (fork
 * in a process with threads). 0 or -errno. */
int lab_entry_limit(bool privileged);

#endif
