/* Adapts commands that work in the user's terminal to the cluster, and makes probes of --check.
 * The files can only show which node owns an address. Which port serves on each node is measured in
 * every run of a calibrated client, whoever wrote its file (chaos/calibration/model/target.h). */
#ifndef SEVER_CHAOS_DRAFT_COMMANDS_H
#define SEVER_CHAOS_DRAFT_COMMANDS_H

#include "chaos/draft/requests.h"

/* Returns the nodes that have a port. */
node_set draft_find_servers(const struct request_choice *choice);
/* Adds the commands and --setup to a client, and sets the facts `routes`. The first command counts
 * as the write, and the others as the read. Returns the nodes that get the clients, or 0 if the
 * commands name none:
 *
 * 1. If both name the same port, a try spreads them over the group of its owner.
 * 2. If they name different ports, or only one has {port}, each port is kept. The clients are at
 *    the owner of the write's port, or else at that of the read's.
 * 3. Otherwise the clients are at all nodes whose ports they name. */
node_set draft_add_commands(const struct request_choice *choice, json_t *client,
                            const struct operation_list *commands);
/* Sets the probes for --check. These nodes get it, unless it names a port. */
[[nodiscard]]
int draft_add_check(struct request_choice *choice, node_set servers, struct error *error);
/* Does the same for a command that becomes a key of the audit. */
[[nodiscard]]
int draft_add_audit_command(const struct request_choice *choice,
                            const struct operation_command *typed, node_set servers,
                            struct error *error);

#endif
