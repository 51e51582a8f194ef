#include "chaos/check/txn/key.h"

#include <string.h>

#include "proxy/base/random.h"

void key_allocate(struct work *work, struct key *key)
{
    size_t slot_count = 4;
    *key = (struct key){.work = work};
    for (size_t i = 0; i < work->history->key_count; i++) {
        size_t count = work->key_begin[i + 1] - work->key_begin[i];
        key->count_max = count > key->count_max ? count : key->count_max;
    }
    while (slot_count <= 2 * key->count_max)
        slot_count *= 2;
    key->slots = work_allocate(work, slot_count, sizeof(key->slots[0]));
    key->final = work_allocate(work, key->count_max, sizeof(key->final[0]));
}

static struct key_slot *slot_of(const struct key *key, int64_t value)
{
    size_t at = (size_t)random_mix((uint64_t)value) & key->mask;
    while (key->slots[at].write && key->slots[at].value != value)
        at = (at + 1) & key->mask;
    return &key->slots[at];
}

uint32_t key_find_write(const struct key *key, int64_t value)
{
    return slot_of(key, value)->write - 1;
}

/* Returns whether the value has more than one possible origin. */
static bool add_write(struct key *key, uint32_t write)
{
    const struct txn_history *history = key->work->history;
    int64_t value = key_operation(key, write)->value;
    struct key_slot *slot = slot_of(key, value);
    bool failed = key_outcome(key, write) == HISTORY_FAIL;
    bool taken = slot->write && key_outcome(key, slot->write - 1) != HISTORY_FAIL;
    key->work->retried |= slot->write && (failed || !taken);
    if (failed && slot->write)
        return false;
    bool initial = !history->lists && value == work_initial_value(history);
    *slot = (struct key_slot){value, write + 1, !failed && (taken || initial)};
    return slot->repeated;
}

static bool reads_repeated_value(const struct key *key)
{
    struct work *work = key->work;
    const struct txn_history *history = work->history;
    for (uint32_t i = 0; i < key->count; i++) {
        const struct txn_operation *read = key_operation(key, i);
        uint32_t count = key_is_write(key, i) ? 0 : history->lists ? read->length : 1;
        for (uint32_t j = 0; j < count; j++) {
            const struct key_slot *slot = slot_of(
                key, history->lists ? history->elements[read->first + j] : work_value(read));
            if (!slot->repeated)
                continue;
            work->ambiguous = true;
            work->ambiguous_operation = key->places[slot->write - 1].operation;
            return true;
        }
    }
    return false;
}

bool key_load(struct key *key, uint32_t number)
{
    const struct work *work = key->work;
    uint32_t writes = 0, next_txn = NONE;
    bool repeated = false;
    key->places = work->places + work->key_begin[number];
    key->count = work->key_begin[number + 1] - work->key_begin[number];
    for (uint32_t i = 0; i < key->count; i++)
        writes += key_is_write(key, i);
    for (key->mask = 3; key->mask < 2 * (size_t)writes;)
        key->mask = key->mask * 2 + 1;
    memset(key->slots, 0, (key->mask + 1) * sizeof(key->slots[0]));
    for (uint32_t i = key->count; i-- > 0;) {
        if (!key_is_write(key, i))
            continue;
        repeated |= add_write(key, i);
        key->final[i] = key->places[i].txn != next_txn;
        next_txn = key->places[i].txn;
    }
    return !repeated || !reads_repeated_value(key);
}

uint32_t key_txn_end(const struct key *key, uint32_t begin)
{
    uint32_t end = begin + 1;
    while (end < key->count && key->places[end].txn == key->places[begin].txn)
        end++;
    return end;
}

struct txn_evidence key_evidence(const struct key *key, uint32_t place, uint32_t other,
                                 int64_t value)
{
    return (struct txn_evidence){.txn = key->places[place].txn,
                                 .other = other == NONE ? NONE : key->places[other].txn,
                                 .operation = key->places[place].operation,
                                 .value = value};
}

void key_report(const struct key *key, enum txn_anomaly anomaly, uint32_t place, uint32_t other,
                int64_t value)
{
    struct txn_evidence evidence = key_evidence(key, place, other, value);
    work_find(key->work, anomaly, &evidence);
}
