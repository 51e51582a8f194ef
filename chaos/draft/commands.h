/* Adapts commands that work in the user's terminal to the cluster, and makes probes of --check.
 * The files can only show which node owns an address. Which port serves on each node is measured in
 * every run of a calibrated client, whoever wrote its file (chaos/driver/calibration/target.h). */
#ifndef SEVER_CHAOS_DRAFT_COMMANDS_H
#define SEVER_CHAOS_DRAFT_COMMANDS_H

#include "chaos/draft/requests.h"

/* Returns the nodes that have a port. */
node_set draft_find_servers(const struct request_choice *choice);
/* Appends the user's command in a form that reaches the nodes from a client's place. Returns the
 * nodes whose ports it names. */
node_set draft_adapt_command(const struct request_choice *choice, const char *command,
                             struct text *out);
/* Sets the probes for --check. These nodes get it, unless it names a port. */
int draft_add_check(struct request_choice *choice, node_set servers, struct error *error);

#endif
