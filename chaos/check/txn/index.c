/* Prepares a history for the checker: it finds the transactions that committed, their order in
 * sessions and in real time, and the operations of each key.
 *
 * A transaction with an unknown outcome committed if a committed transaction read one of its
 * writes. Its own reads then count as far as they are known, and may show that further transactions
 * committed. The remaining ones are treated as aborted. That is sound, because an execution stays
 * valid under every model when a transaction that nobody observed is removed from it. */
#include "chaos/check/txn/work.h"
#include "proxy/base/random.h"
#include "proxy/base/sorted.h"

bool work_knows_read(const struct txn *txn, const struct txn_operation *read)
{
    return txn->outcome == HISTORY_OK || txn->reads_known || read->length > 0;
}

int64_t work_value(const struct txn_operation *operation)
{
    return operation->length ? operation->value : HISTORY_NIL;
}

int64_t work_initial_value(const struct txn_history *history)
{
    return history->has_initial ? history->initial : HISTORY_NIL;
}

/* A value that a transaction with an unknown outcome wrote. */
struct open_write {
    int64_t value;
    uint32_t key;
    uint32_t txn; /* NONE if the value has another possible origin */
    bool used;
};

struct open_writes {
    struct open_write *slots;
    size_t mask;
};

static size_t mask_for(size_t count)
{
    size_t mask = 3;
    while (mask < 2 * count)
        mask = 2 * mask + 1;
    return mask;
}

static struct open_write *find_open(const struct open_writes *open, uint32_t key, int64_t value)
{
    size_t at = (size_t)random_mix(random_mix(key) + (uint64_t)value) & open->mask;
    while (open->slots[at].used && (open->slots[at].key != key || open->slots[at].value != value))
        at = (at + 1) & open->mask;
    return &open->slots[at];
}

/* Records the writes of the transactions with this outcome. Those with an unknown outcome fill the
 * table. A value that a second transaction also wrote is marked as having no unique writer. */
static void note_writes(const struct txn_history *history, enum history_outcome outcome,
                        const struct open_writes *open)
{
    for (uint32_t i = 0; i < history->count; i++) {
        const struct txn *txn = &history->txns[i];
        for (uint32_t j = 0; txn->outcome == outcome && j < txn->count; j++) {
            const struct txn_operation *write = &history->operations[txn->operation + j];
            if (write->length != TXN_WRITES ||
                (!history->lists && write->value == work_initial_value(history)))
                continue;
            struct open_write *slot = find_open(open, write->key, write->value);
            if (slot->used && slot->txn != i)
                slot->txn = NONE;
            else if (outcome == HISTORY_UNKNOWN)
                *slot = (struct open_write){write->value, write->key, i, true};
        }
    }
}

/* Queues the transactions that a read shows to have committed, and returns the queue's length. */
static uint32_t observe(struct work *work, const struct open_writes *open,
                        const struct txn_operation *read, uint32_t *queue, uint32_t count)
{
    const struct txn_history *history = work->history;
    for (uint32_t i = 0; i < (history->lists ? read->length : 1); i++) {
        int64_t value = history->lists ? history->elements[read->first + i] : work_value(read);
        const struct open_write *slot = find_open(open, read->key, value);
        if (slot->used && slot->txn != NONE && !work->committed[slot->txn]) {
            work->committed[slot->txn] = true;
            queue[count++] = slot->txn;
        }
    }
    return count;
}

static void find_committed(struct work *work)
{
    const struct txn_history *history = work->history;
    size_t mark = work->block_count, open_count = 0;
    for (size_t i = 0; i < history->count; i++) {
        work->committed[i] = history->txns[i].outcome == HISTORY_OK;
        open_count += history->txns[i].outcome == HISTORY_UNKNOWN ? history->txns[i].count : 0;
    }
    if (open_count == 0)
        return;
    struct open_writes open = {.mask = mask_for(open_count)};
    open.slots = work_allocate(work, open.mask + 1, sizeof(open.slots[0]));
    uint32_t *queue = work_allocate(work, history->count, sizeof(queue[0])), count = 0;
    if (work->out_of_memory)
        return;
    note_writes(history, HISTORY_UNKNOWN, &open);
    note_writes(history, HISTORY_OK, &open);
    for (uint32_t i = 0; i < history->count; i++)
        if (work->committed[i])
            queue[count++] = i;
    for (uint32_t i = 0; i < count && !work_ends(work); i++) {
        const struct txn *txn = &history->txns[queue[i]];
        for (uint32_t j = 0; j < txn->count; j++) {
            const struct txn_operation *read = &history->operations[txn->operation + j];
            if (read->length != TXN_WRITES && work_knows_read(txn, read))
                count = observe(work, &open, read, queue, count);
        }
    }
    work_release(work, mark);
}

