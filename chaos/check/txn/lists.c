/* Finds what the reads of lists show.
 *
 * A read of [1 2 3] shows that 1, 2 and 3 were appended in this order. The longest list that was
 * read from a key therefore gives its version order, and every other read must be a prefix of it.
 *
 *   ww  from the transaction that appended an element to the one that appended the next
 *   wr  from the transaction that appended the last element of a list to its reader
 *   rw  from the reader of a list to the transaction that appended the next element
 *
 * A reader's own appends at the end of a list are ignored for wr and rw. An element that no read
 * contains comes after all elements that were read. Elements of failed transactions and elements
 * that nobody appended are anomalies, and are left out of the order. If two reads contradict each
 * other, only the prefix on which all reads agree counts as ordered, so that no cycle rests on a
 * disputed order. */
#include <string.h>

#include "chaos/check/txn/key.h"

struct lists {
    struct key key;
    /* By write: */
    uint32_t *position; /* its position in the longest list, or NONE */
    uint32_t *stamp;    /* the last disputed read that contained it */
    /* By position: */
    uint32_t *order;   /* the write of that element, or NONE */
    uint32_t *next;    /* the first position from here on whose write did not fail, or NONE */
    uint32_t *claimed; /* an append that followed a read of this length, or NONE */

    const int64_t *longest;
    uint32_t longest_length, longest_read;
    uint32_t agreed;                                  /* the length of the undisputed prefix */
    uint32_t first_failed, first_unwritten, repeated; /* positions in the longest list, or NONE */
    struct place *readers;                            /* reads of the whole undisputed prefix */
    struct place *unread;                             /* appends that come after that prefix */
    uint32_t reader_count, unread_count;
};

static const int64_t nothing; /* the elements of an empty list */

static const int64_t *elements_of(const struct key *key, uint32_t read)
{
    const struct txn_operation *operation = key_operation(key, read);
    return operation->length ? key->work->history->elements + operation->first : &nothing;
}

static uint32_t length_of(const struct key *key, uint32_t read)
{
    return key_operation(key, read)->length;
}

static bool is_valid_write(const struct key *key, uint32_t write)
{
    return write != NONE && key_outcome(key, write) != HISTORY_FAIL;
}

static uint32_t common_length(const int64_t *a, const int64_t *b, uint32_t length)
{
    uint32_t common = 0;
    if (length == 0 || memcmp(a, b, length * sizeof(a[0])) == 0)
        return length;
    while (a[common] == b[common])
        common++;
    return common;
}

static void find_longest(struct lists *lists)
{
    const struct key *key = &lists->key;
    lists->longest_length = 0;
    lists->longest_read = NONE;
    lists->longest = &nothing;
    for (uint32_t i = 0; i < key->count; i++) {
        lists->position[i] = lists->stamp[i] = NONE;
        if (!key_is_write(key, i) && length_of(key, i) > lists->longest_length) {
            lists->longest_length = length_of(key, i);
            lists->longest_read = i;
            lists->longest = elements_of(key, i);
        }
    }
}

static void find_agreed(struct lists *lists)
{
    const struct key *key = &lists->key;
    lists->agreed = lists->longest_length;
    for (uint32_t i = 0; i < key->count; i++) {
        if (key_is_write(key, i))
            continue;
        const int64_t *elements = elements_of(key, i);
        uint32_t common = common_length(elements, lists->longest, length_of(key, i));
        if (common == length_of(key, i))
            continue;
        /* A dirty read of an element that was later rolled back would explain the difference. */
        struct txn_evidence evidence = key_evidence(key, i, lists->longest_read, elements[common]);
        evidence.severe = is_valid_write(key, key_find_write(key, elements[common])) &&
                          is_valid_write(key, key_find_write(key, lists->longest[common]));
        work_find(key->work, TXN_INCOMPATIBLE_ORDER, &evidence);
        lists->agreed = common < lists->agreed ? common : lists->agreed;
    }
}

/* Finds the write of each element of the longest list. */
static void find_order(struct lists *lists)
{
    const struct key *key = &lists->key;
    lists->first_failed = lists->first_unwritten = lists->repeated = NONE;
    for (uint32_t i = 0; i < lists->longest_length; i++) {
        uint32_t write = key_find_write(key, lists->longest[i]);
        bool again = write != NONE && lists->position[write] != NONE;
        if (again && lists->repeated == NONE)
            lists->repeated = i;
        if (write == NONE && lists->first_unwritten == NONE)
            lists->first_unwritten = i;
        if (write != NONE && !is_valid_write(key, write) && lists->first_failed == NONE)
            lists->first_failed = i;
        lists->order[i] = again ? NONE : write;
        if (write != NONE && !again)
            lists->position[write] = i;
    }
    if (lists->repeated < lists->agreed)
        lists->agreed = lists->repeated;
    lists->next[lists->agreed] = NONE;
    for (uint32_t i = lists->agreed; i-- > 0;)
        lists->next[i] = is_valid_write(key, lists->order[i]) ? i : lists->next[i + 1];
}

