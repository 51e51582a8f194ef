#include "chaos/run/story.h"

#include <stdlib.h>
#include <string.h>

#include "chaos/check/checker.h"
#include "chaos/experiment/recipient.h"
#include "chaos/nemesis/nemesis.h"
#include "chaos/report/json_fields.h"
#include "chaos/report/proof_lines.h"
#include "chaos/run/mentions.h"
#include "chaos/run/node_logs.h"
#include "proxy/base/hash_table.h"
#include "proxy/base/plain.h"

static bool is_fault(const struct nemesis_record *record)
{
    return record->played_ns && record->step->for_ns && !record->is_automatic &&
           !record->is_skipped;
}

/* Returns the last fault that had begun by this time, or NULL. */
static const struct nemesis_record *find_fault(const struct observations *seen, uint64_t at_ns)
{
    const struct nemesis_record *found = NULL;
    for (size_t i = 0; i < seen->record_count; i++)
        if (is_fault(&seen->records[i]) && seen->records[i].played_ns <= at_ns)
            found = &seen->records[i];
    return found;
}

static const struct nemesis_record *find_next_fault(const struct observations *seen, uint64_t at_ns)
{
    for (size_t i = 0; i < seen->record_count; i++)
        if (is_fault(&seen->records[i]) && seen->records[i].played_ns > at_ns)
            return &seen->records[i];
    return NULL;
}

static uint64_t find_end_ns(const struct observations *seen, const struct nemesis_record *fault)
{
    for (size_t i = 0; i < seen->record_count; i++) {
        const struct nemesis_record *end = &seen->records[i];
        if (end->is_automatic && end->played_ns && &seen->records[end->fault] == fault)
            return end->played_ns;
    }
    return UINT64_MAX;
}

void story_append_time(const struct observations *seen, uint64_t at_ns, struct text *out)
{
    const struct nemesis_record *fault = find_fault(seen, at_ns),
                                *next = find_next_fault(seen, at_ns);
    uint64_t end_ns = fault ? find_end_ns(seen, fault) : 0;
    if (fault && next && at_ns >= end_ns && at_ns - end_ns < next->played_ns - at_ns)
        next = NULL;
    if (fault && at_ns < end_ns)
        text_append(out, "%.1f s into '%s'", checker_seconds(at_ns - fault->played_ns),
                    fault->description);
    else if (next)
        text_append(out, "%.1f s before '%s'", checker_seconds(next->played_ns - at_ns),
                    next->description);
    else if (fault)
        text_append(out, "%.1f s after the end of '%s'", checker_seconds(at_ns - end_ns),
                    fault->description);
    else
        text_append(out, "%.1f s after the start", checker_seconds(at_ns - seen->start_ns));
}

/* Returns the clients' latest read of a lost value, such as an overwrite, or NULL. */
static const struct history_operation *find_last_read(const struct history *history)
{
    const struct history_operation *last = NULL;
    struct hash_table lost = {0};
    for (size_t i = 0; i < history->count; i++) {
        const struct history_operation *operation = &history->operations[i];
        bool is_read = history_reads(operation->function) && operation->outcome == HISTORY_OK;
        if (operation->is_lost)
            hash_table_add(&lost, operation->value, 1);
        else if (is_read && hash_table_count(&lost, operation->value))
            last = operation;
    }
    hash_table_free(&lost);
    return last;
}

static void tell_last_sighting(const struct report *report, const struct check_lost_keys *losses,
                               struct text *out)
{
    const struct history_operation *read = find_last_read(report->observed.history);
    bool is_by_client = read && read->invoke_ns > losses->seen_ns;
    if (!is_by_client && !losses->seen_ns) {
        text_append(out, "Sever has not seen any node return them.\n");
        return;
    }
    const struct experiment_cluster *cluster = &report->experiment->cluster;
    const char *own = is_by_client ? read->node : cluster->nodes[losses->reader];
    text_append(out, "%s last returned one of them ",
                recipient_find(cluster, EXPERIMENT_REQUEST_READ, own));
    story_append_time(&report->observed, is_by_client ? read->invoke_ns : losses->seen_ns, out);
    text_append(out, ".\n");
}

static void tell_loss(const struct report *report, const struct check_lost_keys *losses,
                      struct text *out)
{
    const struct experiment_cluster *cluster = &report->experiment->cluster;
    bool is_moment = losses->last_ns < losses->first_ns + NS_PER_S / 10;
    for (node_set left = losses->writers; left; left &= left - 1)
        text_append(out, "%s%s", left == losses->writers ? "" : ",",
                    cluster->nodes[node_set_first(left)]);
    text_append(out, " acknowledged the lost writes %s", is_moment ? "" : "from ");
    story_append_time(&report->observed, losses->first_ns, out);
    if (!is_moment) {
        text_append(out, " until ");
        story_append_time(&report->observed, losses->last_ns, out);
    }
    text_append(out, ".\n");
    tell_last_sighting(report, losses, out);
    if (*losses->answers)
        text_append(out, "A read of one now gets %s.\n", losses->answers);
}

/* A node that has never served, such as a follower, is no news. */
static void tell_last_response(const struct report *report, const char *node, struct text *out)
{
    const struct history *history = report->observed.history;
    const struct history_operation *served = NULL, *last = NULL;
    for (size_t i = 0; history && i < history->count; i++) {
        const struct history_operation *operation = &history->operations[i];
        bool counts = history == report->observed.probes || !history_reads(operation->function);
        if (!counts || strcmp(operation->node, node) != 0)
            continue;
        last = operation;
        served = history_is_answered(operation) ? operation : served;
    }
    if (!served || served == last)
        return;
    text_append(out, "%s last succeeded ", node);
    story_append_time(&report->observed, served->return_ns, out);
    text_append(out, ". Its last response was '%s'.\n", last->reason);
}

