/* Sets the environment of a program that runs under a node's clock: the clock library, the clock
 * page and the node's name. Functions return an exit code, and fill the session's error if it isn't
 * 0. */
#ifndef SEVER_CTL_LIB_CLOCK_ENVIRONMENT_H
#define SEVER_CTL_LIB_CLOCK_ENVIRONMENT_H

#include <stdbool.h>

#include <jansson.h>

#include "ctl/lib/session.h"

/* Fetches the node's clock from GET /v1/clocks as a new reference. */
int clock_environment_find(struct session *session, const char *node, json_t **clock);

/* Holds the arguments that a process passes to clock_tracer_join before it executes the program. */
struct clock_launch {
    int tracer;
    bool needed; /* The preloaded library alone cannot shift the program's clock. */
};

/* Works like clock_environment_set for a clock that has been fetched. With `traced`, it starts a
 * tracer even if the program does not need one. */
int clock_environment_prepare(struct session *session, json_t *clock, const char *program,
                              bool anyway, bool traced, struct clock_launch *launch);

/* Sets this process's environment, and starts a tracer if the program needs one. A program whose
 * clock cannot be shifted is refused, unless `anyway` is set. */
int clock_environment_set(struct session *session, const char *node, const char *program,
                          bool anyway, struct clock_launch *launch);

/* Works like clock_environment_set, but treats the clock as optional. If the program's clock cannot
 * be shifted or the library is missing, that is an error only while the node's clock is skewed. A
 * tracer is always started, because the program's children may need it. */
int clock_environment_offer(struct session *session, const char *node, const char *program,
                            bool anyway, struct clock_launch *launch);
/* Adds the clock library to our environment. The functions above do that themselves. */
void clock_environment_preload(const char *library);

#endif
