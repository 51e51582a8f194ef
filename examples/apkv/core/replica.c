/* Creates a replica, applies changes to it, and reports its status. */
#include "examples/apkv/core/replica.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "examples/apkv/core/replica_state.h"
#include "proxy/base/array.h"
#include "proxy/base/text.h"

struct replica *replica_create(const struct replica_config *config, uint64_t now_ns)
{
    assert(config->identity && config->peer_count <= REPLICA_PEERS_MAX && config->gossip_ns);
    struct replica *replica = memory_allocate_zeroed(1, sizeof(*replica));
    replica->config = *config;
    replica->next_gossip_ns = now_ns;
    for (uint8_t i = 0; i < config->peer_count; i++) {
        struct walk *walk = &replica->peers[i].walk;
        walk->nodes = memory_allocate(WALK_MAX * sizeof(*walk->nodes));
        /* Avoid the request numbers that were used before a restart. */
        walk->request = (uint32_t)config->identity;
    }
    table_create(&replica->table);
    return replica;
}

void replica_destroy(struct replica *replica)
{
    if (!replica)
        return;
    for (uint8_t i = 0; i < replica->config.peer_count; i++)
        free(replica->peers[i].walk.nodes);
    table_destroy(&replica->table);
    bytes_free(&replica->news);
    free(replica);
}

/* The vector clock counts the known writes of each replica. It is stored as an ordinary counter
 * under this key, so it is persisted, sent and merged like any other. */
static const struct resp_argument vector_key = {(const uint8_t *)"apkv:clock", 10};

void replica_write_clock(const struct replica *replica, struct bytes *out)
{
    const struct cell *vector = table_find(&replica->table, &vector_key);
    if (replica->config.clock == REPLICA_CLOCK_VECTOR && vector)
        table_write_cell(vector, out);
}

/* Counts a local write and returns the sum of the vector clock. That sum respects causal order,
 * because a replica that has seen a write has also seen its writer's clock. */
static uint64_t count_write(struct replica *replica, struct replica_output *output)
{
    const struct cell *vector = table_find(&replica->table, &vector_key);
    struct share own = {.replica = replica->config.identity, .added = 1};
    struct bytes share = {0};
    uint64_t sum = 1;
    for (uint32_t i = 0; vector && i < vector->share_count; i++) {
        sum += vector->shares[i].added;
        if (vector->shares[i].replica == own.replica)
            own.added += vector->shares[i].added;
    }
    share_write(&share, &own);
    struct item item = {.key = vector_key, .shares = bytes_get(&share), .share_count = 1};
    replica_merge(replica, &item, output);
    bytes_free(&share);
    return sum;
}

uint64_t replica_stamp(struct replica *replica, uint64_t wall_ns, struct replica_output *output)
{
    uint64_t stamp = wall_ns ? wall_ns : 1;
    if (replica->config.clock == REPLICA_CLOCK_VECTOR)
        stamp = count_write(replica, output);
    else if (replica->config.clock == REPLICA_CLOCK_HYBRID && stamp <= replica->last_stamp)
        stamp = replica->last_stamp + 1;
    if (stamp > ITEM_STAMP_MAX)
        stamp = ITEM_STAMP_MAX;
    replica->last_stamp = stamp;
    return stamp;
}

bool replica_merge(struct replica *replica, const struct item *item, struct replica_output *output)
{
    if (item->stamp > replica->last_stamp)
        replica->last_stamp = item->stamp;
    bool changed = table_merge(&replica->table, item);
    if (changed && output)
        item_write(&output->changes, item);
    return changed;
}

void replica_change(struct replica *replica, const struct item *item, struct replica_output *output)
{
    output->promised = true;
    if (replica_merge(replica, item, output) && replica->config.peer_count)
        item_write(&replica->news, item);
}

bool replica_is_full(const struct replica *replica)
{
    return replica->table.cells >= REPLICA_CELLS_MAX || replica->table.bytes >= REPLICA_BYTES_MAX;
}

int replica_load(struct replica *replica, const uint8_t *changes, size_t length)
{
    struct item item;
    for (size_t at = 0, used; at < length; at += used) {
        used = item_read(changes + at, length - at, &item);
        if (used == 0)
            return -EBADMSG;
        replica_merge(replica, &item, NULL);
    }
    return 0;
}

bool replica_save(const struct replica *replica, const void **place, size_t bytes,
                  struct bytes *changes)
{
    const struct cell *cell = *place ? *place : replica->table.newest;
    size_t end = bytes_length(changes) + bytes;
    for (; cell && bytes_length(changes) < end; cell = cell->older)
        if (cell->digest)
            table_write_cell(cell, changes);
    *place = cell;
    return cell != NULL;
}

void replica_tick(struct replica *replica, uint64_t now_ns, struct replica_output *output)
{
    gossip_tick(replica, now_ns, output);
}

uint64_t replica_next_due_ns(const struct replica *replica)
{
    return replica->config.peer_count ? replica->next_gossip_ns : UINT64_MAX;
}

struct replica_status replica_get_status(const struct replica *replica, uint64_t now_ns)
{
    const struct table *table = &replica->table;
    struct replica_status status = {
        .digest = table_digest(table, 0, 0),
        .keys = table->keys,
        .cells = table->cells,
        .bytes = table->bytes,
        .repaired = replica->repaired,
    };
    memcpy(status.agreed_since_ns, replica->agreed_since_ns, sizeof(status.agreed_since_ns));
    for (uint8_t i = 0; i < replica->config.peer_count; i++) {
        const struct peer *peer = &replica->peers[i];
        if (!gossip_is_reached(replica, peer, now_ns))
            continue;
        bool equal = peer->digest == status.digest;
        status.peers[i] = equal ? REPLICA_EQUAL : REPLICA_DIFFERS;
        status.reached++;
        status.equal += equal;
    }
    return status;
}

struct bytes *replica_send(struct replica_output *output, uint8_t peer)
{
    ARRAY_RESERVE(output->messages, output->message_capacity, output->message_count + 1);
    struct replica_message *message = &output->messages[output->message_count++];
    *message = (struct replica_message){.peer = peer};
    return &message->bytes;
}

void replica_output_clear(struct replica_output *output)
{
    for (size_t i = 0; i < output->message_count; i++)
        bytes_free(&output->messages[i].bytes);
    output->message_count = 0;
    bytes_consume(&output->changes, bytes_length(&output->changes));
    output->promised = false;
}

void replica_output_free(struct replica_output *output)
{
    replica_output_clear(output);
    bytes_free(&output->changes);
    free(output->messages);
    memset(output, 0, sizeof(*output));
}
