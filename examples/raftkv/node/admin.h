/* Declares the RAFT commands (admin.c) and the orderly shutdown of a node (shutdown.c). */
#ifndef RAFTKV_NODE_ADMIN_H
#define RAFTKV_NODE_ADMIN_H

#include "examples/raftkv/node/request.h"

/* Begins a RAFT command. Returns its request, which may already be answered. */
struct request *admin_begin(struct client *client, const struct resp_command *command);
/* Passes the open commands to the core, and responds to those that are complete or overdue. */
void admin_submit(struct node *node);
void admin_settle(struct node *node);
void admin_note_answer(struct node *node, const struct raft_change_answer *answer);

/* The turn of a node that is shutting down calls these before and after its actions. */
void shutdown_submit(struct node *node);
void shutdown_settle(struct node *node);
void shutdown_note_answer(struct node *node, const struct raft_change_answer *answer);

#endif
