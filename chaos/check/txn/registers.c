/* Theory of operation. A read of a register shows one version, and nothing of those before. So
 * whose it is, is known, as values are unique; in which order they were written is not, and has to
 * be concluded (solve.c). Here is what needs no conclusions:
 *
 *   wr  from who wrote a value to who read it
 *   rw  from who read nil to each writer of the register; and from who read a value to whoever
 *       read the same one and then wrote: his comes behind it
 *
 * Whatever a transaction of unknown outcome wrote and somebody read shows that it took effect. */
#include "chaos/check/txn/registers.h"

#include <stdlib.h>
#include <string.h>

#include "proxy/base/random.h"

struct slot {
    int64_t value;
    uint32_t write; /* index into places + 1; 0: free */
};

struct reading {
    struct registers *registers;
    struct work *work;
    size_t place_max, slot_max;
    struct slot *slots;
    size_t mask;
    bool *final;
    bool *effective;    /* by transaction: it took effect, as far as anybody knows */
    uint32_t *claimed;  /* by write, and [place_max] for nil: who read it and wrote, + 1 */
    struct place *nils; /* readers of nil */
    uint32_t nil_count;
    const struct place *places;
    uint32_t count;
    uint32_t source_count, writer_count;
};

static const struct txn_operation *operation_of(const struct reading *reading, uint32_t place)
{
    return &reading->work->history->operations[reading->places[place].operation];
}

static enum history_outcome outcome_of(const struct reading *reading, uint32_t place)
{
    return reading->work->history->txns[reading->places[place].txn].outcome;
}

static struct slot *slot_of(const struct reading *reading, int64_t value)
{
    size_t at = (size_t)random_mix((uint64_t)value) & reading->mask;
    while (reading->slots[at].write && reading->slots[at].value != value)
        at = (at + 1) & reading->mask;
    return &reading->slots[at];
}

static void find(struct reading *reading, enum txn_anomaly anomaly, uint32_t place, uint32_t other,
                 int64_t value)
{
    work_find(reading->work, anomaly,
              &(struct txn_evidence){.txn = reading->places[place].txn,
                                     .other = other == NONE ? NONE : reading->places[other].txn,
                                     .operation = reading->places[place].operation,
                                     .value = value});
}

static void take_key(struct reading *reading, uint32_t key)
{
    const struct work *work = reading->work;
    reading->places = work->places + work->key_begin[key];
    reading->count = work->key_begin[key + 1] - work->key_begin[key];
}

/* False: a value was written twice. */
static bool index_writes(struct reading *reading)
{
    uint32_t writes = 0, next_txn = NONE;
    for (uint32_t i = 0; i < reading->count; i++)
        writes += operation_of(reading, i)->length == TXN_WRITES;
    for (reading->mask = 3; reading->mask < 2 * (size_t)writes;)
        reading->mask = reading->mask * 2 + 1;
    memset(reading->slots, 0, (reading->mask + 1) * sizeof(reading->slots[0]));
    for (uint32_t i = reading->count; i-- > 0;) {
        const struct txn_operation *operation = operation_of(reading, i);
        if (operation->length != TXN_WRITES)
            continue;
        struct slot *slot = slot_of(reading, operation->value);
        if (slot->write) {
            reading->work->ambiguous = true;
            reading->work->ambiguous_operation = reading->places[i].operation;
            return false;
        }
        *slot = (struct slot){operation->value, i + 1};
        reading->final[i] = reading->places[i].txn != next_txn;
        next_txn = reading->places[i].txn;
    }
    return true;
}

/* Unknown outcomes of which something was read. */
static void find_effective(struct reading *reading)
{
    for (uint32_t i = 0; i < reading->count; i++) {
        const struct txn_operation *operation = operation_of(reading, i);
        if (operation->length != 1 || outcome_of(reading, i) != HISTORY_OK)
            continue;
        uint32_t write = slot_of(reading, operation->value)->write - 1;
        if (write != NONE)
            reading->effective[reading->places[write].txn] = true;
    }
}