/* An element must come after every element that its transaction appended earlier. */
static void check_program_order(const struct lists *lists)
{
    const struct key *key = &lists->key;
    uint32_t earlier = NONE;
    for (uint32_t i = 0; i < key->count; i++) {
        if (!key_is_write(key, i) || !key_is_committed(key, i))
            continue;
        if (earlier != NONE && lists->position[i] < lists->position[earlier])
            key_report(key, TXN_REORDERED_APPENDS, lists->longest_read, i,
                       key_operation(key, i)->value);
        earlier = key->final[i] ? NONE : i;
    }
}

/* Adds the ww edges and the writers, first those in the agreed order and then the others. */
static void link_writes(struct lists *lists)
{
    const struct key *key = &lists->key;
    struct work *work = key->work;
    uint32_t last = NONE, failed = NONE;
    for (uint32_t i = 0; i < lists->agreed; i++) {
        uint32_t write = lists->order[i];
        if (!is_valid_write(key, write)) {
            failed = write == NONE ? failed : write;
            continue;
        }
        if (failed != NONE && key_outcome(key, write) == HISTORY_OK) {
            key_report(key, TXN_DIRTY_UPDATE, write, failed, key_operation(key, failed)->value);
            failed = NONE;
        }
        if (last != NONE)
            work_link(work, TXN_WW, key->places[last], key->places[write]);
        if (key->final[write])
            work_add_writer(work, key->places[write]);
        last = write;
    }
    lists->unread_count = 0;
    for (uint32_t i = 0; i < key->count; i++) {
        if (!key_is_write(key, i) || !key_is_committed(key, i) ||
            lists->position[i] < lists->agreed)
            continue;
        lists->unread[lists->unread_count++] = key->places[i];
        work->unordered |= lists->unread[0].txn != key->places[i].txn;
        if (last != NONE)
            work_link(work, TXN_WW, key->places[last], key->places[i]);
        if (key->final[i])
            work_add_writer(work, key->places[i]);
    }
}

/* Checks each element of a read that is not a prefix of the longest list. */
static void check_disputed(struct lists *lists, uint32_t read)
{
    const struct key *key = &lists->key;
    bool failed = false, unwritten = false, repeated = false;
    for (uint32_t i = 0; i < length_of(key, read); i++) {
        int64_t value = elements_of(key, read)[i];
        uint32_t write = key_find_write(key, value);
        if (write == NONE) {
            if (!unwritten)
                key_report(key, TXN_UNWRITTEN, read, NONE, value);
            unwritten = true;
            continue;
        }
        if (lists->stamp[write] == read && !repeated) {
            key_report(key, TXN_DUPLICATE_ELEMENTS, read, write, value);
            repeated = true;
        }
        if (!is_valid_write(key, write) && !failed) {
            key_report(key, TXN_G1A, read, write, value);
            failed = true;
        }
        lists->stamp[write] = read;
    }
}

static void check_elements(struct lists *lists, uint32_t read)
{
    const struct key *key = &lists->key;
    const int64_t *longest = lists->longest;
    uint32_t length = length_of(key, read);
    if (length > lists->agreed && common_length(elements_of(key, read), longest, length) < length) {
        check_disputed(lists, read);
        return;
    }
    if (length > lists->first_failed)
        key_report(key, TXN_G1A, read, lists->order[lists->first_failed],
                   longest[lists->first_failed]);
    if (length > lists->first_unwritten)
        key_report(key, TXN_UNWRITTEN, read, NONE, longest[lists->first_unwritten]);
    if (length > lists->repeated)
        key_report(key, TXN_DUPLICATE_ELEMENTS, read, key_find_write(key, longest[lists->repeated]),
                   longest[lists->repeated]);
}

/* Adds the wr and rw edges of a read whose first `length` elements came from other transactions. */
static void link_read(struct lists *lists, uint32_t read, uint32_t length)
{
    const struct key *key = &lists->key;
    struct work *work = key->work;
    struct place reader = key->places[read];
    uint32_t last = NONE;
    if (length > 0)
        last = length <= lists->agreed ? lists->order[length - 1]
                                       : key_find_write(key, elements_of(key, read)[length - 1]);
    if (last != NONE && key->places[last].txn == reader.txn)
        return; /* This is a future read or an internal anomaly. */
    if (length == 0)
        work_add_source(work, reader, NONE);
    if (is_valid_write(key, last)) {
        work_link(work, TXN_WR, key->places[last], reader);
        work->tested = true;
        if (key->final[last])
            work_add_source(work, reader, work->by_operation[key->places[last].operation]);
        else
            key_report(key, TXN_G1B, read, last, key_operation(key, last)->value);
    }
    if (length > lists->agreed)
        return;
    uint32_t next = lists->next[length];
    if (next != NONE)
        work_link(work, TXN_RW, reader, key->places[lists->order[next]]);
    else
        lists->readers[lists->reader_count++] = reader;
}

