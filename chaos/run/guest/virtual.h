/* Does an ordinary run inside a guest with virtual time (chaos/virtual/guest.h).
 *
 * The guest gets two requests. The first has everything that may influence the run. The second has
 * the user's paths and command line, and the guest reads it only once the cluster is down. Until
 * then it prints a coloured event log with its own paths, which the host adapts line by line.
 *
 * The first request has the experiment in its canonical form, which a replay shares with its
 * original. The line numbers for messages are passed separately, in fields of a fixed width. */
#ifndef SEVER_CHAOS_RUN_GUEST_VIRTUAL_H
#define SEVER_CHAOS_RUN_GUEST_VIRTUAL_H

#include "chaos/run/context.h"
#include "chaos/virtual/guest.h"

#define VIRTUAL_PLACE_FORMAT "%8u%8u" /* a line and a column */

/* Adds the settings of the experiment's key `virtual` to the options, which borrow its strings. */
[[nodiscard]]
int run_virtual_merge_options(const struct experiment *experiment, struct run_options *options,
                              struct error *error);
/* Refuses a run that cannot be done in virtual time, and options that need --virtual without it. */
[[nodiscard]]
int run_virtual_check(const struct experiment *experiment, const struct run_options *run,
                      struct error *error);
/* Does the run in a guest, and sets the result of the started context, unless it fails. */
[[nodiscard]]
int run_in_guest(struct run_context *context, const char *file_directory, struct error *error);

struct virtual_replay {
    json_t *record;       /* This is NULL unless the run has reached its verdict. */
    char *project, *work; /* as in struct guest_view */
};
/* Runs a replay file once under a debugger, and prints nothing. Free the result in any case. */
[[nodiscard]]
int run_virtual_replay(struct run_context *context, int directory_fd,
                       struct guest_debugger *debugger, struct virtual_replay *result,
                       struct error *error);
void run_virtual_replay_free(struct virtual_replay *result);

/* Implements `sever GUEST_RUN_COMMAND`. */
int run_guest_main(void);

#endif