static bool reads_initial(struct reading *reading, uint32_t place)
{
    const struct txn_history *history = reading->work->history;
    const struct txn_operation *read = operation_of(reading, place);
    if (!history->has_initial || read->length == 0)
        return !history->has_initial && read->length == 0;
    if (read->value == history->initial && slot_of(reading, read->value)->write) {
        reading->work->ambiguous = true;
        reading->work->ambiguous_operation = reading->places[place].operation;
    }
    return read->value == history->initial;
}

/* What a read from outside found. */
static void take_read(struct reading *reading, uint32_t place)
{
    const struct txn_operation *read = operation_of(reading, place);
    struct work *work = reading->work;
    struct source source = {reading->places[place], {NONE, NONE}};
    if (reads_initial(reading, place)) {
        if (read->length && slot_of(reading, read->value)->write)
            return;
        reading->nils[reading->nil_count++] = reading->places[place];
    } else {
        uint32_t write = read->length ? slot_of(reading, read->value)->write - 1 : NONE;
        if (write == NONE) {
            find(reading, TXN_UNWRITTEN, place, NONE, read->value);
            return;
        }
        source.writer = reading->places[write];
        if (source.writer.txn == source.reader.txn) {
            find(reading, TXN_FUTURE_READ, place, NONE, read->value);
            return;
        }
        if (outcome_of(reading, write) == HISTORY_FAIL) {
            find(reading, TXN_G1A, place, write, read->value);
            return;
        }
        if (!reading->final[write])
            find(reading, TXN_G1B, place, write, read->value);
        work->tested = true;
        work_link(work, TXN_WR, source.writer, source.reader);
    }
    reading->registers->sources[reading->source_count++] = source;
}

/* A transaction's operations on the key: from `begin` to `end`. What it read last, or wrote since,
 * it must read again. */
static void take_txn(struct reading *reading, uint32_t begin, uint32_t end)
{
    const struct txn_operation *last = NULL;
    bool internal = false, wrote = false;
    for (uint32_t i = begin; i < end; i++) {
        const struct txn_operation *operation = operation_of(reading, i);
        if (operation->length == TXN_WRITES) {
            last = operation;
            wrote = true;
            continue;
        }
        bool same = last && (last->length == 0) == (operation->length == 0) &&
                    (operation->length == 0 || last->value == operation->value);
        if (last && !same && !internal) {
            find(reading, TXN_INTERNAL, i, NONE, operation->length ? operation->value : 0);
            internal = true;
        }
        if (!same)
            take_read(reading, i);
        last = operation;
    }
    const struct txn_operation *first = operation_of(reading, begin);
    if (!wrote || first->length == TXN_WRITES)
        return;
    size_t version = first->length ? slot_of(reading, first->value)->write - 1 : reading->place_max;
    if (version == NONE)
        return;
    if (reading->claimed[version])
        find(reading, TXN_LOST_UPDATE, begin, reading->claimed[version] - 1,
             first->length ? first->value : 0);
    reading->claimed[version] = begin + 1;
}

static void take_writers(struct reading *reading)
{
    for (uint32_t i = 0; i < reading->count; i++)
        if (operation_of(reading, i)->length == TXN_WRITES && reading->final[i] &&
            reading->effective[reading->places[i].txn])
            reading->registers->writers[reading->writer_count++] = reading->places[i];
}

/* Whoever wrote upon the version that others read comes behind them. */
static void link_replaced(struct reading *reading, const struct source *sources, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (sources[i].writer.txn == NONE)
            continue;
        uint32_t write =
            slot_of(reading, reading->work->history->operations[sources[i].writer.operation].value)
                ->write -
            1;
        uint32_t claim = reading->claimed[write];
        if (!claim)
            continue;
        uint32_t txn = reading->places[claim - 1].txn, at = claim - 1;
        while (at + 1 < reading->count && reading->places[at + 1].txn == txn)
            at++;
        while (operation_of(reading, at)->length != TXN_WRITES)
            at--;
        work_link(reading->work, TXN_RW, sources[i].reader, reading->places[at]);
    }
}

