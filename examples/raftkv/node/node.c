/* Runs one turn of a node.
 *
 * Messages from peers go to the Raft core as they arrive, and commands from clients become
 * waiting requests. Then node_turn does four things.
 *
 *   1. It submits the waiting requests to the core as one batch, and ticks the core.
 *   2. A leader sends its new entries, so that the followers' disks work in parallel with its own
 *      (thesis 10.2.1).
 *   3. It persists all state changes of the turn at once.
 *   4. Only then does it send the other messages, apply committed entries, and respond to requests.
 *
 * Raft's safety depends on the order of steps 3 and 4. If step 3 fails, the state of the disk is
 * unknown, and the node stops.
 *
 * Committed entries are applied for a few milliseconds at a time, so a node that replays its
 * whole log after a restart still responds to peers and clients. */
#include "examples/raftkv/node/node.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "examples/raftkv/node/admin.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/text.h"
#include "proxy/base/units.h"

enum { APPLY_TURN_MS = 5, APPLY_LOOK = 32 /* The clock is read after this many entries. */ };

const char *node_name(const struct node *node, uint8_t other)
{
    return other < RAFT_NUMBERS_MAX ? raft_node_name(node->raft, other) : "none";
}

bool node_awaits_membership(const struct node *node)
{
    return node->status.standing == RAFT_OUTSIDER && raft_get_membership(node->raft)->index == 0;
}

bool node_refuses(const struct node *node, struct bytes *reply)
{
    const char *self = node->options->common.id;
    if (node->shutdown.deadline_ns)
        resp_write_error(reply, "NOTDONE %s is shutting down: use another node", self);
    else if (node->status.standing == RAFT_OUTSIDER)
        resp_write_error(reply,
                         "NOQUORUM %s is not a member of the cluster: use another node, or send "
                         "RAFT ADD to one",
                         self);
    else
        return false;
    return true;
}

bool node_reaches(const struct node *node, uint8_t other)
{
    return node->outlet.link(node->outlet.context, other) == NODE_LINK_UP;
}

void node_log(const struct node *node, enum log_level level, const char *format, ...)
{
    char line[1024];
    va_list args;
    va_start(args, format);
    vsnprintf(line, sizeof(line), format, args);
    va_end(args);
    node->outlet.log(node->outlet.context, level, line);
}

void node_fail(struct node *node, const char *why)
{
    node_log(node, LOG_LEVEL_ERROR, "%s: %s", node->options->common.id, why);
    node->ended = true;
    node->exit_code = NODE_EXIT_FAILED;
}

int node_open(struct node *node, const struct node_setup *setup, uint64_t now_ns,
              struct error *error)
{
    const struct raftkv_options *options = setup->options;
    struct raft_config config = {
        .self = options->self,
        .node_count = options->common.node_count,
        .upgraded = true,
        .seed = setup->seed,
        .election_timeout_ns = options->election_timeout_ns,
        .heartbeat_ns = options->heartbeat_ns,
        .commit_delay_ns = setup->commit_delay_ns,
        .chunk_bytes = (uint32_t)options->snapshot_chunk,
        .bugs = options->bugs,
        .lease_reads = options->lease_reads,
        .drift_ppb = options->drift_ppb,
    };
    for (uint8_t i = 0; i < options->common.node_count; i++)
        config.names[i] = options->common.nodes[i].name;
    config.names[options->self] = options->common.id;
    memset(node, 0, sizeof(*node));
    node->options = options;
    node->outlet = setup->outlet;
    node->origin = setup->origin;
    node->process_id = setup->process_id;
    options_cluster_text(options, node->cluster);
    node->kv = kv_create();
    requests_open(node);
    int code = raft_create(&node->raft, &config, now_ns);
    if (!code)
        return 0;
    node_close(node);
    return error_set(error, code, "the Raft core refuses this configuration");
}

void node_start(struct node *node, uint64_t now_ns)
{
    node->started_ns = node->quorum_lost_ns = now_ns;
    node->status = raft_get_status(node->raft, now_ns);
}

void node_close(struct node *node)
{
    admin_settle(node); /* It frees the commands, because their clients are gone. */
    requests_close(node);
    snapshot_close(node);
    raft_actions_free(&node->actions);
    raft_destroy(node->raft);
    kv_destroy(node->kv);
    sessions_clear(&node->sessions);
    memset(node, 0, sizeof(*node));
}

void node_set_time(struct node *node, uint64_t now_ns)
{
    node->now_ns = now_ns;
}

