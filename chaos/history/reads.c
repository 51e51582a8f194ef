/* Stores the answers to reads of a set, and walks through them. Differences keep the history's
 * size linear in the run's length. The CPU time is still quadratic, because the server returns the
 * whole set for each read.
 *
 * In history->elements a whole answer is its size followed by its elements (history_add_list). A
 * difference starts with a negative number, so that the two cannot be confused:
 *   -1 - size, number of added elements, number of removed ones, added..., removed... */
#include "chaos/history/reads.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/base/array.h"
#include "proxy/base/hash_table.h"
#include "proxy/base/sorted.h"

enum { HEADER = 3 };

struct reads_response reads_response_of(const struct history *history,
                                        const struct history_operation *read)
{
    assert(read->function == HISTORY_LIST && (size_t)read->list_index < history->element_count);
    const int64_t *stored = history->elements + read->list_index;
    if (stored[0] >= 0)
        return (struct reads_response){.whole = true,
                                       .size = (size_t)stored[0],
                                       .added = stored + 1,
                                       .added_count = (size_t)stored[0]};
    return (struct reads_response){.size = (size_t)(-1 - stored[0]),
                                   .added = stored + HEADER,
                                   .added_count = (size_t)stored[1],
                                   .removed = stored + HEADER + stored[1],
                                   .removed_count = (size_t)stored[2]};
}

static void push(struct reads_values *values, int64_t value)
{
    ARRAY_PUSH(values->items, values->count, values->capacity, value);
}

int64_t reads_store(struct history *history, const struct reads_response *response)
{
    if (response->whole)
        return history_add_list(history, response->added, response->added_count);
    struct reads_values rest = {0};
    push(&rest, (int64_t)response->added_count);
    push(&rest, (int64_t)response->removed_count);
    for (size_t i = 0; i < response->added_count; i++)
        push(&rest, response->added[i]);
    for (size_t i = 0; i < response->removed_count; i++)
        push(&rest, response->removed[i]);
    int64_t at = history_add_list(history, rest.items, rest.count);
    history->elements[at] = -1 - (int64_t)response->size;
    free(rest.items);
    return at;
}

/* ---- recording ---- */

struct reads_latest { /* what a client last read on one node */
    struct reads_latest *next;
    char node[HISTORY_NODE_MAX];
    struct reads_values elements;
};

static struct reads_latest *find_latest(const struct history *history, const char *node)
{
    struct reads_latest *latest = history->latest;
    while (latest && strcmp(latest->node, node) != 0)
        latest = latest->next;
    return latest;
}

const int64_t *reads_latest(const struct history *history, const char *node, size_t *count)
{
    const struct reads_latest *latest = find_latest(history, node);
    *count = latest ? latest->elements.count : 0;
    return latest ? latest->elements.items : NULL;
}

void reads_forget(struct history *history)
{
    while (history->latest) {
        struct reads_latest *latest = history->latest;
        history->latest = latest->next;
        free(latest->elements.items);
        free(latest);
    }
}

/* Servers mostly keep the order of their elements, so the lists are compared side by side and only
 * the elements that do not line up are counted. Any alignment gives the same counts. */
static void count_changes(const struct reads_values *before, const int64_t *now, size_t count,
                          struct hash_table *changes)
{
    enum { LOOKAHEAD = 8 };
    size_t old = 0;
    for (size_t i = 0; i < count; i++) {
        size_t match = old, end = before->count - old > LOOKAHEAD ? old + LOOKAHEAD : before->count;
        while (match < end && before->items[match] != now[i])
            match++;
        if (match == end) {
            hash_table_add(changes, now[i], 1);
            continue;
        }
        while (old < match)
            hash_table_add(changes, before->items[old++], -1);
        old++;
    }
    while (old < before->count)
        hash_table_add(changes, before->items[old++], -1);
}

/* Returns where it stored the difference, or -1 if that would save less than half of the space. */
static int64_t store_difference(struct history *history, const struct reads_values *before,
                                const int64_t *elements, size_t count)
{
    struct hash_table changes = {0};
    struct reads_values added = {0}, removed = {0};
    int64_t at = -1;
    count_changes(before, elements, count, &changes);
    for (size_t i = 0; i < changes.count; i++)
        for (int64_t k = llabs(changes.entries[i].value); k > 0; k--)
            push(changes.entries[i].value > 0 ? &added : &removed, changes.entries[i].key);
    if (added.count + removed.count <= count / 2)
        at = reads_store(history, &(struct reads_response){.size = count,
                                                           .added = added.items,
                                                           .added_count = added.count,
                                                           .removed = removed.items,
                                                           .removed_count = removed.count});
    hash_table_free(&changes);
    free(added.items);
    free(removed.items);
    return at;
}

