#include "tests/unit/chaos/check/oracle_streams.h"

/* ---- queues ---- */

struct delivery {
    int64_t message; /* HISTORY_NIL: an unanswered dequeue, which may have taken anything */
    uint64_t at_ns;
};

/* Tries every way to give each acknowledged enqueue, from `index` on, a delivery of its own. */
static bool queue_assign(const struct history *history, size_t index,
                         const struct delivery *deliveries, size_t count, unsigned used)
{
    if (index == history->count)
        return true;
    const struct history_operation *enqueue = &history->operations[index];
    if (!is(enqueue, HISTORY_ENQUEUE, HISTORY_OK))
        return queue_assign(history, index + 1, deliveries, count, used);
    for (size_t i = 0; i < count; i++)
        if (!(used >> i & 1) && deliveries[i].at_ns >= enqueue->invoke_ns &&
            (deliveries[i].message == enqueue->value || deliveries[i].message == HISTORY_NIL) &&
            queue_assign(history, index + 1, deliveries, count, used | 1U << i))
            return true;
    return false;
}

static void draw_queue(struct trial *trial)
{
    int64_t *queue = memory_allocate_zeroed(OPERATIONS_MAX, sizeof(*queue));
    size_t length = 0;
    for (int64_t left = 2 + pick(trial, 6); left > 0; left--) {
        bool enqueues = !chance(trial, 3);
        int64_t head = length > 0 ? queue[0] : HISTORY_NIL;
        int64_t value = enqueues || chance(trial, 8) ? pick(trial, VALUES) : head;
        if (!takes_effect(
                trial, draw_operation(trial, enqueues ? HISTORY_ENQUEUE : HISTORY_DEQUEUE, value)))
            continue;
        if (enqueues)
            queue[length++] = value;
        else if (length > 0)
            memmove(queue, queue + 1, --length * sizeof(*queue));
    }
    bool drained = !chance(trial, 4);
    trial->history.final = (struct history_final){
        .read = drained, .at_ns = END_NS, .values = queue, .count = drained ? length : 0};
    history_sort(&trial->history);
}

enum check_verdict run_queue(struct trial *trial)
{
    const struct history *history = &trial->history;
    struct delivery deliveries[2 * OPERATIONS_MAX];
    size_t count = 0;
    bool invented = false, tested = false;
    draw_queue(trial);
    check_queue_history(history, &trial->result);
    for (size_t i = 0; i < history->final.count; i++)
        deliveries[count++] = (struct delivery){history->final.values[i], END_NS};
    foreach (operation, history) {
        tested |= is(operation, HISTORY_ENQUEUE, HISTORY_OK);
        if (is(operation, HISTORY_DEQUEUE, HISTORY_OK) && operation->value != HISTORY_NIL)
            deliveries[count++] = (struct delivery){operation->value, operation->return_ns};
    }
    for (size_t i = 0; i < count; i++) {
        bool enqueued = false;
        foreach (enqueue, history)
            enqueued |= is_possible(enqueue, HISTORY_ENQUEUE) &&
                        enqueue->value == deliveries[i].message &&
                        enqueue->invoke_ns <= deliveries[i].at_ns;
        invented |= !enqueued;
    }
    bool all_delivered = queue_assign(history, 0, deliveries, count, 0);
    foreach (dequeue, history)
        if (is(dequeue, HISTORY_DEQUEUE, HISTORY_UNKNOWN))
            deliveries[count++] = (struct delivery){HISTORY_NIL, END_NS};
    bool lost = history->final.read && !queue_assign(history, 0, deliveries, count, 0);
    return verdict_of(invented || lost, tested && all_delivered);
}

/* ---- logs ---- */

enum { OFFSETS = 2 * OPERATIONS_MAX + 2, LOG_VALUES = 5 };

struct log_model {
    const struct history *history;
    bool covered[OFFSETS];                 /* A report says what is there, or that nothing is. */
    uint64_t done_ns[OFFSETS][LOG_VALUES]; /* when the entry was known to exist; 0: no entry */
    uint64_t begun_ns[LOG_VALUES];
    unsigned sends[LOG_VALUES];
};

static void log_report(struct log_model *log, int64_t offset, int64_t message, uint64_t at_ns)
{
    uint64_t *done_ns = &log->done_ns[offset][message];
    *done_ns = *done_ns && *done_ns < at_ns ? *done_ns : at_ns;
}

static bool log_is_possible(const struct log_model *log)
{
    unsigned entries[LOG_VALUES] = {0};
    uint64_t latest_ns = 0;
    for (size_t offset = 0; offset < OFFSETS; offset++) {
        uint64_t before_ns = latest_ns;
        unsigned here = 0;
        for (size_t message = 0; message < LOG_VALUES; message++) {
            uint64_t done_ns = log->done_ns[offset][message], begun_ns = log->begun_ns[message];
            if (!done_ns)
                continue;
            if (++entries[message] > log->sends[message] || (++here > 1 && log->covered[offset]) ||
                done_ns < before_ns || done_ns < begun_ns)
                return false;
            latest_ns = begun_ns > latest_ns ? begun_ns : latest_ns;
        }
    }
    return true;
}

