/* The invariants of Raft. They include the five safety properties of the paper's figure 3, and the
 * rules from which those follow. chaos/doc/EXPERIMENTS.md lists them all.
 *
 * The monitor trusts none of a node's own bookkeeping. It counts the votes and acknowledgements
 * that the node has really received, and compares the node's decisions with them.
 *
 * All logs form a tree. The leader of each term adds one branch, which begins at the last entry
 * that it had when it was elected. An entry is valid if it is on its term's branch and follows the
 * right predecessor. Two valid logs that agree on the term at an index are therefore equal up to
 * there, and each check needs to look only at what has changed. */
#include "chaos/sim/raft_invariants.h"

#include <inttypes.h>
#include <stdlib.h>

#include "examples/raftkv/core/raft_state.h"
#include "examples/raftkv/node/request.h"
#include "proxy/base/array.h"
#include "proxy/base/crc32c.h"

struct branch {
    uint64_t term, base, base_term; /* The base is the index before its first entry. */
    size_t leader;
    uint32_t *checksums; /* There is one for each entry. */
    size_t count;
};

struct commit {
    uint64_t term, in_term, at_ns; /* The entry's term, and when it was first committed. */
};

struct tree {
    struct branch *branches;
    struct commit *commits; /* commits[i] has the index i + 1. */
    size_t branch_count, commit_count;
    uint64_t promised_ns[RULESET_NODES_MAX]; /* when each node last granted a lease, or 0 */
};

#define VIOLATE(monitor, property, ...)                                                            \
    sim_violate((monitor)->invariants, property, self_of(monitor), __VA_ARGS__)

static size_t self_of(const struct raft_monitor *monitor)
{
    return monitor->places[monitor->node->options->self];
}

static const char *name_of(const struct raft_monitor *monitor, uint8_t node)
{
    return node_name(monitor->node, node);
}

/* Returns whether the node itself and the peers whose value is at least `least` are a majority. */
static bool has_majority(const struct raft_monitor *monitor, const uint64_t *values, uint64_t least)
{
    const struct raftkv_options *options = monitor->node->options;
    unsigned count = 0;
    for (uint8_t i = 0; i < options->common.node_count; i++)
        count += i == options->self || values[i] >= least;
    return 2 * count > options->common.node_count;
}

/* Returns the earliest time that is less than an election timeout ago. */
static uint64_t recent_ns(const struct raft_monitor *monitor)
{
    uint64_t timeout_ns = monitor->node->options->election_timeout_ns;
    return monitor->node->now_ns > timeout_ns ? monitor->node->now_ns - timeout_ns + 1 : 1;
}

static uint64_t term_at(const struct raft_monitor *monitor, uint64_t index)
{
    const struct raft_entry *entry = raft_get_entry(monitor->node->raft, index);
    return entry ? entry->term : 0;
}

static struct branch *find_branch(const struct raft_monitor *monitor, uint64_t term)
{
    const struct tree *tree = monitor->invariants->shared;
    for (size_t i = tree->branch_count; i-- > 0;)
        if (tree->branches[i].term == term)
            return &tree->branches[i];
    return NULL;
}

/* Returns the term at an index of the log that the leader of `term` has. */
static uint64_t leaders_term_at(const struct raft_monitor *monitor, uint64_t term, uint64_t index)
{
    const struct branch *branch = find_branch(monitor, term);
    while (branch && index <= branch->base)
        branch = find_branch(monitor, branch->base_term);
    return branch ? branch->term : 0;
}

/* ---- terms and elections --------------------------------------------------------------------- */

