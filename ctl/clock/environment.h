/* Sets the environment of a program that runs under a node's clock: the clock library, the clock
 * page and the node's name. Functions return an exit code, and fill the session's error if it isn't
 * 0. */
#ifndef SEVER_CTL_CLOCK_ENVIRONMENT_H
#define SEVER_CTL_CLOCK_ENVIRONMENT_H

#include <stdbool.h>

#include <jansson.h>

#include "ctl/session.h"

/* The clock of `node` out of GET /v1/clocks: new reference. */
int clock_environment_find(struct session *session, const char *node, json_t **clock);

/* What the process that becomes the program hands to clock_tracer_join. */
struct clock_launch {
    int tracer;
    bool needed; /* the library alone would not reach the program */
};

/* As the next one, for a clock that has been found. traced: a tracer is started in any case. */
int clock_environment_prepare(struct session *session, json_t *clock, const char *program,
                              bool anyway, bool traced, struct clock_launch *launch);

/* Sets it in this process, and starts a tracer if the program needs one. A program that would keep
 * true time is refused, unless anyway. */
int clock_environment_set(struct session *session, const char *node, const char *program,
                          bool anyway, struct clock_launch *launch);

/* As that, for a program that is not run for the clock's sake: one that can't be shifted keeps true
 * time, and is refused only while the node's clock is shifted. The same where there is no library.
 * It always gets a tracer, for what it may start. */
int clock_environment_offer(struct session *session, const char *node, const char *program,
                            bool anyway, struct clock_launch *launch);

#endif
