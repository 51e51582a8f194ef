/* Loads a node's state from its store, and stores the changes of each turn. */
#include "examples/raftkv/node/storage.h"

#include <assert.h>
#include <inttypes.h>

#include "proxy/base/monotonic.h"

static_assert(RAFT_PAYLOAD_MAX == (int)STORE_ENTRY_MAX, "the store holds every Raft entry");

#define LAZY_SYNC_NS (120 * NS_PER_S)

static bool has_bug(const struct node *node, enum raft_bug bug)
{
    return node->options->bugs & 1u << bug;
}

static int load_hard_state(void *node, uint64_t term, uint8_t vote)
{
    raft_load_hard_state(((struct node *)node)->raft, term, vote);
    return 0;
}

[[nodiscard]]
static int load_entry(void *node, uint64_t index, const struct store_entry *stored)
{
    struct raft_entry entry = {stored->term, RAFT_ENTRY_NOOP, NULL};
    if (stored->bytes) {
        entry.type = stored->is_membership ? RAFT_ENTRY_MEMBERSHIP : RAFT_ENTRY_COMMAND;
        entry.payload = raft_payload_create(stored->bytes, stored->length);
    }
    int code = raft_load_entry(((struct node *)node)->raft, index, &entry);
    raft_payload_release(entry.payload);
    return code;
}

int storage_open(struct storage *storage, struct node *node, const struct store_files *files,
                 struct error *error)
{
    const char *id = node->options->common.id;
    const struct store_visitor visitor = {
        .context = node,
        .hard_state = load_hard_state,
        .entry = load_entry,
        .snapshot = snapshot_load,
        .incarnation = node->options->join ? node->origin | 1 : 0,
        .accepts_torn_tail = has_bug(node, RAFT_BUG_TORN_TAIL),
    };
    struct store_report report;
    *storage = (struct storage){.node = node};
    node->snapshots.files = *files;
    int code = store_open_in(files, id, node->cluster, &visitor, &storage->store, &report, error);
    if (!code)
        code = snapshot_open(node, storage->store, error);
    if (code)
        return code;
    storage->incarnation = report.incarnation;
    raft_load_incarnation(node->raft, report.incarnation);
    if (node->snapshots.index)
        node_log(node, LOG_LEVEL_INFO, "%s: snapshot read: %zu keys at index %" PRIu64, id,
                 kv_count_client_keys(node->kv), node->snapshots.index);
    if (report.torn_at)
        node_log(node, LOG_LEVEL_WARN,
                 "%s: truncated a torn write at the end of the log: %" PRIu64
                 " bytes at offset %" PRIu64,
                 id, report.torn_bytes, report.torn_at);
    node_log(node, LOG_LEVEL_INFO, "%s: log read: %" PRIu64 " entries in %" PRIu64 " batches", id,
             raft_last_index(node->raft) - node->snapshots.index, report.batches);
    return 0;
}

int storage_persist(struct storage *storage, const struct raft *raft,
                    const struct raft_actions *actions, struct error *error)
{
    struct node *node = storage->node;
    struct store *store = storage->store;
    if (actions->hard_state)
        store_add_hard_state(store, actions->term, actions->vote);
    if (actions->install) { /* No other change of the log comes with this (snapshot_advance). */
        int code = snapshot_install(node, error);
        return code ? code
                    : store_checkpoint(store, node->snapshots.index, raft_last_index(raft), error);
    }
    if (actions->entries_first) {
        store_add_truncation(store, actions->entries_first);
        uint64_t last = raft_last_index(raft);
        for (uint64_t index = actions->entries_first; index <= last; index++) {
            const struct raft_entry *entry = raft_get_entry(raft, index);
            const struct raft_payload *payload = entry->payload;
            store_add_entry(store, index,
                            &(struct store_entry){entry->term, payload ? payload->bytes : NULL,
                                                  payload ? payload->length : 0,
                                                  entry->type == RAFT_ENTRY_MEMBERSHIP});
        }
    }
    if (has_bug(node, RAFT_BUG_ACK_BEFORE_FSYNC) && storage->synced_ns &&
        node->now_ns - storage->synced_ns < LAZY_SYNC_NS)
        return store_write(store, error);
    storage->synced_ns = node->now_ns;
    return store_sync(store, error);
}
