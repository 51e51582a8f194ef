/* Tracks each read and write from its command to its response.
 *
 *   any     QUEUED --worked on--> WAITING, with --work
 *   write   WAITING --propose--> SENT --applied--> DONE with the result
 *   read    WAITING --request--> SENT --granted--> GRANTED --applied--> READY --room--> DONE
 *
 * History checkers rely on the meaning of each error, so the state decides which one is
 * returned.
 *
 * A WAITING write has not left the node. It fails with NOQUORUM, which means that it did not
 * happen and never will. It waits for a leader for at most an election timeout, and not at all
 * if the node already knows that it cannot reach a majority.
 *
 * A SENT write may be in some node's log, so it fails with UNKNOWN and is never proposed
 * again. This happens as soon as the leader loses its majority or the follower loses its leader,
 * and at the latest after the request timeout. Two events remove the doubt. If the leader
 * reports that it did not append the write, or there was no connection, the write returns to
 * WAITING. If another entry is committed in its place, the response is NOTDONE. If a snapshot
 * from the leader covers that place, the node never sees the entry, so the response is UNKNOWN.
 *
 * Reads have no effect, so they are retried after a change of leader, and fail with NOQUORUM
 * when they time out. The reads of one turn share a read index, which is requested under a
 * unique ID, so a response to an earlier attempt matches nothing. Without a response for two
 * heartbeats, the request is repeated under the same ID, and either response is accepted. For
 * the same reason, the ID of a request consists of its slot and a generation.
 *
 * With --work, requests are processed one at a time in order of arrival, even if the client has
 * given up, because a real database cannot know that. The work takes time but no CPU, so the
 * capacity of a node is the same on every machine. The timeout of a QUEUED request starts when
 * its work is done.
 *
 * A READY read has neither a timeout nor a slot, because it only waits for its client. Its value
 * is looked up just before the response is sent, in a state at least as new as the read index.
 * Queued reads therefore use memory for their keys but not for their values. */
#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>

#include "examples/raftkv/node/client.h"
#include "examples/raftkv/node/roster.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/text.h"

/* The table of slots starts small, because a simulation starts thousands of nodes. */
enum { SLOTS_FIRST = 64 };

/* Requests get more time while large values are in transit, because they wait behind those. */
uint64_t request_timeout_ns(const struct node *node)
{
    uint64_t timeout = 3 * node->options->election_timeout_ns;
    if (timeout < NS_PER_S)
        timeout = NS_PER_S;
    bool large = node->large_ns && node->now_ns - node->large_ns < timeout;
    return large ? 10 * timeout : timeout;
}

static struct request *find_request(const struct node *node, uint64_t id)
{
    uint32_t slot = (uint32_t)(id % REQUESTS_MAX);
    struct request *request = slot < node->slot_count ? node->request_slots[slot] : NULL;
    return request && request->id == id ? request : NULL;
}

/* The lowest slot is taken first. */
static void add_slots(struct node *node)
{
    uint32_t before = node->slot_count, count = before ? 2 * before : SLOTS_FIRST;
    node->request_slots = memory_resize(node->request_slots, count, sizeof(*node->request_slots));
    node->free_slots = memory_resize(node->free_slots, count, sizeof(*node->free_slots));
    for (uint32_t slot = count; slot-- > before;) {
        node->request_slots[slot] = NULL;
        node->free_slots[node->free_count++] = slot;
    }
    node->slot_count = count;
}

static void set_state(struct node *node, struct request *request, enum request_state state)
{
    node->waiting_count -= request->state == REQUEST_WAITING;
    node->granted_count -= request->state == REQUEST_GRANTED;
    request->state = state;
    node->waiting_count += state == REQUEST_WAITING;
    node->granted_count += state == REQUEST_GRANTED;
}

static void attach(struct node *node, struct request *request)
{
    uint32_t slot = node->free_slots[--node->free_count];
    request->id = node->next_generation++ * REQUESTS_MAX + slot;
    node->request_slots[slot] = request;
    request->previous = node->last_request;
    if (node->last_request)
        node->last_request->next = request;
    else
        node->first_request = request;
    node->last_request = request;
}