static void check_term(struct raft_monitor *monitor, const struct raft_status *now,
                       const struct raft_message *received)
{
    const struct raft_status *before = &monitor->before;
    bool newer = received && received->term > before->term &&
                 received->type != RAFT_MESSAGE_PRE_VOTE &&
                 !(received->type == RAFT_MESSAGE_PRE_VOTE_REPLY && received->success);
    if (now->term < before->term)
        VIOLATE(monitor, "monotonic terms", "goes back from term %" PRIu64 " to %" PRIu64,
                before->term, now->term);
    else if (newer && (now->term != received->term || now->role != RAFT_FOLLOWER))
        VIOLATE(monitor, "step-down", "does not become a follower when %s sends it term %" PRIu64,
                name_of(monitor, received->from), received->term);
    else if (!newer && now->term > before->term &&
             !has_majority(monitor, monitor->pre_voted, now->term))
        VIOLATE(monitor, "pre-vote", "begins term %" PRIu64 " without the consent of a majority",
                now->term);
    else if (now->term == before->term && before->vote != RAFT_NONE && now->vote != before->vote)
        VIOLATE(monitor, "one vote per term", "withdraws its vote for %s in term %" PRIu64,
                name_of(monitor, before->vote), now->term);
}

static void check_new_leader(struct raft_monitor *monitor, const struct raft_status *now)
{
    struct tree *tree = monitor->invariants->shared;
    const struct branch *other = find_branch(monitor, now->term);
    size_t index = tree->commit_count;
    while (index > 0 && tree->commits[index - 1].in_term >= now->term)
        index--;
    if (other)
        VIOLATE(monitor, "election safety", "is elected in term %" PRIu64 ", as %s was before",
                now->term, monitor->invariants->nodes[other->leader]);
    else if (!has_majority(monitor, monitor->voted, now->term) ||
             now->vote != monitor->node->options->self)
        VIOLATE(monitor, "election quorum",
                "leads in term %" PRIu64 " without the votes of a majority", now->term);
    else if (index > 0 && term_at(monitor, index) != tree->commits[index - 1].term)
        VIOLATE(monitor, "leader completeness",
                "leads in term %" PRIu64 " without the committed entry %zu", now->term, index);
    struct branch branch = {.term = now->term, .base = now->last_index, .leader = self_of(monitor)};
    while (branch.base > 0 && term_at(monitor, branch.base) >= now->term)
        branch.base--;
    branch.base_term = term_at(monitor, branch.base);
    ARRAY_APPEND(tree->branches, tree->branch_count, branch);
    for (size_t i = 0; i < RAFT_NODES_MAX; i++) {
        monitor->acknowledged[i] = 0;
        monitor->responded_ns[i] = monitor->node->now_ns;
    }
}

static void check_role(struct raft_monitor *monitor, const struct raft_status *now)
{
    const struct raft_status *before = &monitor->before;
    bool led = before->role == RAFT_LEADER && before->term == now->term;
    if (now->role == RAFT_LEADER && !led)
        check_new_leader(monitor, now);
    else if (now->role != RAFT_LEADER && led &&
             has_majority(monitor, monitor->responded_ns, recent_ns(monitor)))
        VIOLATE(monitor, "leader stability", "steps down in term %" PRIu64 " despite its majority",
                now->term);
    else if (now->role != RAFT_FOLLOWER && monitor->leader_heard_ns >= recent_ns(monitor))
        VIOLATE(monitor, "leader stability",
                "campaigns although it hears the leader of term %" PRIu64, before->term);
    if (now->leader == RAFT_NONE || (now->leader == before->leader && now->term == before->term))
        return;
    const struct branch *branch = find_branch(monitor, now->term);
    if (!branch || branch->leader != monitor->places[now->leader])
        VIOLATE(monitor, "election safety", "follows %s, which is not the leader of term %" PRIu64,
                name_of(monitor, now->leader), now->term);
}

