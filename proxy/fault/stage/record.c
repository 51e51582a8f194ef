/* The record fault changes nothing, but lists the requests of new connections (requests.h). Because
 * it is a fault, it numbers connections and requests as another fault on its target would. With
 * from_now, it also lists those of open connections. */
#include <string.h>

#include "proxy/base/random.h"
#include "proxy/base/relaxed.h"
#include "proxy/fault/reach.h"
#include "proxy/fault/stage/parameter_rows.h"
#include "proxy/fault/stage/stage.h"

enum { PREVIEW };             /* the index of ruleset_fault.own */
enum { NEXT_REQUEST, ENTRY }; /* indexes of fault_stage.own */

/* A client of PostgreSQL may invent a new name each time it prepares the same statement. */
static size_t skip_statement_name(const unsigned char *data, size_t length)
{
    enum { HEADER_BYTES = 5 };
    size_t at = HEADER_BYTES;
    if (length <= at || data[0] != 'P' || data[1] || !data[at])
        return 0;
    while (at < length && data[at])
        at++;
    return at + 1 < length && data[at + 1] ? at + 1 : 0;
}

uint32_t fault_request_fingerprint(const unsigned char *data, size_t length, bool sees_tls)
{
    static const unsigned char tls_data[] = {23, 3, 3}; /* Two bytes of length follow (RFC 8446). */
    enum { STATEMENT_BYTES = 1024 };                    /* The queries of an ORM begin alike. */
    uint64_t hash = 0;
    if (sees_tls && length >= sizeof(tls_data) + 2 && memcmp(data, tls_data, sizeof(tls_data)) == 0)
        return (uint32_t)random_key_fold(1, (uint64_t)data[3] << 8 | data[4]);
    size_t first = sees_tls ? skip_statement_name(data, length) : 0;
    size_t end = first ? first + STATEMENT_BYTES : FAULT_PREVIEW_MAX;
    for (size_t i = first; i < length && i < end && (!first || data[i]); i++)
        if (data[i] < '0' || data[i] > '9')
            hash = random_key_fold(hash, data[i]);
    return (uint32_t)hash;
}

uint32_t fault_request_size_fingerprint(size_t length)
{
    return (uint32_t)random_key_fold(2, length);
}

static void extend_preview(struct fault_request *entry, const struct fault_read *read,
                           const struct ruleset_fault *spec)
{
    uint8_t length = entry->preview_length;
    for (size_t i = 0; i < read->length && length < spec->own[PREVIEW].bytes; i++)
        entry->preview[length++] = read->data[i];
    atomic_store_explicit(&entry->preview_length, length, memory_order_release);
}

static void describe(struct fault_request *entry, const struct fault_read *read,
                     const struct ruleset_fault *spec)
{
    entry->first_length = entry->preview_length;
    entry->fingerprint = fault_request_fingerprint(read->data, read->length, spec->point.from_now);
    entry->size_fingerprint = fault_request_size_fingerprint(read->length);
}

/* Either direction sees all data, so a fault on both records only upstream. */
static bool is_redundant(const struct fault_stage *stage, const struct fault_pipeline *pipeline)
{
    const struct fault_pipeline *upstream = pipeline->flow.opposite;
    for (size_t i = 0; stage->downstream && i < upstream->stage_count; i++)
        if (upstream->stages[i].fault_slot == stage->fault_slot)
            return true;
    return false;
}

static void observe(struct fault_stage *stage, const struct fault_pipeline *pipeline,
                    const struct fault_read *read)
{
    const struct fault_progress *progress = &pipeline->progress;
    if (is_redundant(stage, pipeline) || !pipeline->flow.states ||
        !pipeline->flow.states->requests || !(stage->reach.is_later || stage->spec->point.from_now))
        return;
    if (stage->reach.number == FAULT_REACH_UNCOUNTED) /* It was open, and is used only now. */
        stage->reach.number =
            fault_reach_take_number(&pipeline->flow.states->by_slot[stage->fault_slot]);
    struct fault_requests *log = pipeline->flow.states->requests;
    bool is_new = progress->requests >= stage->own[NEXT_REQUEST];
    if (is_new) {
        stage->own[NEXT_REQUEST] = progress->requests + 1;
        stage->own[ENTRY] = atomic_fetch_add(&log->count, 1);
    }
    if (stage->own[ENTRY] >= FAULT_REQUESTS_MAX)
        return;
    struct fault_request *entry = &log->entries[stage->own[ENTRY]];
    if (read->is_from_client)
        extend_preview(entry, read, stage->spec);
    relaxed_add(read->is_from_client ? &entry->bytes : &entry->reply_bytes, read->length);
    if (!is_new)
        return;
    entry->connection = stage->reach.number + 1;
    entry->request = progress->requests;
    if (read->is_from_client) {
        entry->at_byte = progress->client_bytes - read->length + 1;
        describe(entry, read, stage->spec);
    }
    atomic_store(&entry->fault, fault_identity(stage->fault_slot, stage->generation));
}

static void observe_end(const struct fault_stage *stage, const struct fault_pipeline *pipeline)
{
    if (stage->own[NEXT_REQUEST] && stage->own[ENTRY] < FAULT_REQUESTS_MAX)
        relaxed_store(&pipeline->flow.states->requests->entries[stage->own[ENTRY]].is_closed, true);
}

static const char *check(const struct ruleset_fault *fault, const char **key)
{
    if (!fault->after_ns && !fault->open_now)
        return NULL;
    *key = fault->after_ns ? "after_ns" : "open_now";
    return "record follows new connections from their start, so it takes neither after nor "
           "open_now; the API's from_now adds the open ones";
}

static const struct stage_operations stage = {.observe = observe, .observe_end = observe_end};

static const struct ruleset_parameter parameters[] = {
    {"preview_bytes", RULESET_PARAMETER_BYTES, AT(own[PREVIEW].bytes), 0, FAULT_PREVIEW_MAX, false,
     0, "a preview must be at most 64 bytes"},
};

const struct fault_type fault_type_record = {
    .name = "record",
    .on_streams = true,
    PARAMETERS(parameters),
    .check = check,
    .verb = {.word = "record"},
    .stage = &stage,
};