void reads_record(struct history *history, struct history_operation *read, const int64_t *elements,
                  size_t count)
{
    struct reads_latest *latest = find_latest(history, read->node);
    if (!latest) {
        latest = memory_allocate_zeroed(1, sizeof(*latest));
        memcpy(latest->node, read->node, sizeof(latest->node));
        latest->next = history->latest;
        history->latest = latest;
    }
    struct reads_values *kept = &latest->elements;
    int64_t at = count > READS_WHOLE_MAX ? store_difference(history, kept, elements, count) : -1;
    read->list_index = at >= 0 ? at : history_add_list(history, elements, count);
    ARRAY_RESERVE(kept->items, kept->capacity, count);
    if (count)
        memcpy(kept->items, elements, count * sizeof(*elements));
    kept->count = count;
}

/* ---- walking ---- */

static int compare_readers(const struct history_operation *a, const struct history_operation *b)
{
    if (a->client != b->client)
        return a->client < b->client ? -1 : 1;
    return strcmp(a->node, b->node) ?: strcmp(a->key, b->key);
}

static int compare_reads(const void *left, const void *right)
{
    const struct history_operation *a = *(const struct history_operation *const *)left;
    const struct history_operation *b = *(const struct history_operation *const *)right;
    return compare_readers(a, b) ?: COMPARE(a, b);
}

void reads_walk_open(struct reads_walk *walk, const struct history *history)
{
    *walk = (struct reads_walk){.history = history};
    walk->reads = memory_allocate_zeroed(history->count + 1, sizeof(*walk->reads));
    for (size_t i = 0; i < history->count; i++)
        if (history->operations[i].function == HISTORY_LIST &&
            history->operations[i].outcome == HISTORY_OK)
            walk->reads[walk->count++] = &history->operations[i];
    qsort(walk->reads, walk->count, sizeof(*walk->reads), compare_reads);
}

/* Appends the elements of `these` that `others` lacks. */
static void push_missing(const struct hash_table *these, const struct hash_table *others,
                         struct reads_values *out)
{
    for (size_t i = 0; i < these->count; i++)
        if (these->entries[i].value > 0 && hash_table_count(others, these->entries[i].key) <= 0)
            push(out, these->entries[i].key);
}

static void take_whole(struct reads_walk *walk, const struct reads_response *response)
{
    struct hash_table now = {0};
    for (size_t i = 0; i < response->size; i++)
        hash_table_add(&now, response->added[i], 1);
    push_missing(&now, &walk->elements, &walk->entered);
    push_missing(&walk->elements, &now, &walk->left);
    hash_table_free(&walk->elements);
    walk->elements = now;
    walk->duplicates = response->size - now.count;
}

/* Elements are added first, so that none is reported as having left while the read has it. */
static void take_difference(struct reads_walk *walk, const struct reads_response *response)
{
    walk->broken |= walk->size + response->added_count != response->size + response->removed_count;
    for (size_t i = 0; i < response->removed_count; i++)
        walk->broken |= !reads_walk_has(walk, response->removed[i]);
    for (size_t i = 0; i < response->added_count; i++) {
        if (hash_table_add(&walk->elements, response->added[i], 1) == 1)
            push(&walk->entered, response->added[i]);
        else
            walk->duplicates++;
    }
    for (size_t i = 0; i < response->removed_count; i++) {
        int64_t count = hash_table_add(&walk->elements, response->removed[i], -1);
        if (count == 0)
            push(&walk->left, response->removed[i]);
        walk->duplicates -= count > 0;
        walk->broken |= count < 0;
    }
}

bool reads_walk_next(struct reads_walk *walk)
{
    if (walk->next == walk->count)
        return false;
    const struct history_operation *before = walk->next ? walk->reads[walk->next - 1] : NULL;
    const struct history_operation *read = walk->reads[walk->next++];
    struct reads_response response = reads_response_of(walk->history, read);
    bool follows = before && compare_readers(before, read) == 0;
    walk->index = (size_t)(read - walk->history->operations);
    walk->starts_run =
        !follows || read->invoke_ns < before->invoke_ns || read->return_ns < before->return_ns;
    walk->broken = !follows && !response.whole;
    walk->entered.count = walk->left.count = 0;
    if (response.whole)
        take_whole(walk, &response);
    else
        take_difference(walk, &response);
    walk->size = response.size;
    if (walk->starts_run) {
        walk->entered.count = walk->left.count = 0;
        push_missing(&walk->elements, &(struct hash_table){0}, &walk->entered);
    }
    return true;
}

bool reads_walk_has(const struct reads_walk *walk, int64_t element)
{
    return hash_table_count(&walk->elements, element) > 0;
}

void reads_walk_close(struct reads_walk *walk)
{
    free(walk->reads);
    free(walk->entered.items);
    free(walk->left.items);
    hash_table_free(&walk->elements);
}