/* Leases need a fresh clock reading, because the process may have been paused during the turn. */
void node_step(struct node *node, struct raft_event event, struct raft_actions *actions)
{
    if (node->options->lease_reads)
        event.wall_ns = (uint64_t)node->outlet.wall_ns(node->outlet.context);
    raft_step(node->raft, &event, node->now_ns, actions);
}

void node_receive(struct node *node, uint8_t from, struct raft_message *message)
{
    const struct raft_event event = {.type = RAFT_EVENT_RECEIVE, .message = message};
    message->from = from;
    message->to = node->options->self;
    node_step(node, event, &node->actions);
}

void node_note_part(struct node *node, uint8_t from)
{
    const struct raft_event event = {.type = RAFT_EVENT_ALIVE, .node = from};
    node->large_ns = node->now_ns;
    node_step(node, event, &node->actions);
}

/* Returns false if the node has failed. */
static bool persist(struct node *node)
{
    struct error error; /* It is too large to zero in every turn. */
    char text[ERROR_MESSAGE_MAX];
    error.code = 0;
    error.place[0] = error.message[0] = '\0';
    if (node->outlet.persist(node->outlet.context, node->raft, &node->actions, &error) == 0)
        return true;
    node_fail(node, error_text(&error, text, sizeof(text)));
    return false;
}

static void send_messages(struct node *node, bool early)
{
    for (size_t i = 0; i < node->actions.message_count; i++) {
        const struct raft_message *message = &node->actions.messages[i];
        if (raft_may_send_early(&node->actions, message) != early)
            continue;
        if (!snapshot_fill_chunk(node, message))
            return;
        if (!node->outlet.send(node->outlet.context, message))
            requests_note_unsent(node, message);
    }
}

static void log_transition(const struct node *node, const struct raft_transition *transition)
{
    char timeout[UNITS_TEXT_MAX];
    const char *self = node->options->common.id;
    uint64_t term = transition->term;
    units_format_duration(node->options->election_timeout_ns, timeout);
    if (transition->to == RAFT_LEADER)
        node_log(node, LOG_LEVEL_INFO, "%s is leader in term %" PRIu64, self, term);
    else if (transition->cause == RAFT_CAUSE_NO_QUORUM)
        node_log(node, LOG_LEVEL_INFO, "%s steps down in term %" PRIu64 ": no quorum for %s", self,
                 term, timeout);
    else if (transition->cause == RAFT_CAUSE_REMOVED)
        node_log(node, LOG_LEVEL_INFO, "%s steps down in term %" PRIu64 ": it has been removed",
                 self, term);
    else if (transition->from == RAFT_LEADER)
        node_log(node, LOG_LEVEL_INFO, "%s steps down: it saw the higher term %" PRIu64, self,
                 term);
    else if (transition->to == RAFT_PRE_CANDIDATE)
        node_log(node, LOG_LEVEL_INFO,
                 "%s has not heard from a leader in term %" PRIu64 " and requests votes", self,
                 term);
    else if (transition->to == RAFT_CANDIDATE)
        node_log(node, LOG_LEVEL_INFO, "%s is candidate in term %" PRIu64, self, term);
    else if (transition->leader != RAFT_NONE)
        node_log(node, LOG_LEVEL_INFO, "%s follows %s in term %" PRIu64, self,
                 node_name(node, transition->leader), term);
    else
        node_log(node, LOG_LEVEL_DEBUG, "%s is follower in term %" PRIu64, self, term);
}

static void note_transitions(struct node *node)
{
    for (size_t i = 0; i < node->actions.transition_count; i++) {
        log_transition(node, &node->actions.transitions[i]);
        requests_note_transition(node, &node->actions.transitions[i]);
    }
}

/* Handles the replacement of committed entries, which only a bug can cause. With a planted bug, the
 * node rebuilds its state, so that the experiment can go on. Otherwise it stops. */
static void rebuild_state(struct node *node)
{
    uint64_t first = node->actions.overwritten_first;
    node_log(node, LOG_LEVEL_ERROR,
             "%s: committed entries from index %" PRIu64 " on were overwritten: acknowledged "
             "writes are lost",
             node->options->common.id, first);
    if (node->options->bugs == 0) {
        node_fail(node, "stops, because the state of the cluster can't be trusted");
        return;
    }
    kv_clear(node->kv);
    sessions_clear(&node->sessions);
    node->applied_index = 0;
    snapshot_restore(node);
}