/* Checks a response that grants a request. */
static void check_consent(struct raft_monitor *monitor, const struct raft_status *now,
                          const struct raft_message *request, const struct raft_message *response)
{
    const char *peer = name_of(monitor, response->to);
    bool vote = response->type == RAFT_MESSAGE_VOTE_REPLY;
    bool pre_vote = response->type == RAFT_MESSAGE_PRE_VOTE_REPLY;
    bool older = request->log_term != now->last_term ? request->log_term < now->last_term
                                                     : request->index < now->last_index;
    if ((vote || pre_vote) && older)
        VIOLATE(monitor, "election restriction", "supports %s, whose log is older", peer);
    else if (vote && (now->vote != response->to || request->term != response->term))
        VIOLATE(monitor, "one vote per term",
                "grants %s a vote that is not its vote of term %" PRIu64, peer, request->term);
    else if (pre_vote &&
             (now->role == RAFT_LEADER || monitor->leader_heard_ns >= recent_ns(monitor)))
        VIOLATE(monitor, "leader stability",
                "supports %s although it hears the leader of term %" PRIu64, peer, now->term);
    else if (response->type == RAFT_MESSAGE_APPEND_REPLY &&
             term_at(monitor, response->index) !=
                 leaders_term_at(monitor, response->term, response->index))
        VIOLATE(monitor, "log matching",
                "acknowledges entry %" PRIu64 " to %s, but does not have the leader's entry",
                response->index, peer);
}

/* A node that grants a lease promises to support no candidate for an election timeout, even if it
 * restarts. That time is measured on its wall clock, which may have been set back. */
static void check_promise(struct raft_monitor *monitor)
{
    const struct node *node = monitor->node;
    struct tree *tree = monitor->invariants->shared;
    uint64_t *promised_ns = &tree->promised_ns[self_of(monitor)], wall_ns = node->raft->wall_ns;
    if (wall_ns && wall_ns < *promised_ns)
        *promised_ns = wall_ns;
    for (size_t i = monitor->messages; i < node->actions.message_count; i++) {
        const struct raft_message *message = &node->actions.messages[i];
        bool is_vote = message->type == RAFT_MESSAGE_VOTE_REPLY ||
                       message->type == RAFT_MESSAGE_PRE_VOTE_REPLY;
        if (message->type == RAFT_MESSAGE_APPEND_REPLY && message->request)
            *promised_ns = wall_ns;
        else if (is_vote && message->success && *promised_ns &&
                 wall_ns - *promised_ns < node->options->election_timeout_ns)
            VIOLATE(monitor, "lease promise", "supports %s while a lease that it granted is valid",
                    name_of(monitor, message->to));
    }
}

/* Checks that a message describes the sender's log truthfully. */
static void check_claim(struct raft_monitor *monitor, const struct raft_status *now,
                        const struct raft_message *request, const struct raft_message *message)
{
    const struct raft_entry *entry = raft_get_entry(monitor->node->raft, message->index);
    bool names_entry = message->log_term == term_at(monitor, message->index), truthful = true;
    if (message->type == RAFT_MESSAGE_VOTE || message->type == RAFT_MESSAGE_PRE_VOTE)
        truthful = now->role == RAFT_LEADER || (names_entry && message->index == now->last_index);
    else if (message->type == RAFT_MESSAGE_APPEND)
        truthful = names_entry && message->commit <= now->commit_index;
    else if (message->type == RAFT_MESSAGE_PROPOSE_REPLY && request)
        truthful = message->success
                       ? names_entry && entry && entry->payload == request->entries[0].payload
                       : now->last_index == monitor->before.last_index;
    if (!truthful)
        VIOLATE(monitor, "truthful messages", "describes its log wrongly to %s",
                name_of(monitor, message->to));
}

/* ---- logs ------------------------------------------------------------------------------------ */

static void check_commits(struct raft_monitor *monitor, const struct raft_status *now)
{
    struct tree *tree = monitor->invariants->shared;
    uint64_t before = monitor->before.commit_index, commit = now->commit_index;
    bool decides = commit > before && (now->role == RAFT_LEADER || commit > tree->commit_count);
    if (commit < before || monitor->node->actions.overwritten_first)
        VIOLATE(monitor, "state machine safety", "takes back committed entries");
    else if (decides &&
             (now->role != RAFT_LEADER || !has_majority(monitor, monitor->acknowledged, commit)))
        VIOLATE(monitor, "commit quorum",
                "commits entry %" PRIu64 ", which no majority has acknowledged", commit);
    else if (decides && term_at(monitor, commit) != now->term)
        VIOLATE(monitor, "commit rule",
                "commits entry %" PRIu64 " of term %" PRIu64 " by counting in term %" PRIu64,
                commit, term_at(monitor, commit), now->term);
    for (uint64_t index = before + 1; index <= commit; index++) {
        struct commit entry = {term_at(monitor, index), now->term, monitor->node->now_ns};
        if (index > tree->commit_count)
            ARRAY_APPEND(tree->commits, tree->commit_count, entry);
        else if (tree->commits[index - 1].term != entry.term)
            VIOLATE(monitor, "state machine safety",
                    "commits an entry %" PRIu64 " that differs from the committed one", index);
    }
}

