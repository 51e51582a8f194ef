/* Implements `sever debug`, which examines a recorded run in virtual time without changing it.
 *
 * Theory of operation
 *
 * Anything that a guest reads can change its history, so all requests go to its kernel instead
 * (chaos/virtual/kernel/debug.h). The run is replayed up to three times (replay.h):
 *
 * 1. The survey runs to the end, and must have the recorded history. Meanwhile the kernel reports
 *    packets, crashes and the requested moment, each with a fingerprint of the execution so far.
 * 2. If a node has crashed, a second replay ends with the core dump of that process.
 * 3. The last replay stops at the moment (moment.h), and the kernel starts an agent (agent.h) that
 *    runs the user's command (session.h).
 *
 * The later replays never finish, so they have no history to compare. They must reach the survey's
 * fingerprint instead, which proves that they too have followed the recorded run. */
#ifndef SEVER_CHAOS_DEBUG_DEBUG_H
#define SEVER_CHAOS_DEBUG_DEBUG_H

#include <stdbool.h>
#include <stdint.h>

#include "chaos/experiment/template.h"

struct debug_options { /* The strings are borrowed, and all but the first may be NULL. */
    const char *directory, *node, *capture, *out;
    struct experiment_words command;
    uint64_t at_ns; /* as in the event log */
    bool has_at, keeps_running, json, quiet;
};

/* Returns the exit status of the shell or command, 0 if there is none, or a negative errno. The
 * caller must have opened the signals (chaos/terminal/signals.h). */
int debug_run(const struct debug_options *options, int abort_fd, struct error *error);

#endif
