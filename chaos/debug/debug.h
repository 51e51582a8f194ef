/* Implements `sever debug`, which examines a recorded run in virtual time without changing it.
 *
 * Theory of operation
 *
 * Anything that a guest reads can change its history, so all requests go to its kernel instead
 * (chaos/virtual/kernel/debug.h). The kernel keeps a fingerprint of the execution so far, and the
 * run's directory has its values at regular checkpoints, at abnormal exits, and at the end
 * (chaos/virtual/checkpoints.h). A replay (replay.h) that reaches the same values has followed the
 * recorded run, so it goes only as far as it is needed:
 *
 * 1. If a node has crashed, one replay ends with the core dump of that process.
 * 2. Another replay stops at the moment (moment.h), and the kernel starts an agent (agent.h) that
 *    runs the user's command (session.h).
 *
 * A fingerprint is stricter than the history, and it depends on the user's private key. If the
 * first replay misses a checkpoint, a survey therefore decides. It replays the whole run, must have
 * the recorded history, and provides new checkpoints. A capture is a survey too. */
#ifndef SEVER_CHAOS_DEBUG_DEBUG_H
#define SEVER_CHAOS_DEBUG_DEBUG_H

#include <stdbool.h>
#include <stdint.h>

#include "chaos/experiment/template.h"

struct debug_options { /* The strings are borrowed, and all but the first may be NULL. */
    const char *directory, *node, *capture, *export_to, *out;
    struct experiment_words command;
    uint64_t at_ns; /* as in the event log */
    bool has_at, keeps_running, json, quiet;
};

/* Returns the exit status of the shell or command, 0 if there is none, or a negative errno. The
 * caller must have opened the signals (chaos/terminal/signals.h). */
[[nodiscard]]
int debug_run(const struct debug_options *options, int abort_fd, struct error *error);

#endif
