/* Tracks the lab's nodes, their ports, and the host ports that lead to them.
 *
 * Theory of operation. A lab node is a node of the ruleset that has the lab's addresses. A change
 * of nodes therefore has four steps, of which only the first two can fail:
 * 1. The lab creates the new nodes (*joining*), or marks those to remove (*leaving*).
 * 2. lab_state_edit builds the resulting ruleset, by the rules of lab_ruleset.h.
 * 3. The backend activates it, with the ports from lab_state_fill.
 * 4. lab_state_commit unlists the leaving nodes. After a failure, lab_state_abandon unlists the
 *    joining ones instead. lab_state_release then frees the unlisted nodes.
 *
 * lab_state_check rejects other ruleset changes that would remove a lab node or its addresses.
 *
 * The lab itself belongs to the lab's thread (lab_thread.h), because its supervisor may be slow. No
 * other thread sees what that thread has created or must release. All other functions run on the
 * control thread, and the lab's thread waits while they touch its data.
 *
 * A node whose init has died does not *run*. It stays, without a port, until it is removed or the
 * lab ends. */
#ifndef SEVER_DAEMON_LAB_STATE_H
#define SEVER_DAEMON_LAB_STATE_H

#include <stdbool.h>
#include <stddef.h>

#include "proxy/base/error.h"
#include "proxy/daemon/lab_connections.h"
#include "proxy/daemon/worker.h"
#include "proxy/fault/plan.h"
#include "proxy/fault/ruleset.h"
#include "proxy/wire/lab.h"

struct lab_state;

/* Without a lab. */
struct lab_state *lab_state_create(void);

/* --- for the lab's thread --- */

/* Ends the lab. No worker may be on a publication with its ports. */
void lab_state_destroy(struct lab_state *state);
/* Makes the lab with its nodes; go_on: asked before each. After a failure: lab_state_release. */
int lab_state_start(struct lab_state *state, const struct wire_lab_wanted *wanted,
                    bool (*go_on)(void *context), void *context, struct error *error);
/* Makes one more node; as lab_state_start. */
int lab_state_make(struct lab_state *state, const struct wire_lab_member *member,
                   struct error *error);
/* Frees the nodes that never became active or are no longer active, and the lab if it is not up. */
void lab_state_release(struct lab_state *state);
/* port->listen becomes the address really bound. The gateway must be there (LAB_GATEWAY). -EINVAL,
 * -EADDRINUSE, ... */
int lab_state_open_port(struct lab_state *state, struct wire_lab_port *port, struct error *error);
int lab_state_close_port(struct lab_state *state, const struct wire_lab_port *port,
                         struct error *error);
/* lab_check and lab_poll_fd; NULL and -1 without a lab. */
const char *lab_state_check_nodes(struct lab_state *state);
int lab_state_poll_fd(const struct lab_state *state);

/* --- for the control thread --- */

bool lab_state_is_up(const struct lab_state *state);
size_t lab_state_node_count(const struct lab_state *state);
/* One that is leaving is not. */
bool lab_state_has(const struct lab_state *state, const char *name);
bool lab_state_is_running(const struct lab_state *state, const char *name);

/* Whether a lab, such a node, such a port can be made, and one be closed: -EEXIST, -ENOENT without
 * a lab, -EINVAL, -E2BIG. */
int lab_state_may_start(const struct lab_state *state, struct error *error);
int lab_state_may_join(const struct lab_state *state, const char *name, struct error *error);
int lab_state_may_lead(const struct lab_state *state, const struct wire_lab_port *port,
                       struct error *error);
int lab_state_may_close(const struct lab_state *state, const char *listen, struct error *error);

/* First step. That node leaves; NULL: all do, and the lab ends. -ENOENT. */
int lab_state_leave(struct lab_state *state, const char *name, struct error *error);

/* Second step: *next is a copy of current with what was made and without what leaves. On failure
 * there is nothing to free. */
int lab_state_edit(struct lab_state *state, const struct ruleset *current, struct ruleset *next,
                   struct error *error);

/* Third step, and part of any change: has `ruleset` the lab's nodes, with their addresses? -EINVAL.
 */
int lab_state_check(const struct lab_state *state, const struct ruleset *ruleset,
                    struct error *error);
/* Sets each worker's table of ports in a publication of `plan`. Returns what the tables point into:
 * to be freed when no worker is on it; NULL without a lab. */
struct packet_port_spec *lab_state_fill(const struct lab_state *state,
                                        const struct fault_plan *plan, unsigned workers,
                                        struct publication *publication);

/* Last step. */
void lab_state_commit(struct lab_state *state);
void lab_state_abandon(struct lab_state *state);

/* Fills in the rest of the port that has this `listen`, if there is one. */
void lab_state_recall_port(const struct lab_state *state, struct wire_lab_port *port);
void lab_state_note_port(struct lab_state *state, const struct wire_lab_port *port);
void lab_state_forget_port(struct lab_state *state, const char *listen);

void lab_state_describe(const struct lab_state *state, struct wire_lab *lab);
int lab_state_describe_node(const struct lab_state *state, const char *name,
                            struct wire_lab_node *node);

/* Marks the node that lab_state_check_nodes reported ("" for all) as not running, and disconnects
 * its host ports. `text` says what happened. The next lab_state_fill omits its port, and
 * lab_state_bury releases it once the workers have that publication. */
void lab_state_end_node(struct lab_state *state, const char *name, char *text, size_t size);
void lab_state_bury(struct lab_state *state);

/* Notes the TCP connections of all nodes, as the kernel has them now. */
int lab_state_connections(const struct lab_state *state, struct lab_connections *table,
                          struct error *error);

#endif
