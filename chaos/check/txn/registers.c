/* Finds what the reads of registers show directly.
 *
 * A read returns one version and says nothing about the earlier ones. Values are unique, so the
 * writer of that version is known, but the order of the versions has to be inferred (search.c and
 * visibility.c). These edges need no inference:
 *
 *   wr  from the writer of a value to each of its readers
 *   rw  from each reader of the initial state to every writer of the register
 *   rw  from each reader of a value to a transaction that read the same value and then wrote */
#include <string.h>

#include "chaos/check/txn/key.h"

struct registers {
    struct key key;
    /* By write, and at [key.count] for the initial state: the last write of a transaction that read
     * this version first, or NONE. */
    uint32_t *replaced_by;
    uint32_t *version; /* by read: the write that it returned, key.count, or NONE */
    struct place *initial_readers;
    uint32_t initial_reader_count;
};

/* Checks where the value of a read came from, and returns its version. */
static uint32_t take_read(struct registers *registers, uint32_t place)
{
    const struct key *key = &registers->key;
    struct work *work = key->work;
    struct place reader = key->places[place];
    int64_t value = work_value(key_operation(key, place));
    uint32_t write = key_find_write(key, value);
    if (value == work_initial_value(work->history)) {
        registers->initial_readers[registers->initial_reader_count++] = reader;
        work_add_source(work, reader, NONE);
        return key->count;
    }
    if (write == NONE) {
        key_report(key, TXN_UNWRITTEN, place, NONE, value);
    } else if (key->places[write].txn == reader.txn) {
        if (write > place)
            key_report(key, TXN_FUTURE_READ, place, NONE, value);
    } else if (key_outcome(key, write) == HISTORY_FAIL) {
        key_report(key, TXN_G1A, place, write, value);
    } else {
        work->tested = true;
        work_link(work, TXN_WR, key->places[write], reader);
        if (key->final[write])
            work_add_source(work, reader, work->by_operation[key->places[write].operation]);
        else
            key_report(key, TXN_G1B, place, write, value);
        return write;
    }
    return NONE;
}

/* Checks one transaction's operations on the key. A read must return the transaction's own last
 * write if there is one, and otherwise the same value as its previous read. */
static void take_txn(struct registers *registers, uint32_t begin, uint32_t end)
{
    const struct key *key = &registers->key;
    uint32_t own_write = NONE, last_read = NONE;
    struct txn_evidence internal = {.txn = NONE};
    for (uint32_t i = begin; i < end; i++) {
        registers->version[i] = NONE;
        if (key_is_write(key, i)) {
            own_write = i;
            continue;
        }
        int64_t value = work_value(key_operation(key, i));
        uint32_t expected = own_write != NONE ? own_write : last_read;
        if (expected != NONE && work_value(key_operation(key, expected)) == value)
            continue;
        if (expected != NONE && !internal.severe) {
            internal = key_evidence(key, i, NONE, value);
            internal.severe = own_write != NONE;
        }
        registers->version[i] = take_read(registers, i);
        last_read = i;
    }
    if (internal.txn != NONE)
        work_find(key->work, TXN_INTERNAL, &internal);
    uint32_t version = registers->version[begin];
    if (own_write == NONE || version == NONE)
        return;
    if (registers->replaced_by[version] != NONE)
        key_report(key, TXN_LOST_UPDATE, begin, registers->replaced_by[version],
                   work_value(key_operation(key, begin)));
    registers->replaced_by[version] = own_write;
}

static void read_key(struct registers *registers)
{
    const struct key *key = &registers->key;
    struct work *work = key->work;
    uint32_t first_writer = work->writer_count;
    memset(registers->replaced_by, 0xff, (key->count + 1) * sizeof(registers->replaced_by[0]));
    registers->initial_reader_count = 0;
    for (uint32_t i = 0; i < key->count; i++)
        if (key_is_write(key, i) && key->final[i] && key_is_committed(key, i))
            work_add_writer(work, key->places[i]);
    for (uint32_t i = 0, end; i < key->count; i = end) {
        end = key_txn_end(key, i);
        take_txn(registers, i, end);
    }
    work_link_all(work, registers->initial_readers, registers->initial_reader_count,
                  work->writers + first_writer, work->writer_count - first_writer);
    for (uint32_t i = 0; i < key->count; i++) {
        uint32_t version = registers->version[i];
        if (version < key->count && registers->replaced_by[version] != NONE)
            work_link(work, TXN_RW, key->places[i], key->places[registers->replaced_by[version]]);
    }
}

void work_read_registers(struct work *work)
{
    struct registers registers = {0};
    size_t mark = work->block_count;
    key_allocate(work, &registers.key);
    size_t count = registers.key.count_max;
    registers.replaced_by = work_allocate(work, count + 1, sizeof(registers.replaced_by[0]));
    registers.version = work_allocate(work, count, sizeof(registers.version[0]));
    registers.initial_readers = work_allocate(work, count, sizeof(registers.initial_readers[0]));
    for (uint32_t i = 0; i < work->history->key_count && !work_ends(work); i++)
        if (key_load(&registers.key, i))
            read_key(&registers);
    work_release(work, mark);
}
