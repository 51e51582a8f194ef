/* The log files record history, including entries that were later truncated or that the snapshot
 * covers. Replay keeps only the entries that follow the snapshot in the end. Two things can be
 * wrong on the way.
 *
 *   - There can be a gap, because the older file has been emptied. A later truncation must close
 *     it. Otherwise data has been lost.
 *   - The log can conflict with a snapshot from the leader, if the node crashed between storing
 *     that snapshot and its checkpoint. The entries are then discarded, as the node would have done
 *     (thesis figure 5.3, step 7). */
#include "examples/common/store/replay.h"

#include <errno.h>
#include <inttypes.h>

#include "proxy/base/array.h"

static uint64_t last_of(const struct replay *replay)
{
    return replay->snapshot.index + replay->count;
}

static bool is_compacted(const struct replay *replay)
{
    return replay->snapshot.index || replay->checkpoint || replay->partial;
}

static void keep_until(struct replay *replay, uint64_t last)
{
    uint64_t base = replay->snapshot.index;
    if (last < replay->older_last)
        replay->older_last = last;
    replay->conflict = replay->conflict && last >= base;
    replay->gap = last > last_of(replay);
    if (!replay->gap)
        replay->count = last > base ? (size_t)(last - base) : 0;
}

int replay_entry(struct replay *replay, uint64_t index, const struct store_entry *entry)
{
    if (index == 0 || (index != last_of(replay) + 1 && !is_compacted(replay)))
        return -EBADMSG;
    keep_until(replay, index - 1);
    if (index == replay->snapshot.index)
        replay->conflict = entry->term != replay->snapshot.term;
    if (index <= replay->snapshot.index || replay->gap)
        return 0;
    if (replay->count && entry->term < replay->entries[replay->count - 1].term)
        return -EBADMSG;
    ARRAY_PUSH(replay->entries, replay->count, replay->capacity, *entry);
    return 0;
}

int replay_truncation(struct replay *replay, uint64_t first)
{
    if (first == 0 || (first > last_of(replay) && !is_compacted(replay)))
        return -EBADMSG;
    keep_until(replay, first - 1);
    return 0;
}

void replay_checkpoint(struct replay *replay, uint64_t snapshot_index, uint64_t last_index)
{
    keep_until(replay, last_index);
    replay->checkpoint = snapshot_index;
    replay->conflict = replay->conflict && snapshot_index != replay->snapshot.index;
}

int replay_check(const struct replay *replay, const char *directory, struct error *error)
{
    if (replay->checkpoint > replay->snapshot.index)
        return error_set(error, -EBADMSG,
                         "%s/snapshot is missing or outdated: the log needs the snapshot at index "
                         "%" PRIu64 ". " STORE_ADVICE,
                         directory, replay->checkpoint);
    if (replay->gap || (replay->partial && !replay->checkpoint) ||
        (replay->snapshot.index && !replay->has_hard_state))
        return error_set(error, -EBADMSG,
                         "%s: the beginning of the log is damaged or missing. " STORE_ADVICE,
                         directory);
    return 0;
}

int replay_deliver(struct replay *replay, const struct store_visitor *visitor)
{
    int code = 0;
    if (replay->conflict)
        keep_until(replay, replay->snapshot.index);
    if (replay->has_hard_state)
        code = visitor->hard_state(visitor->context, replay->term, replay->vote);
    for (size_t i = 0; i < replay->count && !code; i++)
        code =
            visitor->entry(visitor->context, replay->snapshot.index + 1 + i, &replay->entries[i]);
    return code;
}
