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

/* Creates a state that has no lab yet. */
struct lab_state *lab_state_create(void);

/* --- for the lab's thread --- */

/* Destroys the lab. No worker may still use a publication that has its ports. */
void lab_state_destroy(struct lab_state *state);
/* Creates the lab and its nodes. `should_continue` is called before each node, and can cancel the
 * operation. Call lab_state_release after a failure. */
[[nodiscard]]
int lab_state_start(struct lab_state *state, const struct wire_lab_wanted *wanted,
                    bool (*should_continue)(void *context), void *context, struct error *error);
/* Creates one more node. Call lab_state_release after a failure. */
[[nodiscard]]
int lab_state_make(struct lab_state *state, const struct wire_lab_member *member,
                   struct error *error);
/* Gives a node new addresses. lab_state_record_move must follow. */
[[nodiscard]]
int lab_state_move(struct lab_state *state, const char *name, struct error *error);
/* Frees the nodes that never became active or are no longer active, and the lab if it is not up. */
void lab_state_release(struct lab_state *state);
/* Opens a forwarded port, and sets port->listen to the bound address. The node LAB_GATEWAY must
 * exist. Returns 0 or -errno, such as -EINVAL or -EADDRINUSE. */
[[nodiscard]]
int lab_state_open_port(struct lab_state *state, struct wire_lab_port *port, struct error *error);
[[nodiscard]]
int lab_state_close_port(struct lab_state *state, const struct wire_lab_port *port,
                         struct error *error);
/* These call lab_check and lab_poll_fd. They return NULL and -1 if there is no lab. */
const char *lab_state_check_nodes(struct lab_state *state);
int lab_state_poll_fd(const struct lab_state *state);

/* --- for the control thread --- */

bool lab_state_is_up(const struct lab_state *state);
size_t lab_state_node_count(const struct lab_state *state);
/* Returns whether the lab has this node and it is not leaving. */
bool lab_state_has(const struct lab_state *state, const char *name);
bool lab_state_is_running(const struct lab_state *state, const char *name);

/* These check whether a lab can start, a node can join, and a port can be opened or closed. They
 * return 0, -EEXIST, -EINVAL, -E2BIG, or -ENOENT if the lab or port does not exist. */
[[nodiscard]]
int lab_state_may_start(const struct lab_state *state, struct error *error);
[[nodiscard]]
int lab_state_may_join(const struct lab_state *state, const char *name, struct error *error);
[[nodiscard]]
int lab_state_may_forward(const struct lab_state *state, const struct wire_lab_port *port,
                          struct error *error);
[[nodiscard]]
int lab_state_may_close(const struct lab_state *state, const char *listen, struct error *error);

/* Step 1 marks the node as leaving. If `name` is NULL, all nodes leave and the lab ends. Returns 0
 * or -ENOENT. */
[[nodiscard]]
int lab_state_leave(struct lab_state *state, const char *name, struct error *error);

/* Step 2 copies `current` to *next, adds the joining nodes and removes the leaving ones. On
 * failure, there is nothing to free. */
[[nodiscard]]
int lab_state_edit(struct lab_state *state, const struct ruleset *current, struct ruleset *next,
                   struct error *error);

/* Checks that the ruleset has the lab's nodes and their addresses. This is part of step 3 and of
 * every other ruleset change. Returns 0 or -EINVAL. */
[[nodiscard]]
int lab_state_check(const struct lab_state *state, const struct ruleset *ruleset,
                    struct error *error);
/* Sets each worker's table of ports in a publication of `plan`. Returns the storage for the tables,
 * or NULL if there is no lab. Free it once no worker uses the publication. */
struct packet_port_spec *lab_state_fill(const struct lab_state *state,
                                        const struct fault_plan *plan, unsigned workers,
                                        struct publication *publication);

/* Step 4 completes the change or rolls it back. */
void lab_state_commit(struct lab_state *state);
void lab_state_abandon(struct lab_state *state);

/* Puts the addresses from lab_state_move into the node's entry and into a ruleset. */
[[nodiscard]]
int lab_state_record_move(struct lab_state *state, const char *name, struct ruleset *next,
                          struct error *error);

/* Fills in the rest of the port that has this `listen`, if there is one. */
void lab_state_look_up_port(const struct lab_state *state, struct wire_lab_port *port);
void lab_state_record_port(struct lab_state *state, const struct wire_lab_port *port);
void lab_state_forget_port(struct lab_state *state, const char *listen);

void lab_state_describe(const struct lab_state *state, struct wire_lab *lab);
[[nodiscard]]
int lab_state_describe_node(const struct lab_state *state, const char *name,
                            struct wire_lab_node *node);

/* Marks the node that lab_state_check_nodes reported ("" for all) as not running, and disconnects
 * its host ports. `text` says what happened. The next lab_state_fill omits its port, and
 * lab_state_retire_ports releases it once the workers have that publication. */
void lab_state_end_node(struct lab_state *state, const char *name, char *text, size_t size);
void lab_state_retire_ports(struct lab_state *state);

/* Adds the current TCP connections of all nodes to the table. */
[[nodiscard]]
int lab_state_connections(const struct lab_state *state, struct lab_connections *table,
                          struct error *error);

#endif