static void check_stored_entry(struct raft_monitor *monitor, uint64_t index)
{
    const struct raft_entry *entry = &monitor->disk->entries[index - 1];
    const struct raft_payload *payload = entry->payload;
    uint32_t checksum = payload ? crc32c(0, payload->bytes, payload->length) : 0;
    struct branch *branch = find_branch(monitor, entry->term);
    uint64_t place = branch && index > branch->base ? index - branch->base - 1 : UINT64_MAX;
    if (branch && place == branch->count && branch->leader == self_of(monitor))
        ARRAY_APPEND(branch->checksums, branch->count, checksum);
    if (!branch || place >= branch->count || branch->checksums[place] != checksum ||
        (index > 1 ? entry[-1].term : 0) != (place ? entry->term : branch->base_term))
        VIOLATE(monitor, "log matching",
                "stores entry %" PRIu64 " of term %" PRIu64 " in a log that its leader never had",
                index, entry->term);
}

static void check_disk(struct raft_monitor *monitor, const char *property, const char *problem)
{
    const struct sim_raft_disk *disk = monitor->disk;
    const struct raft_status *now = &monitor->before;
    uint64_t last_term = disk->count ? disk->entries[disk->count - 1].term : 0;
    bool same_log = disk->count == now->last_index && last_term == now->last_term;
    if (disk->term != now->term || disk->vote != now->vote || !same_log)
        VIOLATE(monitor, property, "%s its %s", problem,
                disk->term != now->term ? "term"
                : same_log              ? "vote"
                                        : "log");
    monitor->stored = disk->count;
}

static void check_read(struct raft_monitor *monitor, const struct raft_read *read)
{
    const struct tree *tree = monitor->invariants->shared;
    const struct node *node = monitor->node;
    bool confirms = monitor->before.role == RAFT_LEADER && !node->options->lease_reads;
    for (const struct request *request = node->first_request; request; request = request->next) {
        if (request->kind != REQUEST_READ || request->state != REQUEST_ASKED ||
            request->batch != read->request)
            continue;
        if (read->index < tree->commit_count &&
            tree->commits[read->index].at_ns < request->arrived_ns)
            VIOLATE(monitor, "read index",
                    "reads at index %" PRIu64 ", but a later entry was committed before the read",
                    read->index);
        else if (confirms && !has_majority(monitor, monitor->responded_ns, request->arrived_ns))
            VIOLATE(monitor, "read quorum", "serves a read without confirming that it still leads");
    }
}

static void check_leader(struct raft_monitor *monitor)
{
    const struct node *node = monitor->node;
    uint64_t due_ns = raft_next_due_ns(node->raft);
    if (!monitor->before.lease && !has_majority(monitor, monitor->responded_ns, recent_ns(monitor)))
        VIOLATE(monitor, "check-quorum",
                "still leads in term %" PRIu64 " after an election timeout without a majority",
                monitor->before.term);
    for (uint8_t i = 0; i < node->options->common.node_count; i++) {
        if (i == node->options->self)
            continue;
        if (node->raft->progress[i].match_index > monitor->acknowledged[i])
            VIOLATE(monitor, "commit quorum", "counts entries that %s has not acknowledged",
                    name_of(monitor, i));
        if (due_ns > monitor->appended_ns[i] + node->options->heartbeat_ns)
            VIOLATE(monitor, "heartbeats", "will not contact %s within the heartbeat interval",
                    name_of(monitor, i));
    }
}

