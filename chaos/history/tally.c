#include "chaos/history/tally.h"

#include <stdlib.h>

#include "proxy/base/random.h"
#include "proxy/base/text.h"

/* Returns the slot that has the value, or the empty one where it belongs. */
static size_t *find_slot(const struct tally *tally, int64_t value)
{
    size_t mask = tally->slot_count - 1;
    size_t at = (size_t)random_key_fold(0, (uint64_t)value) & mask;
    while (tally->slots[at] && tally->entries[tally->slots[at] - 1].value != value)
        at = (at + 1) & mask;
    return &tally->slots[at];
}

static void grow(struct tally *tally)
{
    tally->slot_count = tally->slot_count ? 4 * tally->slot_count : 32;
    tally->entries = memory_resize(tally->entries, tally->slot_count / 2, sizeof(*tally->entries));
    free(tally->slots);
    tally->slots = memory_allocate_zeroed(tally->slot_count, sizeof(*tally->slots));
    for (size_t i = 0; i < tally->count; i++)
        *find_slot(tally, tally->entries[i].value) = i + 1;
}

int64_t tally_add(struct tally *tally, int64_t value, int64_t change)
{
    if (2 * tally->count == tally->slot_count)
        grow(tally);
    size_t *slot = find_slot(tally, value);
    if (!*slot) {
        tally->entries[tally->count++] = (struct tally_entry){.value = value};
        *slot = tally->count;
    }
    return tally->entries[*slot - 1].count += change;
}

int64_t tally_get(const struct tally *tally, int64_t value)
{
    size_t slot = tally->count ? *find_slot(tally, value) : 0;
    return slot ? tally->entries[slot - 1].count : 0;
}

void tally_free(struct tally *tally)
{
    free(tally->entries);
    free(tally->slots);
    *tally = (struct tally){0};
}
