/* Rebuilds a log from the items of its batches. This header is internal to the store. */
#ifndef COMMON_STORE_REPLAY_H
#define COMMON_STORE_REPLAY_H

#include "examples/common/store/store.h"

struct replay {
    struct store_position snapshot;
    struct store_entry *entries; /* They follow the snapshot. Their bytes are borrowed. */
    size_t count, capacity;
    bool has_hard_state;
    uint64_t term;
    uint8_t vote;
    uint64_t checkpoint; /* The latest checkpoint names the snapshot with this index. */
    uint64_t older_last; /* See `older_last` in store.c. */
    bool partial;        /* The first batches of the log have been deleted. */
    bool conflict;       /* The entry at the snapshot's index has another term than the snapshot. */
    bool gap;            /* The log continues after `entries`, but some entries are missing. */
};

/* The first two return 0, or -EBADMSG if the item is impossible at this point. */
[[nodiscard]]
int replay_entry(struct replay *replay, uint64_t index, const struct store_entry *entry);
[[nodiscard]]
int replay_truncation(struct replay *replay, uint64_t first);
void replay_checkpoint(struct replay *replay, uint64_t snapshot_index, uint64_t last_index);
/* Checks that the snapshot and the log together hold everything that was stored. */
[[nodiscard]]
int replay_check(const struct replay *replay, const char *directory, struct error *error);
/* Passes the hard state and the entries to the visitor. */
int replay_deliver(struct replay *replay, const struct store_visitor *visitor);

#endif
