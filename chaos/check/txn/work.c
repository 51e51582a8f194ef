#include "chaos/check/txn/work.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/base/sorted.h"

/* Up to this many direct edges are cheaper than relays. */
enum { DIRECT_EDGES = 64 };

bool work_ends(const struct work *work)
{
    return work->out_of_memory || (work->limits.stop && atomic_load(work->limits.stop));
}

/* Whether `count` more elements stay within the limit and within 32-bit indices. */
static bool fits(const struct work *work, size_t count, size_t size)
{
    return !work->out_of_memory && count < NONE && count <= SIZE_MAX / size &&
           (uint64_t)count * size <= work->limits.memory_bytes - work->used_bytes;
}

void *work_allocate(struct work *work, size_t count, size_t size)
{
    assert(work->block_count < WORK_BLOCKS_MAX);
    count += count == 0;
    void *address = fits(work, count, size) ? calloc(count, size) : NULL;
    if (!address) {
        work->out_of_memory = true;
        return NULL;
    }
    work->blocks[work->block_count++] = (struct block){address, count * size};
    work->used_bytes += count * size;
    return address;
}

uint32_t *work_allocate_none(struct work *work, size_t count)
{
    uint32_t *array = work_allocate(work, count, sizeof(array[0]));
    if (array)
        memset(array, 0xff, count * sizeof(array[0]));
    return array;
}

void *work_grow(struct work *work, void *array, size_t count, size_t *capacity, size_t size)
{
    if (count <= *capacity)
        return array;
    if (work->out_of_memory)
        return NULL;
    struct block *block = work->blocks;
    while (block->address != array)
        block++;
    count += count / 2 + 16;
    work->used_bytes -= block->size_bytes;
    void *address = fits(work, count, size) ? realloc(array, count * size) : NULL;
    if (address) {
        *block = (struct block){address, count * size};
        *capacity = count;
    }
    work->used_bytes += block->size_bytes;
    work->out_of_memory = !address;
    return address;
}

void work_release(struct work *work, size_t mark)
{
    while (work->block_count > mark) {
        const struct block *block = &work->blocks[--work->block_count];
        work->used_bytes -= block->size_bytes;
        free(block->address);
    }
}

static void append(struct work *work, const struct edge *edge)
{
    struct edge *edges =
        work_grow(work, work->edges, work->edge_count + 1, &work->edge_capacity, sizeof(edges[0]));
    if (!edges)
        return;
    work->edges = edges;
    edges[work->edge_count++] = *edge;
}

void work_link(struct work *work, enum txn_relation relation, struct place from, struct place to)
{
    if (from.txn != to.txn)
        append(work, &(struct edge){from.txn, to.txn, from.operation, to.operation, relation, 0});
}

void work_link_witnessed(struct work *work, struct place from, struct place to, uint32_t witness)
{
    append(work,
           &(struct edge){from.txn, to.txn, from.operation, to.operation, TXN_WW, witness + 1});
}

static void relay(struct work *work, uint32_t from, uint32_t to, uint32_t to_operation)
{
    append(work, &(struct edge){from, to, NONE, to_operation, RELAY, 0});
}

/* Returns the index of the first writer whose transaction is `txn` or a later one. */
static size_t find_txn(const struct place *writers, size_t count, uint32_t txn)
{
    return SORTED_SEARCH(at, 0, count, writers[at].txn < txn);
}

/* Builds two chains of relays: upward[i] leads to writer i and the later ones, and downward[i] to
 * writer i and the earlier ones. A reader that also writes enters the chains on both sides of
 * itself, so no relay leads back to it. Any other reader enters the first chain at its start. The
 * number of edges grows with the sum of readers and writers instead of their product. */
static void link_by_relays(struct work *work, const struct place *readers, size_t reader_count,
                           const struct place *writers, size_t writer_count)
{
    uint32_t upward = work->node_count, downward = upward + (uint32_t)writer_count;
    work->node_count += 2 * (uint32_t)writer_count;
    for (uint32_t i = 0; i < writer_count; i++) {
        relay(work, upward + i, writers[i].txn, writers[i].operation);
        relay(work, downward + i, writers[i].txn, writers[i].operation);
        if (i + 1 < writer_count)
            relay(work, upward + i, upward + i + 1, NONE);
        if (i > 0)
            relay(work, downward + i, downward + i - 1, NONE);
    }
    for (size_t i = 0; i < reader_count; i++) {
        uint32_t txn = readers[i].txn;
        struct edge edge = {txn, 0, readers[i].operation, NONE, TXN_RW, 0};
        uint32_t begin = (uint32_t)find_txn(writers, writer_count, txn), end = begin;
        while (end < writer_count && writers[end].txn == txn)
            end++;
        bool writes = end > begin;
        edge.to = upward + (writes ? end : 0);
        if (!writes || end < writer_count)
            append(work, &edge);
        edge.to = downward + begin - 1;
        if (writes && begin > 0)
            append(work, &edge);
    }
}

void work_link_all(struct work *work, const struct place *readers, size_t reader_count,
                   const struct place *writers, size_t writer_count)
{
    if (reader_count * writer_count > DIRECT_EDGES && writer_count > 1) {
        link_by_relays(work, readers, reader_count, writers, writer_count);
        return;
    }
    for (size_t i = 0; i < reader_count; i++)
        for (size_t j = 0; j < writer_count; j++)
            work_link(work, TXN_RW, readers[i], writers[j]);
}

void work_add_writer(struct work *work, struct place writer)
{
    work->by_operation[writer.operation] = work->writer_count;
    work->writers[work->writer_count++] = writer;
}

void work_add_source(struct work *work, struct place reader, uint32_t writer)
{
    work->by_operation[reader.operation] = work->source_count;
    work->sources[work->source_count++] = (struct source){reader, writer};
}

void work_find(struct work *work, enum txn_anomaly anomaly, const struct txn_evidence *evidence)
{
    struct txn_evidence *kept = &work->result->evidence[anomaly];
    if (work->result->found[anomaly]++ == 0 || (evidence->severe && !kept->severe))
        *kept = *evidence;
}

void txn_result_free(struct txn_result *result)
{
    free(result->cycle);
    *result = (struct txn_result){0};
}
