/* Prepares the shell or command of a session, with the placeholders and variables of its node. */
#ifndef SEVER_CHAOS_DEBUG_COMMAND_H
#define SEVER_CHAOS_DEBUG_COMMAND_H

#include "chaos/cluster/layout.h"
#include "chaos/debug/session.h"

/* Without any words, the command is a shell. Free the zeroed result even if this fails. */
[[nodiscard]]
int debug_command_make(const struct run_context *context, const struct cluster_layout *layout,
                       size_t node, const struct experiment_words *words,
                       struct session_command *command, struct error *error);
void debug_command_free(struct session_command *command);

#endif
