/* Theory of operation. A violation is dated as closely after its cause as the evidence allows
 * (chaos/check/violation.h), so the faults are ranked by how long before it they ended. A fault is
 * a *direct* explanation if it acted on the failing node at about that time, or if the violation
 * began together with it. Once there is one, only other recent faults are named. Otherwise the
 * effect may be a late one, so older faults are named too. A partial outage may be dated long after
 * it began, so a fault after which the node failed more requests than before is always named. */
#include "chaos/report/blame.h"

#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/experiment.h"
#include "chaos/report/faults.h"
#include "chaos/report/json_fields.h"
#include "chaos/verdict/causes.h"
#include "proxy/base/array.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/plain.h"
#include "proxy/base/sorted.h"

enum { NAMED_MAX = 3, ERRORS_MIN = 3, EXAMINED_MAX = 8 };
#define ERROR_RISE 0.05 /* The share of failed requests varies by less than this. */
#define AT_ONCE_NS (100 * NS_PER_MS)
#define RECENT_NS (2 * NS_PER_S)         /* A restart or an election may take this long. */
#define MILD_DELAY_NS (20 * NS_PER_MS)   /* This is far below the usual timeouts. */
#define SHORT_DELAY_NS (100 * NS_PER_MS) /* This rarely explains a failure by itself. */

struct candidate {
    size_t step;
    uint64_t distance_ns; /* The fault ended this long before the violation. */
    bool is_mild, is_direct, meets_node, has_left_errors;
};

/* A restart is a fault of its own, unless it only ends a kill. */
static bool is_fault(const struct observations *observed, size_t index)
{
    const struct nemesis_record *record = &observed->records[index];
    const struct experiment_step *step = record->step;
    if (!nemesis_acted_ns(record) || !record->description || record->is_automatic ||
        record->is_skipped || record->is_refused || step_is_check(step->action) || step->is_final)
        return false;
    if (!step_starts_nodes(step->action))
        return !step_ends_fault(step);
    if (step_alters_nodes(step) || !record->nodes)
        return true;
    for (size_t i = index; i-- > 0;) {
        const struct nemesis_record *earlier = &observed->records[i];
        if ((earlier->nodes & record->nodes) && step_starts_nodes(earlier->step->action))
            break;
        if ((earlier->nodes & record->nodes) && step_stops_nodes(earlier->step->action) &&
            step_can_lose_data(earlier->step))
            return false;
    }
    return true;
}

static bool is_delay_within(const struct experiment_step *step, uint64_t most_ns)
{
    return step_has_link_fault(step->action) && step->fault.type == RULESET_LATENCY &&
           step->fault.latency.delay_ns + step->fault.latency.jitter_ns <= most_ns;
}

static bool is_mild(const struct nemesis_record *record)
{
    return (record->proof == NEMESIS_UNPROVED && !step_stops_nodes(record->step->action)) ||
           is_delay_within(record->step, MILD_DELAY_NS);
}

static struct candidate weigh(const struct report *report, size_t index, const char *node,
                              uint64_t at_ns)
{
    const struct experiment_cluster *cluster = &report->experiment->cluster;
    const struct nemesis_record *record = &report->observed.records[index];
    node_set nodes = report_fault_nodes(cluster, record);
    uint64_t end_ns = nodes ? 0 : report_fault_end(&report->observed, index, 0);
    bool meets_node = false;
    for (size_t i = 0; i < cluster->node_count; i++) {
        if (!node_set_has(nodes, i))
            continue;
        uint64_t own_ns = report_fault_end(&report->observed, index, i);
        end_ns = own_ns > end_ns ? own_ns : end_ns;
        meets_node |= strcmp(cluster->nodes[i], node) == 0;
    }
    struct candidate found = {index, end_ns < at_ns ? at_ns - end_ns : 0,
                              .is_mild = is_mild(record), .meets_node = meets_node};
    found.is_direct =
        !found.is_mild && !is_delay_within(record->step, SHORT_DELAY_NS) &&
        ((meets_node && found.distance_ns <= RECENT_NS) || at_ns <= record->done_ns + AT_ONCE_NS);
    return found;
}

struct errors {
    double requests, failed;
};

