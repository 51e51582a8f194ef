#include "chaos/report/proof_lines.h"

#include <stdlib.h>
#include <string.h>

#include "chaos/check/proof_words.h"
#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/recipient.h"
#include "chaos/report/json_fields.h"
#include "proxy/base/array.h"
#include "proxy/base/plain.h"
#include "proxy/base/sorted.h"

/* The evidence of other expectations consists of slow or failed requests, which may be probes. */
static size_t count_data_evidence(const struct report *report, size_t index)
{
    bool has_values =
        expectation_type_of(report->experiment->expectations[index].kind)->input == INPUT_VALUES;
    return has_values ? report->verdicts.results[index].evidence_count : 0;
}

/* An observation on a node is a read. */
static enum experiment_request_kind find_kind(const struct history *history,
                                              const struct proof_item *item)
{
    if (!item->is_request || history_only_reads(history, &item->request))
        return EXPERIMENT_REQUEST_READ;
    const struct operation_type *type = operation_type_of(item->request.function);
    return request_find(type->request ?: type->name);
}

/* Only a calibrated client is known to put the prefix directly before each key. */
static const char *find_prefix(const struct experiment_cluster *cluster,
                               enum experiment_request_kind kind)
{
    if (!cluster->client.calibrates)
        return "";
    const char *command =
        kind < EXPERIMENT_REQUESTS ? cluster->client.requests[kind].command : NULL;
    bool has_keys = cluster->client.writes_key || cluster->client.reads_key;
    return has_keys || !command || strstr(command, "{key}") ? cluster->prefix : NULL;
}

/* ---- the attempts ---------------------------------------------------------------------------- */

/* Only a workload with unique values repeats its requests. */
static bool is_same_change(const struct history_operation *a, const struct history_operation *b)
{
    return !history_reads(a->function) && a->function == b->function && a->value == b->value &&
           strcmp(a->key, b->key) == 0;
}

static bool has_request(struct proof_requests all, const struct history_operation *request)
{
    for (size_t i = 0; i < all.count; i++)
        if (all.items[i].is_request && all.items[i].request.invoke_ns == request->invoke_ns &&
            is_same_change(&all.items[i].request, request))
            return true;
    return false;
}

static void add_attempts(const struct history *history, const struct history_operation *request,
                         struct proof_requests *all)
{
    for (size_t i = 0; i < history->count; i++) {
        const struct proof_item attempt = {.request = history->operations[i], .is_request = true};
        if (is_same_change(&attempt.request, request) && !has_request(*all, &attempt.request))
            ARRAY_APPEND(all->items, all->count, attempt);
    }
}

/* The transcript lacks an attempt that Sever has abandoned, but the others had the same request. */
static void share_requests(struct proof_requests all)
{
    for (struct proof_item *item = all.items; item < all.items + all.count; item++)
        for (size_t i = 0; item->request.timed_out && !item->request.sent && i < all.count; i++)
            if (all.items[i].is_request && is_same_change(&item->request, &all.items[i].request))
                item->request.sent = all.items[i].request.sent;
}

static int compare_times(const void *left, const void *right)
{
    const struct proof_item *a = left, *b = right;
    return COMPARE(a->request.invoke_ns, b->request.invoke_ns)
               ?: COMPARE(a->request.process, b->request.process);
}

struct proof_requests proof_lines_list(const struct report *report, size_t index)
{
    const struct check_result *result = &report->verdicts.results[index];
    const struct history *history = report->observed.history;
    struct proof_requests all = {};
    if (result->verdict != CHECK_FAIL || !history)
        return all;
    struct check_proof proof = result->proof;
    proof_complete(&proof, history, result->evidence, count_data_evidence(report, index));
    for (size_t i = 0; i < proof.count; i++)
        ARRAY_APPEND(all.items, all.count, proof.items[i]);
    for (size_t i = 0; report->experiment->workload.repeats_writes && i < proof.count; i++)
        if (proof.items[i].is_request)
            add_attempts(history, &proof.items[i].request, &all);
    if (all.count == proof.count)
        return all;
    qsort(all.items, all.count, sizeof(*all.items), compare_times);
    share_requests(all);
    return all;
}