static void detach(struct node *node, struct request *request)
{
    uint32_t slot = (uint32_t)(request->id % REQUESTS_MAX);
    node->request_slots[slot] = NULL;
    node->free_slots[node->free_count++] = slot;
    if (node->first_request == request)
        node->first_request = request->next;
    else
        request->previous->next = request->next;
    if (request->next)
        request->next->previous = request->previous;
    else
        node->last_request = request->previous;
    request->previous = request->next = NULL;
}

void requests_open(struct node *node)
{
    /* IDs differ from those before a restart, because responses to those may still arrive. */
    node->next_generation = node->next_batch = 1 + (node->origin >> 20);
}

void requests_close(struct node *node)
{
    while (node->first_request) {
        struct request *request = node->first_request;
        node->first_request = request->next;
        request->state = REQUEST_DONE;
        request_destroy(request);
    }
    free(node->request_slots);
    free(node->free_slots);
}

/* Work on the first queued request begins when it arrived, or when the previous one was done. */
static void begin_work(struct node *node)
{
    const struct request *request = node->first_queued;
    if (request && node->worked_ns < request->arrived_ns)
        node->worked_ns = request->arrived_ns;
    node->worked_ns += request ? node->options->work_ns : 0;
}

static void enqueue(struct node *node, struct request *request)
{
    set_state(node, request, REQUEST_QUEUED);
    if (node->first_queued)
        return;
    node->first_queued = request;
    begin_work(node);
}

static void end_work(struct node *node)
{
    uint64_t now = node->now_ns;
    while (node->first_queued && now >= node->worked_ns) {
        struct request *request = node->first_queued;
        request->arrived_ns = now;
        set_state(node, request, REQUEST_WAITING);
        node->first_queued = request->next;
        begin_work(node);
    }
}

struct bytes request_begin_body(void)
{
    struct bytes body = {0};
    bytes_reserve(&body, ORIGIN_BYTES);
    bytes_commit(&body, ORIGIN_BYTES);
    return body;
}

struct request *request_create(struct node *node, struct client *client, enum request_kind kind,
                               struct bytes *body)
{
    if (node->free_count == 0 && node->slot_count < REQUESTS_MAX)
        add_slots(node);
    if (node->free_count == 0) {
        bytes_free(body);
        return NULL;
    }
    struct request *request = memory_allocate_zeroed(1, sizeof(*request));
    request->client = client;
    request->kind = kind;
    request->state = REQUEST_DONE;
    request->arrived_ns = node->now_ns;
    attach(node, request);
    if (node->options->work_ns)
        enqueue(node, request);
    else
        set_state(node, request, REQUEST_WAITING);
    const uint64_t origin[] = {htole64(node->origin), htole64(request->id)};
    memcpy(body->data, origin, ORIGIN_BYTES);
    request->payload = raft_payload_create(bytes_get(body), bytes_length(body));
    request->size = REQUEST_OVERHEAD + bytes_length(body);
    bytes_free(body);
    return request;
}

struct request *request_create_done(struct client *client, const struct bytes *reply)
{
    struct request *request = memory_allocate_zeroed(1, sizeof(*request));
    request->client = client;
    request->kind = REQUEST_LOCAL;
    request->state = REQUEST_DONE;
    bytes_append(&request->reply, bytes_get(reply), bytes_length(reply));
    request->size = REQUEST_OVERHEAD + bytes_length(reply);
    return request;
}

bool request_is_answered(const struct request *request)
{
    return request->state == REQUEST_READY || request->state == REQUEST_DONE;
}

void request_append_response(struct node *node, struct request *request, struct bytes *out)
{
    assert(request_is_answered(request));
    if (request->state == REQUEST_DONE) {
        bytes_append(out, bytes_get(&request->reply), bytes_length(&request->reply));
        return;
    }
    size_t before = bytes_length(out);
    kv_apply(node->kv, request->payload->bytes + ORIGIN_BYTES,
             request->payload->length - ORIGIN_BYTES, out);
    resp_translate_nulls(out, before, request->protocol);
    request->state = REQUEST_DONE;
    node->commands_processed++;
}

