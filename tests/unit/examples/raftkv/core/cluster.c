#include "tests/unit/examples/raftkv/core/cluster.h"

struct raft_status status_at(const struct cluster *cluster, int node)
{
    return raft_get_status(cluster->nodes[node].raft, cluster->now);
}

/* Each node encodes a snapshot differently, so chunks from different nodes can be told apart. */
static uint8_t snapshot_byte(uint64_t index, int author, uint64_t offset)
{
    if (offset < 3)
        return (uint8_t)(offset == 2 ? (uint64_t)author : index >> 8 * offset);
    return (uint8_t)(index + offset * 7 + (uint64_t)author * 31);
}

static void post(struct cluster *cluster, int from, struct raft_message *message)
{
    const struct raft *raft = cluster->nodes[from].raft;
    int to = raft_node_name(raft, message->to)[0] - 'a';
    if (message->type == RAFT_MESSAGE_SNAPSHOT && message->entry_count) {
        struct raft_payload *chunk = message->entries[0].payload;
        assert_true(raft_needs_snapshot(raft, message->index));
        for (uint32_t i = 0; i < chunk->length; i++)
            chunk->bytes[i] = snapshot_byte(message->index, from, message->offset + i);
    }
    bool blocked = cluster->blocked[from][to] >> message->type & 1;
    size_t *count = blocked ? &cluster->held_count : &cluster->queued;
    assert_compare(*count, <, ENVELOPES);
    (blocked ? cluster->held : cluster->queue)[(*count)++] = (struct envelope){from, to, *message};
    *message = (struct raft_message){0};
}

static void check_safety(struct cluster *cluster, int node)
{
    struct node *self = &cluster->nodes[node];
    struct raft_status status = status_at(cluster, node);
    assert_true(status.last_index < INDEXES && status.term < INDEXES);
    if (status.role == RAFT_LEADER) {
        cluster->unsafe |=
            cluster->leaders[status.term] && cluster->leaders[status.term] != node + 1;
        cluster->leaders[status.term] = node + 1;
    }
    cluster->unsafe |= status.commit_index < self->checked_index || self->actions.overwritten_first;
    while (self->checked_index < status.commit_index) {
        uint64_t *known = &cluster->committed[++self->checked_index];
        uint64_t term = raft_term_at(self->raft, self->checked_index);
        cluster->unsafe |= term && *known && *known != term;
        *known = term ? term : *known;
    }
}

void step_at(struct cluster *cluster, int node, struct raft_event event)
{
    struct node *self = &cluster->nodes[node];
    struct raft_actions *actions = &self->actions;
    raft_actions_clear(actions);
    event.wall_ns = cluster->now;
    raft_step(self->raft, &event, cluster->now, actions);
    check_safety(cluster, node);
    self->installs += actions->install;
    for (size_t i = 0; i < actions->message_count; i++)
        post(cluster, node, &actions->messages[i]);
    for (size_t i = 0; i < actions->change_count; i++)
        self->result = actions->changes[i].result;
    for (size_t i = 0; i < actions->proposal_count; i++)
        self->proposed = actions->proposals[i].result;
    for (size_t i = 0; i < actions->read_count; i++)
        self->grants += actions->reads[i].granted;
    for (size_t i = 0; i < actions->chunk_count; i++, self->chunks++) {
        const struct raft_chunk *chunk = &actions->chunks[i];
        assert_true(chunk->offset == 0 || chunk->offset == self->file_length);
        memcpy(self->file + chunk->offset, chunk->payload->bytes, chunk->payload->length);
        self->file_length = chunk->offset + chunk->payload->length;
    }
}

void finish_snapshot(struct cluster *cluster, int node)
{
    struct node *self = &cluster->nodes[node];
    if (self->file_length < SNAPSHOT_BYTES)
        return;
    uint64_t index = self->file[0] + 256u * self->file[1];
    for (size_t i = 0; i < SNAPSHOT_BYTES; i++)
        assert_int_equal(self->file[i], snapshot_byte(index, self->file[2], i));
    self->file_length = 0;
    step_at(cluster, node,
            (struct raft_event){.type = RAFT_EVENT_SNAPSHOT_RECEIVED,
                                .snapshot = &cluster->snapshots[index]});
}

void tick_at(struct cluster *cluster, int node)
{
    step_at(cluster, node, (struct raft_event){.type = RAFT_EVENT_TICK});
}

