/* Checks a queue by counting. The enqueues and deliveries of each message are put in order of time:
 * an enqueue counts from when it began, and a delivery from when it ended. Each delivery then takes
 * one of the enqueues before it. A delivery that finds none left is a repetition, or is unexpected
 * if there never was one. An acknowledged enqueue that is left over at the end is lost. */
#include <stdlib.h>

#include "chaos/check/checker.h"
#include "chaos/check/data/collections.h"
#include "chaos/check/violation.h"
#include "proxy/base/sorted.h"
#include "proxy/base/text.h"

enum event_kind { ACKNOWLEDGED, UNKNOWN, REFUSED, DELIVERED };

struct event {
    int64_t message;
    uint64_t time_ns;
    enum event_kind kind;
    size_t operation; /* SIZE_MAX for a message of the final drain */
};

static int compare_events(const void *left, const void *right)
{
    const struct event *a = left, *b = right;
    int order = COMPARE(a->message, b->message) ?: COMPARE(a->time_ns, b->time_ns);
    return order ?: COMPARE(a->kind, b->kind);
}

/* Returns the number of events. *open counts the dequeues that may have taken a message. */
static size_t collect_events(const struct history *history, struct event *events, size_t *open)
{
    const struct history_final *final = &history->final;
    uint64_t drained_ns = check_final_ns(history);
    size_t count = 0;
    *open = final->unanswered;
    for (size_t i = 0; i < history->count; i++) {
        const struct history_operation *operation = &history->operations[i];
        bool ok = operation->outcome == HISTORY_OK, unknown = operation->outcome == HISTORY_UNKNOWN;
        enum event_kind kind = ok && operation->return_ns <= drained_ns ? ACKNOWLEDGED
                               : ok || unknown                          ? UNKNOWN
                                                                        : REFUSED;
        if (operation->function == HISTORY_ENQUEUE)
            events[count++] = (struct event){operation->value, operation->invoke_ns, kind, i};
        else if (operation->function == HISTORY_DEQUEUE && ok && operation->value != HISTORY_NIL)
            events[count++] = (struct event){operation->value, operation->return_ns, DELIVERED, i};
        else
            *open += operation->function == HISTORY_DEQUEUE && unknown;
    }
    for (size_t i = 0; i < final->count; i++)
        events[count++] = (struct event){final->values[i], drained_ns, DELIVERED, SIZE_MAX};
    return count;
}

/* Keeps the lower one of two indexes plus 1. A history is in the order of invocation. */
static void keep_first(size_t *first, size_t operation)
{
    if (operation != SIZE_MAX && (!*first || operation + 1 < *first))
        *first = operation + 1;
}

static void count_message(const struct event *events, size_t count, struct check_set *result)
{
    size_t enqueued = 0, waiting = 0, required = 0, delivered = 0, taken = 0, fulfilled = 0;
    size_t last_acknowledged = SIZE_MAX, refused = SIZE_MAX;
    for (const struct event *event = events; event < events + count; event++) {
        if (event->kind == REFUSED) {
            result->refused++;
            refused = event->operation;
        } else if (event->kind != DELIVERED) {
            bool acknowledged = event->kind == ACKNOWLEDGED;
            result->acknowledged += acknowledged;
            result->unknown += !acknowledged;
            last_acknowledged = acknowledged ? event->operation : last_acknowledged;
            enqueued++, waiting++, required += acknowledged;
        } else if (enqueued == 0) {
            result->unexpected++;
            check_set_note(result, event->operation != SIZE_MAX ? event->operation : refused);
        } else {
            if (delivered++ > 0)
                keep_first(&result->repeating_dequeue, event->operation);
            result->twice += waiting == 0;
            taken += waiting > 0, waiting -= waiting > 0;
            fulfilled += required > 0, required -= required > 0;
        }
    }
    result->there += delivered > 0;
    result->repeated += delivered > 1 ? delivered - 1 : 0;
    result->recovered += taken - fulfilled;
    result->lost += required;
    if (required > 0 && result->read) {
        check_set_note(result, last_acknowledged);
        keep_first(&result->lost_write, last_acknowledged);
    }
}

