/* Tries the client that Sever has chosen for a stack, before a wrap depends on it. */
#ifndef SEVER_CHAOS_CLI_WRAP_REHEARSAL_H
#define SEVER_CHAOS_CLI_WRAP_REHEARSAL_H

#include "chaos/cli/wrap.h"

/* Runs the surveyed experiment briefly and without faults, in a child process. Returns 0 if it
 * passes, -ECANCELED after a signal, or another negative errno. */
int wrap_rehearse(const struct wrap *wrap, const json_t *survey, struct error *error);

#endif