/* Whether a read ends with the `count` elements that its transaction appended from `begin` on. */
static bool ends_with_own(const struct key *key, uint32_t begin, uint32_t read, uint32_t count)
{
    uint32_t length = length_of(key, read);
    if (length < count)
        return false;
    for (uint32_t i = begin, at = length - count; at < length; i++)
        if (key_is_write(key, i) && key_operation(key, i)->value != elements_of(key, read)[at++])
            return false;
    return true;
}

/* Checks one transaction's reads of the key. Each must end with the transaction's own appends so
 * far, and all must have the same elements in front of those. */
static void take_reads(struct lists *lists, uint32_t begin, uint32_t end)
{
    const struct key *key = &lists->key;
    struct txn_evidence internal = {.txn = NONE};
    uint32_t appended = 0, last_read = NONE, last_length = 0;
    for (uint32_t i = begin; i < end; i++) {
        if (key_is_write(key, i)) {
            appended++;
            continue;
        }
        bool has_own = ends_with_own(key, begin, i, appended);
        uint32_t length = length_of(key, i) - (has_own ? appended : 0);
        bool same =
            last_read == NONE ||
            (length == last_length &&
             common_length(elements_of(key, i), elements_of(key, last_read), length) == length);
        if ((!has_own || !same) && !internal.severe) {
            internal = key_evidence(key, i, NONE, 0);
            internal.severe = !has_own;
        }
        check_elements(lists, i);
        link_read(lists, i, length);
        last_read = i;
        last_length = length;
    }
    if (internal.txn != NONE)
        work_find(key->work, TXN_INTERNAL, &internal);
}

/* Checks one transaction's appends to the key for future reads and lost updates. */
static void take_appends(struct lists *lists, uint32_t begin, uint32_t end)
{
    const struct key *key = &lists->key;
    uint32_t seen = 0; /* the number of elements of the agreed order that it has read */
    for (uint32_t i = begin; i < end; i++) {
        if (!key_is_write(key, i)) {
            uint32_t length = length_of(key, i) < lists->agreed ? length_of(key, i) : lists->agreed;
            seen = length > seen ? length : seen;
            continue;
        }
        if (lists->position[i] < seen)
            key_report(key, TXN_FUTURE_READ, i, NONE, key_operation(key, i)->value);
        if (!key->final[i] || key_is_write(key, begin) || length_of(key, begin) > lists->agreed)
            continue;
        uint32_t *claimed = &lists->claimed[length_of(key, begin)];
        if (*claimed != NONE)
            key_report(key, TXN_LOST_UPDATE, i, *claimed, key_operation(key, i)->value);
        *claimed = i;
    }
}

static void read_key(struct lists *lists)
{
    const struct key *key = &lists->key;
    find_longest(lists);
    find_agreed(lists);
    find_order(lists);
    check_program_order(lists);
    link_writes(lists);
    lists->reader_count = 0;
    memset(lists->claimed, 0xff, (lists->agreed + 1) * sizeof(lists->claimed[0]));
    for (uint32_t i = 0, end; i < key->count; i = end) {
        end = key_txn_end(key, i);
        take_reads(lists, i, end);
        take_appends(lists, i, end);
    }
    work_link_all(key->work, lists->readers, lists->reader_count, lists->unread,
                  lists->unread_count);
}

void work_read_lists(struct work *work)
{
    const struct txn_history *history = work->history;
    struct lists lists = {.longest = &nothing};
    size_t mark = work->block_count, length_max = 0;
    for (size_t i = 0; i < history->operation_count; i++) {
        uint32_t length = history->operations[i].length;
        if (length != TXN_WRITES && length > length_max)
            length_max = length;
    }
    key_allocate(work, &lists.key);
    lists.position = work_allocate(work, lists.key.count_max, sizeof(lists.position[0]));
    lists.stamp = work_allocate(work, lists.key.count_max, sizeof(lists.stamp[0]));
    lists.readers = work_allocate(work, lists.key.count_max, sizeof(lists.readers[0]));
    lists.unread = work_allocate(work, lists.key.count_max, sizeof(lists.unread[0]));
    lists.order = work_allocate(work, length_max + 1, sizeof(lists.order[0]));
    lists.next = work_allocate(work, length_max + 1, sizeof(lists.next[0]));
    lists.claimed = work_allocate(work, length_max + 1, sizeof(lists.claimed[0]));
    for (uint32_t i = 0; i < history->key_count && !work_ends(work); i++)
        if (key_load(&lists.key, i))
            read_key(&lists);
    work_release(work, mark);
}