void deliver(struct cluster *cluster, struct envelope envelope)
{
    struct raft *raft = cluster->nodes[envelope.to].raft;
    envelope.message.from = raft_meet(raft, node_names[envelope.from], NULL);
    envelope.message.to = raft_meet(raft, node_names[envelope.to], NULL);
    step_at(cluster, envelope.to,
            (struct raft_event){.type = RAFT_EVENT_RECEIVE, .message = &envelope.message});
    if (!cluster->slow_disks)
        finish_snapshot(cluster, envelope.to);
    if (status_at(cluster, envelope.to).role == RAFT_LEADER)
        tick_at(cluster, envelope.to);
}

struct envelope take_envelope(struct cluster *cluster, size_t place)
{
    struct envelope envelope = cluster->queue[place];
    memmove(&cluster->queue[place], &cluster->queue[place + 1],
            (--cluster->queued - place) * sizeof(envelope));
    return envelope;
}

void deliver_once(struct cluster *cluster)
{
    for (size_t count = cluster->queued; count > 0; count--) {
        struct envelope envelope = take_envelope(cluster, 0);
        deliver(cluster, envelope);
        raft_message_release(&envelope.message);
    }
}

void tick_all(struct cluster *cluster)
{
    for (int node = 0; node < NODES; node++)
        if (cluster->elections || status_at(cluster, node).role == RAFT_LEADER)
            tick_at(cluster, node);
}

void settle(struct cluster *cluster)
{
    tick_all(cluster);
    for (unsigned hops = 0; cluster->queued > 0; hops++) {
        assert_compare(hops, <, 1000);
        deliver_once(cluster);
    }
}

void run_for(struct cluster *cluster, uint64_t duration_ns)
{
    for (uint64_t end = cluster->now + duration_ns; cluster->now < end; settle(cluster))
        cluster->now += HEARTBEAT;
}

bool campaign(struct cluster *cluster, int node)
{
    cluster->now += 2 * TIMEOUT;
    settle(cluster);
    cluster->now += 2 * TIMEOUT;
    tick_at(cluster, node);
    settle(cluster);
    return status_at(cluster, node).role == RAFT_LEADER;
}

void block(struct cluster *cluster, int node, uint32_t types)
{
    for (int other = 0; other < NODES; other++)
        cluster->blocked[node][other] = cluster->blocked[other][node] = types;
}

void heal(struct cluster *cluster)
{
    memset(cluster->blocked, 0, sizeof(cluster->blocked));
}

unsigned replay(struct cluster *cluster, int from, uint32_t types)
{
    unsigned count = 0;
    for (size_t i = 0, held = cluster->held_count; i < held; i++) {
        if (cluster->held[i].from == from && (types >> cluster->held[i].message.type & 1)) {
            deliver(cluster, cluster->held[i]);
            count++;
        }
    }
    return count;
}

static void boot(struct cluster *cluster, int node)
{
    struct node *self = &cluster->nodes[node];
    struct raft_config config = cluster->config;
    config.self = node < config.node_count ? (uint8_t)node : config.node_count;
    config.seed += (uint64_t)node;
    memcpy(config.names, node_names, sizeof(node_names));
    config.names[config.self] = node_names[node];
    assert_int_equal(raft_create(&self->raft, &config, cluster->now), 0);
    raft_load_incarnation(self->raft, self->incarnation);
    self->checked_index = self->file_length = 0;
}

void restart(struct cluster *cluster, int node)
{
    struct raft *old = cluster->nodes[node].raft;
    struct raft_status status = status_at(cluster, node);
    boot(cluster, node);
    struct raft *raft = cluster->nodes[node].raft;
    raft_load_hard_state(raft, status.term, status.vote);
    if (raft_get_snapshot(old)->index)
        assert_int_equal(raft_load_snapshot(raft, raft_get_snapshot(old)), 0);
    for (uint64_t index = raft_first_index(old); index <= status.last_index; index++)
        assert_int_equal(raft_load_entry(raft, index, raft_get_entry(old, index)), 0);
    assert_int_equal(raft_get_membership(raft)->index, raft_get_membership(old)->index);
    raft_destroy(old);
}

void wipe(struct cluster *cluster, int node)
{
    raft_destroy(cluster->nodes[node].raft);
    cluster->nodes[node].incarnation = ++cluster->incarnations;
    boot(cluster, node);
}

