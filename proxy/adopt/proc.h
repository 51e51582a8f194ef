/* Reads information about the processes of containers from /proc. */
#ifndef SEVER_ADOPT_PROC_H
#define SEVER_ADOPT_PROC_H

#include <stdbool.h>
#include <sys/types.h>

#include "proxy/base/text.h"

/* /proc/PID/NAME; empty when it can't be read. The caller frees it. */
struct text proc_read(pid_t pid, const char *name);
pid_t proc_parent(pid_t pid); /* 0: not known */
pid_t proc_newest(void);
/* Returns whether the process has not called exec since its fork, like a container's first process
 * while the runtime is still preparing it. */
bool proc_is_unborn(pid_t pid);
/* Whether it has the /etc/hostname of the container with this id, which is mounted when all its
 * namespaces are made. */
bool proc_has_files_of(pid_t pid, const char *id);
bool proc_is_podmans(pid_t pid, const char *id); /* by the same file */
/* Whether it is a process, no thread, with other mounts than its parent. */
bool proc_is_apart(pid_t pid);
bool proc_is_in_group_of(pid_t pid, const char *id);

#endif
