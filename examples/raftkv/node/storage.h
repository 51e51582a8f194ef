/* Connects a node to its store. The server and the simulator differ only in the store's files. */
#ifndef RAFTKV_NODE_STORAGE_H
#define RAFTKV_NODE_STORAGE_H

#include "examples/common/store/store.h"
#include "examples/raftkv/node/node.h"

struct storage {
    struct node *node;
    struct store *store;  /* Close it with store_close. */
    uint64_t incarnation; /* It is 0 for a founder. */
    uint64_t synced_ns;
};

/* Opens the store and loads it into a node that has just been opened. */
[[nodiscard]]
int storage_open(struct storage *storage, struct node *node, const struct store_files *files,
                 struct error *error);
/* Does the work of node_outlet.persist. */
[[nodiscard]]
int storage_persist(struct storage *storage, const struct raft *raft,
                    const struct raft_actions *actions, struct error *error);

#endif
