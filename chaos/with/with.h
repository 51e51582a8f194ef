/* `sever with` runs a command whose connections to some services cross severd. */
#ifndef SEVER_CHAOS_WITH_WITH_H
#define SEVER_CHAOS_WITH_WITH_H

#include "chaos/with/plan.h"

/* Runs the command, whose words end with NULL, and returns the exit code. This process must have
 * one thread. If a signal ends the command, the same signal ends this process. */
int with_run(const struct with_plan *plan, char *const *words);

/* Returns a copy of the word in which each {port.NAME} and {port.NUMBER} of a service is replaced
 * with its entry in `ports`. Other braces stay, because the word may be a script. */
char *with_expand(const struct with_plan *plan, const uint16_t *ports, const char *word);

#endif