/* Counts the requests to the node that began in this interval while no fault was active. */
static struct errors count_errors(const struct observations *observed,
                                  const struct history *history, const char *node, uint64_t from_ns,
                                  uint64_t until_ns)
{
    const struct periods *periods = observed->periods;
    struct errors errors = {0};
    for (size_t i = 0, k = 0; history && periods && periods->count && i < history->count; i++) {
        const struct history_operation *request = &history->operations[i];
        if (request->invoke_ns < from_ns || request->settled_ns >= until_ns ||
            strcmp(request->node, node) != 0)
            continue;
        while (k + 1 < periods->count && periods->items[k].end_ns <= request->invoke_ns)
            k++;
        errors.requests += !periods->items[k].faulty;
        errors.failed += !periods->items[k].faulty && !history_is_answered(request);
    }
    return errors;
}

/* Marks the first fault since which the node has kept failing requests between the faults. The
 * candidates are in the order of the timeline. */
static void find_lasting_errors(const struct observations *observed,
                                const struct result_expectation *item, struct candidate *candidates,
                                size_t count)
{
    const struct history *history =
        item->dependencies & TEST_PROBE ? observed->probes : observed->history;
    const char *node = text_get(&item->violation.node);
    struct candidate *first = NULL;
    struct errors usual =
        count_errors(observed, history, node, 0, observed->records[candidates->step].played_ns);
    double limit = (usual.requests > 0 ? usual.failed / usual.requests : 0) + ERROR_RISE;
    for (size_t i = count - 1; i-- > 0 && count - i <= EXAMINED_MAX;) {
        struct errors after =
            count_errors(observed, history, node, observed->records[candidates[i].step].played_ns,
                         observed->records[candidates[i + 1].step].played_ns);
        if (after.failed >= ERRORS_MIN && after.failed > limit * after.requests)
            first = &candidates[i];
        else if (after.requests * ERROR_RISE >= ERRORS_MIN)
            break;
    }
    if (first)
        first->has_left_errors = true;
}

static int compare_candidates(const void *first, const void *second)
{
    const struct candidate *a = first, *b = second;
    if (a->is_mild != b->is_mild)
        return a->is_mild - b->is_mild;
    if (a->is_direct != b->is_direct)
        return b->is_direct - a->is_direct;
    if (a->has_left_errors != b->has_left_errors)
        return b->has_left_errors - a->has_left_errors;
    return COMPARE(a->distance_ns, b->distance_ns) ?: COMPARE(b->step, a->step);
}

static json_t *encode(const struct observations *observed, size_t index)
{
    struct text description = {0};
    report_describe_fault(&observed->records[index], &description);
    char *plain = plain_copy(text_get(&description), PLAIN_LINE);
    json_t *fault =
        json_pack("{s:I, s:s, s:I}", "step", (json_int_t)index, "fault", plain, "time_ns",
                  (json_int_t)(nemesis_acted_ns(&observed->records[index]) - observed->start_ns));
    free(plain);
    text_free(&description);
    return fault;
}

void blame_find_faults(const struct report *report, const json_t *power_loss,
                       struct result_expectation *item)
{
    struct result_violation *violation = &item->violation;
    const struct observations *observed = &report->observed;
    uint64_t at_ns = observed->start_ns + (uint64_t)violation->time_ns;
    uint64_t loss_ns = power_loss ? observed->start_ns + number_of(power_loss, "time_ns") : 0;
    struct candidate *ranked = NULL;
    size_t count = 0;
    json_decref(violation->faults);
    violation->faults = NULL;
    for (size_t i = 0; violation->time_ns && i < observed->record_count; i++) {
        const struct nemesis_record *record = &observed->records[i];
        if (!is_fault(observed, i) || nemesis_acted_ns(record) > at_ns)
            continue;
        struct candidate found = weigh(report, i, text_get(&violation->node), at_ns);
        /* Damage to a disk outlasts its fault. */
        if (record->played_ns <= loss_ns && loss_ns <= record->done_ns)
            found.distance_ns = 0;
        ARRAY_APPEND(ranked, count, found);
    }
    if (!ranked)
        return;
    if (causes_is_lack_of_service(item))
        find_lasting_errors(observed, item, ranked, count);
    qsort(ranked, count, sizeof(*ranked), compare_candidates);
    /* A fault on another node may merely have interrupted the measurement of an outage. */
    bool is_clear = ranked->is_direct && (ranked->meets_node || !causes_is_lack_of_service(item));
    violation->faults = json_array();
    for (size_t i = 0; i < count && json_array_size(violation->faults) < NAMED_MAX; i++) {
        bool is_recent = ranked[i].distance_ns <= RECENT_NS;
        if (i == 0 || ranked[i].has_left_errors ||
            (is_clear ? is_recent && !ranked[i].is_mild : is_recent || !ranked[i].is_mild))
            json_array_append_new(violation->faults, encode(observed, ranked[i].step));
    }
    free(ranked);
}