struct cluster *start_cluster_with(struct raft_config config)
{
    struct cluster *cluster = calloc(1, sizeof(*cluster));
    assert_non_null(cluster);
    config.upgraded = true;
    config.election_timeout_ns = TIMEOUT;
    config.heartbeat_ns = HEARTBEAT;
    config.chunk_bytes = CHUNK;
    cluster->config = config;
    cluster->now = 1000 * MS;
    for (int node = 0; node < NODES; node++) {
        cluster->nodes[node].incarnation = node < config.node_count ? 0 : ++cluster->incarnations;
        boot(cluster, node);
        tick_at(cluster, node);
    }
    assert_true(campaign(cluster, A));
    assert_true(raft_is_upgraded(cluster->nodes[A].raft));
    return cluster;
}

struct cluster *start_cluster(uint8_t founders, const char *bug)
{
    return start_cluster_with(
        (struct raft_config){.node_count = founders, .bugs = bug ? raft_bug_by_name(bug) : 0});
}

void end_cluster(struct cluster *cluster, bool safe)
{
    bool unsafe = cluster->unsafe;
    for (int node = 0; node < NODES; node++) {
        raft_actions_free(&cluster->nodes[node].actions);
        raft_destroy(cluster->nodes[node].raft);
    }
    for (size_t i = 0; i < cluster->queued; i++)
        raft_message_release(&cluster->queue[i].message);
    for (size_t i = 0; i < cluster->held_count; i++)
        raft_message_release(&cluster->held[i].message);
    for (size_t i = 0; i < INDEXES; i++)
        raft_payload_release(cluster->snapshots[i].membership);
    free(cluster);
    assert_int_equal(!unsafe, safe);
}

void submit(struct cluster *cluster, int node)
{
    struct raft_payload *payload = raft_payload_create("x", 1);
    step_at(cluster, node, (struct raft_event){.type = RAFT_EVENT_PROPOSE, .payload = payload});
    raft_payload_release(payload);
}

bool commits(struct cluster *cluster, int node, unsigned count)
{
    for (unsigned i = 0; i < count; i++)
        submit(cluster, node);
    settle(cluster);
    return status_at(cluster, node).commit_index == status_at(cluster, node).last_index;
}

enum raft_change_result request(struct cluster *cluster, int node, enum raft_change_kind kind,
                                const char *name)
{
    struct raft_change change = {.kind = kind};
    snprintf(change.name, sizeof(change.name), "%s", name);
    if (kind == RAFT_ADD)
        snprintf(change.address, sizeof(change.address), "%s:1", name);
    step_at(cluster, node, (struct raft_event){.type = RAFT_EVENT_CHANGE, .change = &change});
    return cluster->nodes[node].result;
}

void change(struct cluster *cluster, int node, enum raft_change_kind kind, const char *name)
{
    for (int tries = 0; tries < 20; tries++, run_for(cluster, HEARTBEAT)) {
        request(cluster, node, kind, name);
        settle(cluster);
        if (cluster->nodes[node].result == RAFT_CHANGE_DONE)
            return;
    }
    fail_msg("the change of %s has the result %d", name, cluster->nodes[node].result);
}

bool compact_at(struct cluster *cluster, int node, uint64_t index, uint64_t tail)
{
    struct raft *raft = cluster->nodes[node].raft;
    struct raft_snapshot *snapshot = &cluster->snapshots[index];
    if (!snapshot->membership)
        *snapshot = (struct raft_snapshot){index, raft_term_at(raft, index), SNAPSHOT_BYTES,
                                           raft_encode_membership_at(raft, index)};
    return snapshot->membership && raft_compact(raft, snapshot, tail, cluster->now);
}

uint64_t compact(struct cluster *cluster, int node)
{
    uint64_t index = status_at(cluster, node).commit_index;
    assert_true(compact_at(cluster, node, index, 0));
    return index;
}

const char *members_at(const struct cluster *cluster, int node)
{
    static char text[RAFT_NODES_MAX + 1];
    const struct raft_membership *membership = raft_get_membership(cluster->nodes[node].raft);
    memset(text, 0, sizeof(text));
    for (uint8_t i = 0; i < membership->count; i++)
        text[i] = (char)(membership->members[i].name[0] - (membership->members[i].voter ? 0 : 32));
    return text;
}
