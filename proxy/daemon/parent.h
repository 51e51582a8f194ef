/* Makes this process exit when the process that started it does. */
#ifndef SEVER_DAEMON_PARENT_H
#define SEVER_DAEMON_PARENT_H

#include <sys/types.h>

#include "proxy/base/error.h"

/* SIGTERM comes when the parent ends. starter: who that is, 0 when nobody has said it. -ESRCH when
 * it has ended already. */
int parent_follow(pid_t starter, struct error *error);

#endif