/* Applies committed entries for a bounded time, or all of them if `whole` is set. A state that is
 * being rebuilt needs that, because clients have already seen a later one. */
static void apply_committed(struct node *node, bool whole)
{
    uint64_t commit = raft_commit_index(node->raft);
    uint64_t end = node->outlet.clock_ns(node->outlet.context) + APPLY_TURN_MS * NS_PER_MS;
    while (node->applied_index < commit) {
        uint64_t index = node->applied_index + 1;
        requests_apply(node, index, raft_get_entry(node->raft, index));
        if (!whole && index % APPLY_LOOK == 0 && node->outlet.clock_ns(node->outlet.context) >= end)
            return;
    }
}

/* Performs the core's actions in the order that raft.h requires. */
static void perform(struct node *node)
{
    struct raft_actions *actions = &node->actions;
    send_messages(node, true);
    if (node->ended || !persist(node))
        return;
    send_messages(node, false);
    for (size_t i = 0; i < actions->proposal_count; i++)
        requests_note_proposal(node, &actions->proposals[i]);
    if (actions->overwritten_first)
        rebuild_state(node);
    if (node->ended)
        return;
    apply_committed(node, actions->overwritten_first > 0);
    for (size_t i = 0; i < actions->read_count; i++)
        requests_note_read(node, &actions->reads[i]);
    for (size_t i = 0; i < actions->change_count; i++) {
        admin_note_answer(node, &actions->changes[i]);
        shutdown_note_answer(node, &actions->changes[i]);
    }
    snapshot_note_chunks(node, actions);
    note_transitions(node);
    raft_actions_clear(actions);
}

static void log_membership(struct node *node)
{
    const struct raft_membership *membership = raft_get_membership(node->raft);
    struct text names = {0};
    for (uint8_t i = 0; i < membership->count; i++)
        text_append(&names, "%s%s%s", i ? ", " : "", membership->members[i].name,
                    membership->members[i].voter ? "" : " (learner)");
    node_log(node, LOG_LEVEL_INFO, "%s uses the membership of index %" PRIu64 ": %s",
             node->options->common.id, membership->index, text_get(&names));
    text_free(&names);
    node->logged_membership = membership->index;
}

static void note_quorum(struct node *node)
{
    uint64_t now = node->now_ns;
    node->status = raft_get_status(node->raft, now);
    if (node->status.standing == RAFT_OUTSIDER)
        node->had_quorum = false; /* A removed node has no majority that it could lose. */
    if (node->status.quorum) {
        node->quorum_lost_ns = 0;
        node->had_quorum = node->had_quorum || node->status.leader != RAFT_NONE;
        return;
    }
    if (node->quorum_lost_ns == 0)
        node->quorum_lost_ns = now;
    uint64_t limit = 2 * node->options->election_timeout_ns;
    if (node->options->exit_on_minority && node->had_quorum &&
        now - node->quorum_lost_ns >= limit) {
        node_log(node, LOG_LEVEL_ERROR, "%s exits: no majority for %" PRIu64 " ms",
                 node->options->common.id, (now - node->quorum_lost_ns) / NS_PER_MS);
        node->ended = true;
        node->exit_code = NODE_EXIT_MINORITY;
    }
}

void node_turn(struct node *node)
{
    const struct raft_event tick = {.type = RAFT_EVENT_TICK};
    note_quorum(node);
    requests_submit(node, &node->actions);
    admin_submit(node);
    if (node->shutdown.deadline_ns)
        shutdown_submit(node);
    node_step(node, tick, &node->actions);
    perform(node);
    if (!node->ended && snapshot_advance(node))
        perform(node);
    if (node->ended)
        return;
    note_quorum(node);
    requests_settle(node);
    admin_settle(node);
    if (raft_get_membership(node->raft)->index != node->logged_membership)
        log_membership(node);
    if (node->shutdown.deadline_ns)
        shutdown_settle(node);
}

bool node_has_work(const struct node *node)
{
    return node->applied_index < raft_commit_index(node->raft) || requests_has_work(node) ||
           snapshot_has_work(node);
}

uint64_t node_next_due_ns(const struct node *node)
{
    uint64_t due = raft_next_due_ns(node->raft);
    bool watches = node->first_request || node->admin_commands || node->shutdown.deadline_ns ||
                   node->options->exit_on_minority;
    uint64_t soon = node->now_ns + 10 * NS_PER_MS;
    if (node->first_queued && node->worked_ns < soon)
        soon = node->worked_ns;
    return watches && soon < due ? soon : due;
}
