/* Finds the container runtimes of this machine, and checks who may use them. */
#ifndef SEVER_PROXY_ADOPT_RUNTIME_H
#define SEVER_PROXY_ADOPT_RUNTIME_H

#include "proxy/wire/runtime_call.h"

enum { RUNTIMES_MAX = 4 };

struct runtimes {
    char names[RUNTIMES_MAX][RUNTIME_NAME_MAX];
    size_t count;
};

/* Looks at DOCKER_HOST, CONTAINER_HOST and the usual places. It does not contact any runtime. */
struct runtimes runtimes_find(void);
/* Returns whether a program is in PATH. */
bool runtime_has_command(const char *command);
/* Returns whether the user may open the socket of one of root's runtimes, and so can act as
 * root. */
bool runtimes_admit(uid_t user);

#endif
