/* The record fault changes nothing, but lists the requests of new connections (requests.h). Because
 * it is a fault, it numbers connections and requests as another fault on its target would. */
#include "proxy/base/random.h"
#include "proxy/base/relaxed.h"
#include "proxy/fault/stage/parameter_rows.h"
#include "proxy/fault/stage/stage.h"

enum { PREVIEW };             /* the index of ruleset_fault.own */
enum { NEXT_REQUEST, ENTRY }; /* indexes of fault_stage.own */

/* The fingerprint skips digits, so that requests which differ only in a number look alike. */
static void describe(struct fault_request *entry, const struct fault_read *read,
                     uint64_t preview_bytes)
{
    uint64_t hash = 0;
    for (size_t i = 0; i < read->length && i < FAULT_PREVIEW_MAX; i++) {
        unsigned char byte = read->data[i];
        if (byte < '0' || byte > '9')
            hash = random_key_fold(hash, byte);
        if (i < preview_bytes)
            entry->preview[i] = (char)(byte >= ' ' && byte <= '~' ? byte : '.');
    }
    entry->fingerprint = (uint32_t)hash;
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
    if (is_redundant(stage, pipeline) || !stage->reach.is_later || !pipeline->flow.states->requests)
        return;
    struct fault_requests *log = pipeline->flow.states->requests;
    bool is_new = progress->requests >= stage->own[NEXT_REQUEST];
    if (is_new) {
        stage->own[NEXT_REQUEST] = progress->requests + 1;
        stage->own[ENTRY] = atomic_fetch_add(&log->count, 1);
    }
    if (stage->own[ENTRY] >= FAULT_REQUESTS_MAX)
        return;
    struct fault_request *entry = &log->entries[stage->own[ENTRY]];
    relaxed_add(read->is_from_client ? &entry->bytes : &entry->reply_bytes, read->length);
    if (!is_new)
        return;
    entry->connection = stage->reach.number + 1;
    entry->request = progress->requests;
    if (read->is_from_client) {
        entry->at_byte = progress->client_bytes - read->length + 1;
        describe(entry, read, stage->spec->own[PREVIEW].bytes);
    }
    atomic_store(&entry->fault, fault_identity(stage->fault_slot, stage->generation));
}

static const char *check(const struct ruleset_fault *fault, const char **key)
{
    if (!fault->after_ns && !fault->open_now)
        return NULL;
    *key = fault->after_ns ? "after_ns" : "open_now";
    return "record follows new connections from their start, so it takes neither after nor "
           "open_now";
}

static const struct stage_operations stage = {.observe = observe};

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