static void read_key(struct reading *reading, uint32_t key)
{
    struct registers *registers = reading->registers;
    uint32_t first_source = reading->source_count, first_writer = reading->writer_count;
    registers->source_begin[key] = first_source;
    registers->writer_begin[key] = first_writer;
    take_key(reading, key);
    if (!index_writes(reading))
        return;
    memset(reading->claimed, 0, reading->count * sizeof(reading->claimed[0]));
    reading->claimed[reading->place_max] = 0;
    reading->nil_count = 0;
    for (uint32_t i = 0, end; i < reading->count; i = end) {
        for (end = i + 1;
             end < reading->count && reading->places[end].txn == reading->places[i].txn;)
            end++;
        if (outcome_of(reading, i) == HISTORY_OK)
            take_txn(reading, i, end);
    }
    take_writers(reading);
    work_link_all(reading->work, reading->nils, reading->nil_count,
                  registers->writers + first_writer, reading->writer_count - first_writer);
    link_replaced(reading, registers->sources + first_source, reading->source_count - first_source);
}

static void read_keys(struct reading *reading)
{
    struct work *work = reading->work;
    uint32_t key_count = (uint32_t)work->history->key_count;
    for (size_t i = 0; i < work->history->count; i++)
        reading->effective[i] = work->history->txns[i].outcome == HISTORY_OK;
    for (uint32_t i = 0; i < key_count && !work_ends(work); i++) {
        take_key(reading, i);
        if (index_writes(reading))
            find_effective(reading);
    }
    for (size_t i = 0; i < work->history->count; i++)
        reading->effective[i] &= work->history->txns[i].outcome != HISTORY_FAIL;
    for (uint32_t i = 0; i < key_count && !work_ends(work); i++)
        read_key(reading, i);
    struct registers *registers = reading->registers;
    registers->group_count = key_count;
    registers->source_begin[key_count] = reading->source_count;
    registers->writer_begin[key_count] = reading->writer_count;
    for (uint32_t i = 0; i < reading->source_count; i++)
        registers->by_operation[registers->sources[i].reader.operation] = i + 1;
    for (uint32_t i = 0; i < reading->writer_count; i++)
        registers->by_operation[registers->writers[i].operation] = i + 1;
}

bool registers_read(struct work *work, struct registers *registers)
{
    const struct txn_history *history = work->history;
    struct reading reading = {.registers = registers, .work = work};
    *registers = (struct registers){.work = work};
    for (size_t i = 0; i < history->key_count; i++) {
        size_t count = work->key_begin[i + 1] - work->key_begin[i];
        reading.place_max = count > reading.place_max ? count : reading.place_max;
    }
    for (reading.slot_max = 4; reading.slot_max < 2 * reading.place_max + 1; reading.slot_max *= 2)
        continue;
    registers->sources =
        work_allocate(work, history->operation_count, sizeof(registers->sources[0]));
    registers->writers =
        work_allocate(work, history->operation_count, sizeof(registers->writers[0]));
    registers->by_operation = work_allocate(work, history->operation_count, sizeof(uint32_t));
    registers->source_begin = work_allocate(work, history->key_count + 1, sizeof(uint32_t));
    registers->writer_begin = work_allocate(work, history->key_count + 1, sizeof(uint32_t));
    reading.slots = work_allocate(work, reading.slot_max, sizeof(reading.slots[0]));
    reading.final = work_allocate(work, reading.place_max, sizeof(reading.final[0]));
    reading.nils = work_allocate(work, reading.place_max, sizeof(reading.nils[0]));
    reading.claimed = work_allocate(work, reading.place_max + 1, sizeof(reading.claimed[0]));
    reading.effective = work_allocate(work, history->count, sizeof(reading.effective[0]));
    if (!work->out_of_memory)
        read_keys(&reading);
    free(reading.slots);
    free(reading.final);
    free(reading.nils);
    free(reading.claimed);
    free(reading.effective);
    return !work_ends(work);
}

void registers_free(struct registers *registers)
{
    free(registers->sources);
    free(registers->source_begin);
    free(registers->writers);
    free(registers->writer_begin);
    free(registers->by_operation);
}
