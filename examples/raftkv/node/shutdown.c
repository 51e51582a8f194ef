/* Shuts a node down so that the cluster's clients hardly notice (thesis 3.10).
 *
 *   1. The node refuses new requests with NOTDONE, so its clients can retry them elsewhere.
 *   2. A leader transfers its leadership, which spares the cluster an election timeout.
 *   3. The former leader stays for a heartbeat after it has heard from its successor. Writes that
 *      followers have forwarded may still be on their way to it. It rejects them, and the followers
 *      then send them to the new leader. Without a rejection, their outcome would be UNKNOWN.
 *   4. The node exits when it has responded to all of its own requests.
 *
 * The node skips steps 2 and 3 if no other node can take over, and does not wait for any of this
 * for longer than two election timeouts or WAIT_MAX_NS. */
#include "examples/raftkv/node/admin.h"
#include "proxy/base/monotonic.h"

#define WAIT_MAX_NS (5 * NS_PER_S)

enum { TRANSFER_ID = 0 }; /* No RAFT command has this request ID. */

void node_begin_stop(struct node *node)
{
    uint64_t wait_ns = 2 * node->options->election_timeout_ns;
    if (node->shutdown.deadline_ns)
        return;
    node->shutdown.deadline_ns = node->now_ns + (wait_ns < WAIT_MAX_NS ? wait_ns : WAIT_MAX_NS);
    node_log(node, LOG_LEVEL_INFO, "%s is shutting down", node->options->common.id);
}

/* Returns whether enough voters are connected to elect a successor, with this node's vote. */
static bool can_hand_over(const struct node *node)
{
    const struct raft_membership *membership = raft_get_membership(node->raft);
    unsigned others = 0;
    for (uint8_t i = 0; i < membership->count; i++) {
        const struct raft_member *member = &membership->members[i];
        others += member->voter && member->node != node->options->self &&
                  node_reaches(node, member->node);
    }
    return !node->shutdown.no_successor && others > 0 && others + 1 >= raft_quorum(node->raft);
}

void shutdown_submit(struct node *node)
{
    static const struct raft_change transfer = {.kind = RAFT_TRANSFER};
    const struct raft_event event = {
        .type = RAFT_EVENT_CHANGE, .change = &transfer, .request = TRANSFER_ID};
    /* The status of the turn is current, so this is never forwarded to a successor. */
    if (node->status.role != RAFT_LEADER || node->status.transferring || !can_hand_over(node))
        return;
    node->shutdown.handing_over = true;
    node_step(node, event, &node->actions);
}

void shutdown_note_answer(struct node *node, const struct raft_change_answer *answer)
{
    if (answer->request == TRANSFER_ID && answer->result > RAFT_CHANGE_BUSY)
        node->shutdown.no_successor = true;
}

void shutdown_settle(struct node *node)
{
    struct node_shutdown *shutdown = &node->shutdown;
    bool leads = node->status.role == RAFT_LEADER;
    if (leads || (shutdown->handing_over && node->status.leader == RAFT_NONE))
        shutdown->earliest_exit_ns = node->now_ns + node->options->heartbeat_ns;
    bool needed = node->now_ns < shutdown->earliest_exit_ns && can_hand_over(node);
    bool busy = node->first_request || node->admin_commands;
    if (node->now_ns >= shutdown->deadline_ns || (!needed && !busy))
        node->ended = true;
}