/* ---- what the monitor sees ------------------------------------------------------------------- */

/* `received` is NULL for the steps at the end of a turn. */
static void check_step(struct raft_monitor *monitor, const struct raft_message *received)
{
    const struct raft_actions *actions = &monitor->node->actions;
    struct raft_status now = raft_get_status(monitor->node->raft, monitor->node->now_ns);
    check_term(monitor, &now, received);
    check_role(monitor, &now);
    check_commits(monitor, &now);
    check_promise(monitor);
    if (now.term != monitor->before.term)
        monitor->leader_heard_ns = 0;
    if (received && received->type == RAFT_MESSAGE_APPEND && received->term == now.term)
        monitor->leader_heard_ns = monitor->node->now_ns;
    for (; monitor->messages < actions->message_count; monitor->messages++) {
        const struct raft_message *message = &actions->messages[monitor->messages];
        if (message->type == RAFT_MESSAGE_APPEND)
            monitor->appended_ns[message->to] = monitor->node->now_ns;
        if (received && message->success)
            check_consent(monitor, &now, received, message);
        check_claim(monitor, &now, received, message);
    }
    monitor->before = now;
}

void raft_monitor_start(struct raft_monitor *monitor)
{
    if (!monitor->invariants->checking)
        return;
    if (!monitor->invariants->shared)
        monitor->invariants->shared = memory_allocate_zeroed(1, sizeof(struct tree));
    monitor->before = raft_get_status(monitor->node->raft, monitor->node->now_ns);
    const struct raft_status *now = &monitor->before, *attempted = &monitor->disk->attempted;
    if (now->term != attempted->term || now->vote != attempted->vote ||
        now->last_index != attempted->last_index || now->last_term != attempted->last_term)
        check_disk(monitor, "recovery", "restarts without");
    /* The first turn checks every recovered entry. A lone node is exempt, because it stores an
     * entry in the very turn that elects it, and the monitor may not have seen that turn end. */
    monitor->stored = monitor->node->options->common.node_count > 1 ? 0 : now->last_index;
}

void raft_monitor_receive(struct raft_monitor *monitor, const struct raft_message *message)
{
    if (!monitor->invariants->checking)
        return;
    uint64_t *highest = NULL, value = message->term;
    if (message->type == RAFT_MESSAGE_PRE_VOTE_REPLY) {
        highest = &monitor->pre_voted[message->from];
    } else if (message->type == RAFT_MESSAGE_VOTE_REPLY) {
        highest = &monitor->voted[message->from];
    } else if (message->type == RAFT_MESSAGE_APPEND_REPLY && value == monitor->before.term) {
        monitor->responded_ns[message->from] = monitor->node->now_ns;
        highest = &monitor->acknowledged[message->from];
        value = message->index;
    }
    if (highest && message->success && value > *highest)
        *highest = value;
    check_step(monitor, message);
}

void raft_monitor_sync(struct raft_monitor *monitor)
{
    if (!monitor->invariants->checking)
        return;
    const struct raft_actions *actions = &monitor->node->actions;
    check_step(monitor, NULL);
    monitor->messages = 0;
    uint64_t index = actions->entries_first;
    for (index = index && index <= monitor->stored ? index : monitor->stored + 1;
         index <= monitor->disk->count; index++)
        check_stored_entry(monitor, index);
    check_disk(monitor, "durability", "ends a turn without storing");
    for (size_t i = 0; i < actions->read_count; i++)
        if (actions->reads[i].granted)
            check_read(monitor, &actions->reads[i]);
    if (monitor->before.role == RAFT_LEADER)
        check_leader(monitor);
}

void raft_monitor_finish(struct sim_invariants *invariants, void *const *disks, size_t count)
{
    struct tree *tree = invariants->shared;
    (void)disks, (void)count;
    if (!tree)
        return;
    for (size_t i = 0; i < tree->branch_count; i++)
        free(tree->branches[i].checksums);
    free(tree->branches);
    free(tree->commits);
    free(tree);
}