void request_destroy(struct request *request)
{
    assert(request_is_answered(request));
    raft_payload_release(request->payload);
    bytes_free(&request->reply);
    free(request);
}

/* Completes a request whose reply has been written. */
static void finish(struct node *node, struct request *request)
{
    assert(bytes_length(&request->reply) > 0);
    set_state(node, request, REQUEST_DONE);
    detach(node, request);
    raft_payload_release(request->payload);
    request->payload = NULL;
    node->commands_processed++;
    if (request->client)
        client_note_response(request->client);
    else
        request_destroy(request);
}

static void refuse_no_quorum(struct node *node, struct request *request)
{
    uint64_t lost = node->quorum_lost_ns;
    uint64_t for_ms = lost ? (node->now_ns - lost) / NS_PER_MS : 0;
    const char *self = node->options->common.id;
    const struct raft_membership *membership = raft_get_membership(node->raft);
    unsigned needed = raft_quorum(node->raft), voters = 0;
    for (uint8_t i = 0; i < membership->count; i++)
        voters += membership->members[i].voter;
    if (node->status.quorum)
        resp_write_error(&request->reply, "NOQUORUM %s can't reach %s", self,
                         node->status.leader == RAFT_NONE ? "a majority (no leader yet)"
                                                          : "the leader");
    else
        resp_write_error(&request->reply,
                         "NOQUORUM %s can't reach a majority (%u of %u nodes needed, %u reachable, "
                         "for %" PRIu64 " ms)",
                         self, needed, voters, node->status.reachable, for_ms);
    finish(node, request);
}

/* Refuses a read that timed out while the node was still applying its log after a start. */
static void refuse_early(struct node *node, struct request *request)
{
    resp_write_error(&request->reply,
                     "NOTDONE %s is still applying its log: it is at index %" PRIu64 " of %" PRIu64,
                     node->options->common.id, node->applied_index, request->index);
    finish(node, request);
}

static void respond_unknown(struct node *node, struct request *request, const char *why)
{
    resp_write_error(&request->reply, "UNKNOWN the write may or may not have happened: %s", why);
    finish(node, request);
}

/* Returns whether the node has lacked a quorum for so long that requests should fail at once. A
 * node that has never had a quorum waits longer, because its cluster may still be starting. */
static bool knows_no_quorum(const struct node *node)
{
    const struct raftkv_options *options = node->options;
    uint64_t wait_ns =
        node->had_quorum ? 2 * options->heartbeat_ns : 3 * options->election_timeout_ns;
    uint64_t lost = node->quorum_lost_ns;
    return lost && node->now_ns - lost >= wait_ns;
}

static void propose(struct node *node, struct request *request, struct raft_actions *actions)
{
    struct raft_event event = {
        .type = RAFT_EVENT_PROPOSE, .payload = request->payload, .request = request->id};
    request->index = 0;
    request->term = node->status.term;
    set_state(node, request, REQUEST_SENT);
    node_step(node, event, actions);
}

/* Returns whether a leader can be reached, and how many bytes may be proposed in this turn. */
static bool can_reach_leader(const struct node *node, size_t *room)
{
    uint8_t leader = node->status.leader;
    bool leads = leader == node->options->self;
    *room = 0;
    if (leader == RAFT_NONE || node->now_ns < node->retry_ns)
        return false;
    if (!leads && !node_reaches(node, leader))
        return false;
    *room = leads ? TURN_PROPOSALS_MAX : node->outlet.room(node->outlet.context, leader);
    return true;
}

static void request_read_index(struct node *node, uint64_t batch, struct raft_actions *actions)
{
    struct raft_event event = {.type = RAFT_EVENT_READ, .request = batch};
    node_step(node, event, actions);
}

