/* What /proc tells of the processes of containers. */
#ifndef SEVER_ADOPT_PROC_H
#define SEVER_ADOPT_PROC_H

#include <stdbool.h>
#include <sys/types.h>

#include "proxy/base/text.h"

/* /proc/PID/NAME; empty when it can't be read. The caller frees it. */
struct text proc_read(pid_t pid, const char *name);
pid_t proc_parent(pid_t pid); /* 0: not known */
pid_t proc_newest(void);
/* Whether it has executed nothing since it was forked: so is a container's first process while its
 * engine still prepares it. */
bool proc_is_unborn(pid_t pid);
/* Whether it has the /etc/hostname of the container with this id, which is mounted when all its
 * namespaces are made. */
bool proc_has_files_of(pid_t pid, const char *id);
bool proc_is_podmans(pid_t pid, const char *id); /* by the same file */
/* Whether it is a process, no thread, with other mounts than its parent. */
bool proc_is_apart(pid_t pid);
bool proc_is_in_group_of(pid_t pid, const char *id);

#endif