void check_queue(const struct history *history, struct check_set *result)
{
    struct event *events =
        memory_allocate_zeroed(history->count + history->final.count + 1, sizeof(*events));
    size_t open, count = collect_events(history, events, &open);
    *result = (struct check_set){.read = history->final.read};
    qsort(events, count, sizeof(*events), compare_events);
    for (size_t first = 0, end = 0; first < count; first = end) {
        while (end < count && events[end].message == events[first].message)
            end++;
        count_message(events + first, end - first, result);
    }
    result->excused = result->read && open < result->lost ? open : result->lost;
    result->lost -= result->excused;
    free(events);
}

static bool is_queue(const struct history *history, struct check_result *result)
{
    return check_understands(history,
                             CHECK_FUNCTION(HISTORY_ENQUEUE) | CHECK_FUNCTION(HISTORY_DEQUEUE),
                             true, "a queue", result);
}

void check_queue_history(const struct history *history, struct check_result *result)
{
    struct checker checker = {.result = result};
    struct check_set queue;
    struct text summary = {0};
    if (!is_queue(history, result))
        return;
    check_queue(history, &queue);
    for (size_t i = 0; i < queue.evidence_count; i++)
        checker_add_evidence(&checker, queue.evidence[i]);
    bool failed = queue.lost + queue.unexpected > 0;
    check_set_summarize(&queue, "message", "delivered", &summary);
    if (queue.twice > 0)
        text_append(&summary, "; %zu %s delivered again", CHECK_WERE(queue.twice));
    if (queue.excused > 0)
        text_append(&summary, "; %zu %s not delivered, but %s", CHECK_WERE(queue.excused),
                    queue.read ? "an unanswered dequeue may have removed each"
                               : "the queue was not drained at the end");
    if (!failed && queue.acknowledged == 0)
        checker_untested(&checker, CAUSE_DRAWN_FAULTS, "no enqueue was acknowledged");
    else
        checker_conclude(&checker,
                         failed              ? CAUSE_VIOLATION
                         : queue.excused > 0 ? CAUSE_CHECKER_LIMIT
                                             : CAUSE_NONE,
                         "%s", text_get(&summary));
    text_free(&summary);
}

/* In a run each message is new, so a second enqueue of it is a retry and does not excuse a second
 * delivery. */
void checker_once(struct checker *checker)
{
    struct check_set queue;
    if (!is_queue(checker->history, checker->result))
        return;
    check_queue(checker->history, &queue);
    if (queue.read)
        violation_set_final_read(checker);
    if (queue.repeating_dequeue)
        violation_offer(checker, queue.repeating_dequeue - 1);
    for (size_t i = 0; !queue.repeated && i < queue.evidence_count; i++)
        if (checker->history->operations[queue.evidence[i]].function == HISTORY_DEQUEUE)
            violation_offer(checker, queue.evidence[i]);
    if (queue.repeated > 0)
        checker_conclude(checker_classify(checker, "duplicate"), CAUSE_VIOLATION,
                         "%zu messages were delivered again", queue.repeated);
    else if (queue.unexpected > 0)
        checker_conclude(checker_classify(checker, "unwritten-value"), CAUSE_VIOLATION,
                         "%zu delivered messages had been refused or were never enqueued",
                         queue.unexpected);
    else if (!queue.read)
        checker_untested(checker, CAUSE_NO_SERVICE, "the queue was not drained at the end");
    else if (queue.there == 0)
        checker_untested(checker, CAUSE_DRAWN_FAULTS, "no message was delivered");
    else
        checker_conclude(checker, CAUSE_NONE, "none of %zu messages was delivered twice",
                         queue.there);
}