/* Repeats unanswered requests for a read index. A leader's own requests are never lost. */
static void repeat_lost_reads(struct node *node, struct raft_actions *actions)
{
    uint64_t now = node->now_ns;
    uint64_t wait_ns = 2 * node->options->heartbeat_ns;
    uint64_t repeated = 0;
    if (now < node->look_again_ns || node->status.leader == node->options->self)
        return;
    node->look_again_ns = now + node->options->heartbeat_ns;
    for (struct request *request = node->first_request; request; request = request->next) {
        if (request->kind != REQUEST_READ || request->state != REQUEST_SENT ||
            now - request->sent_ns < wait_ns)
            continue;
        if (request->batch != repeated)
            request_read_index(node, request->batch, actions);
        repeated = request->batch;
        request->sent_ns = now;
    }
}

void requests_submit(struct node *node, struct raft_actions *actions)
{
    uint64_t now = node->now_ns;
    bool asks = false;
    size_t room;
    end_work(node);
    bool can = can_reach_leader(node, &room);
    if (can)
        repeat_lost_reads(node, actions);
    struct request *next;
    for (struct request *request = node->first_request; request && node->waiting_count;
         request = next) {
        next = request->next;
        if (request->state != REQUEST_WAITING)
            continue;
        bool late = now - request->arrived_ns >= node->options->election_timeout_ns;
        if (!can && (late || knows_no_quorum(node))) {
            refuse_no_quorum(node, request);
        } else if (can && request->kind == REQUEST_READ) {
            asks = true;
            request->batch = node->next_batch;
            request->sent_ns = now;
            set_state(node, request, REQUEST_SENT);
        } else if (room > 0) {
            size_t length = request->payload->length;
            room -= length < room ? length : room;
            propose(node, request, actions);
        }
    }
    if (asks)
        request_read_index(node, node->next_batch++, actions);
}

bool requests_has_work(const struct node *node)
{
    size_t room;
    return node->waiting_count > 0 && can_reach_leader(node, &room) && room > 0;
}

/* Delays requests after a rejection, until the next heartbeat can show which node leads. */
static void hold_back(struct node *node)
{
    node->retry_ns = node->now_ns + node->options->heartbeat_ns;
}

void requests_note_proposal(struct node *node, const struct raft_proposal *proposal)
{
    struct request *request = find_request(node, proposal->request);
    if (!request || request->kind != REQUEST_WRITE || request->state != REQUEST_SENT)
        return;
    switch (proposal->result) {
    case RAFT_PROPOSAL_APPENDED:
        request->index = proposal->index;
        request->term = proposal->term;
        break;
    case RAFT_PROPOSAL_FORWARDED:
        break;
    case RAFT_PROPOSAL_NO_LEADER:
        set_state(node, request, REQUEST_WAITING);
        if (request->term == node->status.term) /* A former leader's rejection causes no delay. */
            hold_back(node);
        break;
    case RAFT_PROPOSAL_FULL:
        resp_write_error(&request->reply, "NOTDONE the leader's log is full until its next "
                                          "snapshot: try again, and upgrade any older members");
        finish(node, request);
        break;
    }
}

void requests_note_read(struct node *node, const struct raft_read *read)
{
    if (!read->granted)
        hold_back(node);
    for (struct request *request = node->first_request; request; request = request->next) {
        if (request->state != REQUEST_SENT || request->kind != REQUEST_READ ||
            request->batch != read->request)
            continue;
        request->index = read->index;
        set_state(node, request, read->granted ? REQUEST_GRANTED : REQUEST_WAITING);
    }
}

void requests_note_unsent(struct node *node, const struct raft_message *message)
{
    struct raft_proposal proposal = {.request = message->request,
                                     .result = RAFT_PROPOSAL_NO_LEADER};
    struct raft_read read = {.request = message->request};
    if (message->type == RAFT_MESSAGE_PROPOSE)
        requests_note_proposal(node, &proposal);
    else if (message->type == RAFT_MESSAGE_READ_INDEX)
        requests_note_read(node, &read);
}