/* Tries every offset for each send, from `index` on, that was acknowledged without one. */
static bool log_place(const struct log_model *log, size_t index)
{
    if (!log_is_possible(log) || index == log->history->count)
        return log_is_possible(log);
    const struct history_operation *send = &log->history->operations[index];
    if (!is(send, HISTORY_SEND, HISTORY_OK) || send->expected != HISTORY_NIL)
        return log_place(log, index + 1);
    for (int64_t offset = 0; offset < OFFSETS; offset++) {
        bool later_gap = offset > 0 && !log->covered[offset] && !log->covered[offset - 1];
        if (later_gap || (log->covered[offset] && !log->done_ns[offset][send->value]))
            continue;
        struct log_model next = *log;
        log_report(&next, offset, send->value, send->return_ns);
        if (log_place(&next, index + 1))
            return true;
    }
    return false;
}

static void draw_poll(struct trial *trial, const int64_t *entries, size_t length)
{
    int64_t list[2 * OFFSETS], from = chance(trial, 2) ? 0 : pick(trial, length + 1);
    size_t count = 0;
    for (size_t i = (size_t)from; i < length && !chance(trial, 8); i++) {
        if (entries[i] == HISTORY_NIL || chance(trial, 15))
            continue;
        list[count++] = chance(trial, 25) ? pick(trial, length) : (int64_t)i;
        list[count++] = chance(trial, 25) ? pick(trial, LOG_VALUES) : entries[i];
    }
    int64_t stored = history_add_list(&trial->history, list, count);
    draw_operation(trial, HISTORY_POLL, from)->expected = stored;
}

static void draw_log(struct trial *trial)
{
    int64_t entries[OFFSETS], blind = pick(trial, 3); /* never, sometimes or always */
    size_t length = 0;
    for (int64_t left = 3 + pick(trial, 5); left > 0; left--) {
        if (chance(trial, 3) || left == 1) {
            draw_poll(trial, entries, length);
            continue;
        }
        if (chance(trial, 8))
            entries[length++] = HISTORY_NIL;
        struct history_operation *send =
            draw_operation(trial, HISTORY_SEND, pick(trial, LOG_VALUES));
        int64_t offset = chance(trial, 15) ? pick(trial, length + 1) : (int64_t)length;
        send->expected = pick(trial, 2) < blind ? HISTORY_NIL : offset;
        if (takes_effect(trial, send))
            entries[length++] = send->value;
    }
    history_sort(&trial->history);
}

/* Returns whether the poll is in order and has each reported entry of its range. */
static bool log_poll_is_complete(const struct log_model *log, const struct history_operation *poll)
{
    size_t count;
    const int64_t *list = history_list(log->history, poll, &count);
    bool returned[OFFSETS] = {0};
    for (size_t i = 0; i < count; i += 2) {
        returned[list[i]] = true;
        if (i > 0 && list[i] <= list[i - 2])
            return false;
    }
    for (int64_t offset = poll->value; count > 0 && offset <= list[count - 2]; offset++)
        for (size_t message = 0; message < LOG_VALUES; message++)
            if (log->done_ns[offset][message] && !returned[offset])
                return false;
    return true;
}

enum check_verdict run_log(struct trial *trial)
{
    struct log_model log = {.history = &trial->history};
    bool polled[LOG_VALUES] = {0}, wrong = false, tested = false;
    draw_log(trial);
    check_offsets(&trial->history, &trial->result);
    foreach (operation, log.history) {
        size_t count = 0;
        const int64_t *list = is(operation, HISTORY_POLL, HISTORY_OK)
                                  ? history_list(log.history, operation, &count)
                                  : NULL;
        for (size_t i = 0; i < count; i += 2) {
            log_report(&log, list[i], list[i + 1], operation->return_ns);
            polled[list[i + 1]] = log.covered[list[i]] = true;
        }
        for (int64_t offset = operation->value; count > 0 && offset <= list[count - 2]; offset++)
            log.covered[offset] = true;
        if (is_possible(operation, HISTORY_SEND) && log.sends[operation->value]++ == 0)
            log.begun_ns[operation->value] = operation->invoke_ns;
        if (is(operation, HISTORY_SEND, HISTORY_OK) && operation->expected != HISTORY_NIL) {
            log_report(&log, operation->expected, operation->value, operation->return_ns);
            log.covered[operation->expected] = true;
        }
    }
    foreach (operation, log.history) {
        wrong |= is(operation, HISTORY_POLL, HISTORY_OK) && !log_poll_is_complete(&log, operation);
        tested |= is(operation, HISTORY_SEND, HISTORY_OK) && polled[operation->value];
    }
    return verdict_of(wrong || !log_place(&log, 0), tested);
}