static void tell_new_errors(const struct report *report, uint64_t since_ns, struct text *out)
{
    const struct experiment_cluster *cluster = &report->experiment->cluster;
    for (size_t node = 0; node < cluster->node_count; node++) {
        struct text errors = {0};
        node_logs_append_new_errors(report, node, since_ns, &errors);
        for (char *rest = errors.data; rest && *rest;)
            text_append(out, "New in the log of %s: %s\n", cluster->nodes[node],
                        strsep(&rest, "\n"));
        text_free(&errors);
    }
}

/* The audit names the node that a check asks, although the cause is often in another one. So that
 * name is left to the line about the last response, if there is one. */
static void tell_outage(const struct report *report, bool has_response, struct text *out)
{
    const struct observations *seen = &report->observed;
    if (seen->audit->service != CHECK_SERVICE_LOST || seen->audit->has_vanished)
        return;
    if (has_response && seen->history == seen->probes) {
        text_append(out, "The check was still failing ");
        story_append_time(seen, seen->audit->ended_ns, out);
        text_append(out, ".\n");
    } else {
        text_append(out, "%s\n", seen->audit->outage);
    }
}

/* It clears the text. */
static void put_text(json_t *object, const char *key, struct text *text)
{
    for (size_t i = 0; i < text->length; i++)
        if (text->data[i] == '\t' || text->data[i] == '\r')
            text->data[i] = ' ';
    char *plain = plain_copy(text_get(text), PLAIN_LINES);
    if (*plain)
        json_object_set_new(object, key, json_string(plain));
    free(plain);
    text_clear(text);
}

/* Returns a new object with the proof of each failed expectation that has one. */
static json_t *encode_evidence(const struct report *report)
{
    json_t *evidence = json_object();
    struct text moment = {0};
    for (size_t i = 0; i < report->verdicts.result_count; i++) {
        json_t *list = proof_lines_encode(report, i);
        for (size_t k = 0; k < json_array_size(list); k++) {
            json_t *item = json_array_get(list, k);
            uint64_t at_ns = report->observed.start_ns + number_of(item, "time_ns");
            if (find_fault(&report->observed, at_ns) || find_next_fault(&report->observed, at_ns))
                story_append_time(&report->observed, at_ns, &moment);
            else
                text_append(&moment, "without a fault");
            put_text(item, "moment", &moment);
        }
        if (json_array_size(list))
            json_object_set(evidence, report->experiment->expectations[i].text, list);
        json_decref(list);
    }
    text_free(&moment);
    return evidence;
}

static json_t *encode_mentions(const struct report *report)
{
    json_t *mentions = json_object();
    for (size_t i = 0; i < report->verdicts.result_count; i++) {
        struct proof_requests requests = proof_lines_list(report, i);
        if (requests.count)
            json_object_set_new(mentions, report->experiment->expectations[i].text,
                                mentions_find(report, requests));
        free(requests.items);
    }
    return mentions;
}

static bool has_failed(const struct report *report)
{
    for (size_t i = 0; i < report->verdicts.result_count; i++)
        if (report->verdicts.results[i].verdict == CHECK_FAIL)
            return true;
    return false;
}

int story_write(const struct report *report, struct error *error)
{
    const struct experiment_cluster *cluster = &report->experiment->cluster;
    const struct check_audit *audit = report->observed.audit;
    if (!audit || !has_failed(report))
        return 0;
    const struct nemesis_record *fault = find_fault(&report->observed, UINT64_MAX);
    uint64_t since_ns = fault ? fault->played_ns : report->observed.start_ns;
    json_t *logs = json_object(), *story = json_pack("{s:o}", "logs", logs);
    struct text text = {0};
    if (audit->keys.losses.writers)
        tell_loss(report, &audit->keys.losses, &text);
    put_text(story, "loss", &text);
    json_object_set_new(story, "evidence", encode_evidence(report));
    json_object_set_new(story, "mentions", encode_mentions(report));
    json_object_set_new(story, "has_old_values", json_boolean(audit->keys.losses.are_stale));
    if (audit->keys.losses.seen_ns)
        json_object_set_new(
            story, "last_seen_ns",
            json_integer((json_int_t)(audit->keys.losses.seen_ns - report->observed.start_ns)));
    tell_new_errors(report, since_ns, &text);
    size_t errors_length = text.length;
    json_object_set_new(story, "has_errors", json_boolean(errors_length));
    for (size_t node = 0; node < cluster->node_count; node++)
        tell_last_response(report, cluster->nodes[node], &text);
    bool has_response = text.length > errors_length;
    put_text(story, "failure", &text);
    tell_outage(report, has_response, &text);
    put_text(story, "outage", &text);
    for (size_t node = 0; node < cluster->node_count; node++) {
        node_logs_append_excerpt(report, node, since_ns, &text);
        put_text(logs, cluster->nodes[node], &text);
    }
    char *json = memory_must(json_dumps(story, JSON_INDENT(2)));
    text_append(&text, "%s\n", json);
    int code = report_write_file(report, STORY_FILE, &text, error);
    free(json);
    json_decref(story);
    text_free(&text);
    return code;
}