void requests_note_transition(struct node *node, const struct raft_transition *transition)
{
    bool lost = transition->cause == RAFT_CAUSE_NO_QUORUM ||
                (transition->cause == RAFT_CAUSE_TIMEOUT && transition->from == RAFT_FOLLOWER);
    const char *why = transition->cause == RAFT_CAUSE_NO_QUORUM
                          ? "the leader lost its majority"
                          : "the leader that it was forwarded to stopped responding";
    node->retry_ns = 0;
    struct request *next;
    for (struct request *request = node->first_request; request; request = next) {
        next = request->next;
        if (request->state != REQUEST_SENT)
            continue;
        if (request->kind == REQUEST_READ)
            set_state(node, request, REQUEST_WAITING);
        else if (lost)
            respond_unknown(node, request, why);
        else
            node->check_overwritten = true;
    }
}

void requests_apply(struct node *node, uint64_t index, const struct raft_entry *entry)
{
    node->applied_index = index;
    if (entry->type == RAFT_ENTRY_MEMBERSHIP)
        roster_add(node, entry->payload);
    if (entry->type != RAFT_ENTRY_COMMAND)
        return;
    const uint8_t *bytes = entry->payload->bytes;
    size_t length = entry->payload->length;
    struct bytes ignored = {0};
    struct request *request = NULL;
    if (length >= ORIGIN_BYTES && bytes_read_number(bytes, 8) == node->origin)
        request = find_request(node, bytes_read_number(bytes + 8, 8));
    if (request && request->state != REQUEST_SENT)
        request = NULL;
    struct bytes *reply = request ? &request->reply : &ignored;
    size_t skip = length >= ORIGIN_BYTES ? ORIGIN_BYTES : length;
    kv_set_index(node->kv, index);
    sessions_apply(&node->sessions, node->kv, node->options->bugs, index,
                   (struct resp_argument){bytes + skip, length - skip}, reply);
    bytes_free(&ignored);
    if (!request)
        return;
    resp_translate_nulls(reply, 0, request->protocol);
    finish(node, request);
}

void requests_note_snapshot(struct node *node, uint64_t index)
{
    node->applied_index = node->skipped_index = index;
    node->check_overwritten = true;
}

/* Removes a read from the pending requests. It now waits only for its client. */
static void release_read(struct node *node, struct request *request)
{
    set_state(node, request, REQUEST_READY);
    detach(node, request);
    if (request->client)
        client_note_response(request->client);
    else
        request_destroy(request);
}

/* Fails the writes whose index has passed. Returns true if one of an older term is still open. */
static bool settle_overwritten(struct node *node)
{
    bool open = false;
    struct request *next;
    for (struct request *request = node->first_request; request; request = next) {
        next = request->next;
        if (request->kind != REQUEST_WRITE || request->state != REQUEST_SENT)
            continue;
        if (request->index && request->index <= node->skipped_index) {
            respond_unknown(node, request, "this node received a snapshot instead of its entry");
        } else if (request->index && request->index <= node->applied_index) {
            resp_write_error(&request->reply, "NOTDONE another leader's entry replaced the write");
            finish(node, request);
        } else if (request->index == 0 || request->term < node->status.term) {
            open = true;
        }
    }
    return open;
}

void requests_settle(struct node *node)
{
    uint64_t now = node->now_ns;
    uint64_t timeout = request_timeout_ns(node);
    struct request *next;
    for (struct request *request = node->first_request; request && node->granted_count;
         request = next) {
        next = request->next;
        if (request->state == REQUEST_GRANTED && request->index <= node->applied_index)
            release_read(node, request);
    }
    if (node->check_overwritten)
        node->check_overwritten = settle_overwritten(node);
    for (struct request *request = node->first_request;
         request && request->state != REQUEST_QUEUED && now - request->arrived_ns >= timeout;
         request = next) {
        next = request->next;
        if (request->kind == REQUEST_WRITE && request->state == REQUEST_SENT)
            respond_unknown(node, request, "the request timed out");
        else if (request->state == REQUEST_GRANTED)
            refuse_early(node, request);
        else
            refuse_no_quorum(node, request);
    }
}