static bool is_repeat(const struct report *report, const struct proof_item *item)
{
    return report->experiment->workload.repeats_writes && item->is_request && item[-1].is_request &&
           is_same_change(&item->request, &item[-1].request);
}

/* The text of an error often has a time or an id in it, so only its beginning is compared. */
static bool fails_alike(const struct history_operation *a, const struct history_operation *b)
{
    return !history_is_answered(a) && a->outcome == b->outcome && a->timed_out == b->timed_out &&
           strncmp(a->reason, b->reason, strlen("HTTP 500")) == 0;
}

/* Returns for how many attempts this item stands, unless it is the first one of its request. */
static size_t count_repeats(const struct report *report, struct proof_requests all, size_t index)
{
    const struct proof_item *first = &all.items[index];
    if (index == 0 || !is_repeat(report, first))
        return 0;
    size_t count = 1;
    while (index + count < all.count && is_repeat(report, first + count) &&
           fails_alike(&first->request, &first[count].request))
        count++;
    return count;
}

/* ---- the words ------------------------------------------------------------------------------- */

static void set_words(json_t *object, const char *key, struct text *words)
{
    char *plain = plain_copy(text_get(words), PLAIN_LINE);
    json_object_set_new(object, key, json_string(plain));
    free(plain);
    text_clear(words);
}

static void append_sent_response(const struct proof_item *item, const char *quote, struct text *out)
{
    const struct history_operation *request = &item->request;
    if (item->text[0])
        text_append(out, "%s", item->text);
    else if (request->timed_out)
        text_append(out, "no response within %.1f s",
                    (double)(request->settled_ns - request->invoke_ns) / 1e9);
    else
        text_append(out, "%s", request->is_unconnected ? "no connection" : quote);
}

static json_t *encode_item(const struct report *report, const struct proof_item *item,
                           size_t repeats)
{
    const struct experiment_cluster *cluster = &report->experiment->cluster;
    enum experiment_request_kind kind = find_kind(report->observed.history, item);
    const char *node =
        *item->request.node ? recipient_find(cluster, kind, item->request.node) : NULL;
    const struct proof_names names = {.prefix = find_prefix(cluster, kind),
                                      .offset = report->value_offset,
                                      .accounts = report->accounts,
                                      .account_count = report->account_count};
    const struct transcript_entry sent = transcript_get(&report->transcript, item->request.sent);
    [[gnu::cleanup(text_free)]] struct text words = {};
    json_t *object = json_pack("{s:I, s:s?, s:I}", "time_ns",
                               (json_int_t)(item->request.invoke_ns - report->observed.start_ns),
                               "node", node, "repeats", (json_int_t)repeats);
    proof_words_append(item, report->observed.history, &names, &words);
    if (repeats > 1)
        text_append(&words, " (%zu attempts in a row)", repeats);
    set_words(object, "text", &words);
    if (!*sent.request)
        return object;
    text_append(&words, "%s", sent.request);
    set_words(object, "request", &words);
    append_sent_response(item, sent.response, &words);
    set_words(object, "response", &words);
    return object;
}

json_t *proof_lines_encode(const struct report *report, size_t index)
{
    struct proof_requests all = proof_lines_list(report, index);
    json_t *list = json_array();
    for (size_t i = 0, repeats; i < all.count; i += repeats ?: 1) {
        repeats = count_repeats(report, all, i);
        json_array_append_new(list, encode_item(report, &all.items[i], repeats));
    }
    free(all.items);
    return list;
}

void proof_lines_append(const struct report *report, size_t index, struct text *out)
{
    json_t *list = proof_lines_encode(report, index);
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *item = json_array_get(list, i);
        const char *node = string_of(item, "node");
        text_append(out, "%s    at %.3f s%s%s, %s\n", i ? "" : "  The evidence is:\n",
                    (double)(int64_t)number_of(item, "time_ns") / 1e9, *node ? " on " : "", node,
                    string_of(item, "text"));
    }
    json_decref(list);
}