/* A transaction with an unknown outcome may commit after later ones of its process, so it is never
 * the predecessor of another. */
static void find_previous(struct work *work)
{
    const struct txn_history *history = work->history;
    size_t mark = work->block_count, mask = mask_for(history->count);
    uint32_t *last = work_allocate_none(work, mask + 1); /* a hash table by process */
    for (uint32_t i = 0; last && i < history->count; i++) {
        const struct txn *txn = &history->txns[i];
        size_t at = (size_t)random_mix(txn->process) & mask;
        while (last[at] != NONE && history->txns[last[at]].process != txn->process)
            at = (at + 1) & mask;
        work->previous[i] = last[at];
        if (txn->outcome == HISTORY_OK)
            last[at] = i;
    }
    work_release(work, mark);
}

/* Transactions are sorted by invocation and few overlap, so this is an exponential search. */
static uint32_t find_successor(const struct txn_history *history, uint32_t txn)
{
    uint64_t end = history->txns[txn].end;
    uint32_t count = (uint32_t)history->count, low = txn, step = 4;
    if (history->txns[txn].outcome != HISTORY_OK)
        return count;
    while (step < count - low && history->txns[low + step].invoke <= end) {
        low += step;
        step *= 2;
    }
    uint32_t high = step < count - low ? low + step : count;
    return SORTED_SEARCH(at, low + 1, high, history->txns[at].invoke <= end);
}

/* A counting sort in two passes. key_begin[key + 2] counts in the first, and in the second
 * key_begin[key + 1] is where the next operation of the key goes. */
static void sort_places(struct work *work)
{
    const struct txn_history *history = work->history;
    uint32_t *next = work->key_begin + 1;
    for (int pass = 0; pass < 2; pass++) {
        for (uint32_t i = 0; i < history->count; i++) {
            const struct txn *txn = &history->txns[i];
            for (uint32_t j = txn->operation; j < txn->operation + txn->count; j++) {
                const struct txn_operation *operation = &history->operations[j];
                if (operation->length != TXN_WRITES &&
                    !(work->committed[i] && work_knows_read(txn, operation)))
                    continue;
                if (pass == 0)
                    next[operation->key + 1]++;
                else
                    work->places[next[operation->key]++] = (struct place){j, i};
            }
        }
        for (size_t i = 0; pass == 0 && i < history->key_count; i++)
            next[i + 1] += next[i];
    }
}

void work_index(struct work *work)
{
    const struct txn_history *history = work->history;
    size_t writes = 0;
    for (size_t i = 0; i < history->operation_count; i++)
        writes += history->operations[i].length == TXN_WRITES;
    work->node_count = (uint32_t)history->count;
    work->edges = work_allocate(work, 0, sizeof(work->edges[0]));
    work->committed = work_allocate(work, history->count, sizeof(work->committed[0]));
    work->previous = work_allocate(work, history->count, sizeof(work->previous[0]));
    work->successors = work_allocate(work, history->count, sizeof(work->successors[0]));
    work->places = work_allocate(work, history->operation_count, sizeof(work->places[0]));
    work->key_begin = work_allocate(work, history->key_count + 2, sizeof(work->key_begin[0]));
    work->writers = work_allocate(work, writes, sizeof(work->writers[0]));
    work->sources =
        work_allocate(work, history->operation_count - writes, sizeof(work->sources[0]));
    work->by_operation = work_allocate_none(work, history->operation_count);
    if (work->out_of_memory)
        return;
    find_committed(work);
    find_previous(work);
    sort_places(work);
    for (uint32_t i = 0; i < history->count; i++) {
        work->successors[i] = find_successor(history, i);
        work->timed |= work->successors[i] < history->count;
    }
}
