/* Reads information about the processes of containers from /proc. */
#ifndef SEVER_ADOPT_PROC_H
#define SEVER_ADOPT_PROC_H

#include <stdbool.h>
#include <sys/types.h>

#include "proxy/base/text.h"

/* Returns the content of /proc/PID/NAME, which is empty on failure. The caller frees it. */
struct text proc_read(pid_t pid, const char *name);
pid_t proc_parent(pid_t pid); /* Returns 0 if the parent is unknown. */
pid_t proc_newest(void);
/* Returns whether the process has not called exec since its fork, like a container's first process
 * while the runtime is still preparing it. */
bool proc_is_before_exec(pid_t pid);
/* Returns whether the process has the /etc/hostname of the container with this ID. The runtime
 * mounts that file after it has created all the namespaces. */
bool proc_has_files_of(pid_t pid, const char *id);
bool proc_is_podmans(pid_t pid, const char *id); /* Returns whether that file comes from Podman. */
/* Returns whether `pid` is a process, not a thread, whose mount namespace differs from its
 * parent's. */
bool proc_has_own_mounts(pid_t pid);
bool proc_is_in_cgroup_of(pid_t pid, const char *id);

#endif
