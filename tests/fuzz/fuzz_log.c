/* Replays any bytes as the body of a batch that follows a snapshot. The entries that come out must
 * continue the snapshot without a gap, and their terms must not go back. */
#include "examples/common/store/batch.h"
#include "tests/fuzz/fuzz.h"

static int take_hard_state(void *context, uint64_t term, uint8_t vote)
{
    (void)context;
    (void)term;
    (void)vote;
    return 0;
}

static int take_entry(void *context, uint64_t index, const struct store_entry *entry)
{
    struct store_position *last = context;
    require(index == last->index + 1 && entry->term >= last->term);
    if (entry->bytes)
        free(fuzz_copy_text(entry->bytes, entry->length));
    *last = (struct store_position){index, entry->term};
    return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
    if (size == 0)
        return 0;
    struct replay replay = {.snapshot = {bytes[0] % 4, 1}, .partial = bytes[0] & 4};
    struct store_position last = {replay.snapshot.index, 0};
    const struct store_visitor visitor = {
        .context = &last, .hard_state = take_hard_state, .entry = take_entry};
    if (batch_play(bytes + 1, size - 1, &replay) == 0 &&
        fuzz_is_read(replay_check(&replay, "data", &fuzz_error)))
        require(replay_deliver(&replay, &visitor) == 0);
    free(replay.entries);
    return 0;
}
