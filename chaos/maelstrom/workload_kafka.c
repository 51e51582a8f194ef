/* In the kafka workload, clients send messages to keyed logs and poll them from their own offsets.
 *
 * A client follows a few logs and commits what it has polled. Occasionally it switches logs and
 * requests their committed offsets. Like Maelstrom's client, it still starts at 0, so a wrong
 * committed offset is only a warning. Finally, each client polls every log to its end.
 *
 * check_offsets checks the offsets of messages. Maelstrom demands less real-time order than that
 * checker: only each client's own sends must advance. The history therefore has no times, and this
 * file checks the rules for a single client. */
#include "chaos/maelstrom/world.h"
#include "proxy/base/array.h"

enum { SEND, POLL, COMMIT, LIST };
enum { FOLLOWED = 3, FOLLOWED_LAST = 32, POLLS_PER_CHOICE = 8 };
#define CRASH_NS (30 * NS_PER_S)
#define STALL_TIMEOUT_NS (10 * NS_PER_S) /* for final polls that find nothing new */
#define LAST_POLLS_NS (120 * NS_PER_S)

struct log {
    int64_t highest;       /* the highest acknowledged offset, or -1 */
    uint64_t committed_ns; /* the time of the first commit */
    int64_t furthest;      /* the highest offset that a client has reached */
    bool exhausted;        /* A final poll has reached the end of the log. */
    struct sent {
        size_t operation;
        bool polled;
    } *sent; /* indexed by message - 1 */
    size_t count;
};

struct consumer {
    struct position {
        size_t key;
        int64_t offset;
    } *positions; /* During the final polls, this is the queue of unfinished logs. */
    size_t count;
    size_t empty_polls; /* the number of positions polled since the last progress */
    uint64_t progress_ns;
    bool finishing;
};

struct kafka {
    struct log *logs;
    size_t log_count, consumer_count;
    uint64_t crash_ns;
    struct consumer consumers[];
};

static void begin(struct maelstrom *test)
{
    size_t count = test->options->concurrency;
    struct kafka *self = test->state =
        memory_allocate_zeroed(1, sizeof(*self) + count * sizeof(struct consumer));
    self->consumer_count = count;
    self->crash_ns = CRASH_NS / count;
    for (size_t i = 0; i < count; i++)
        self->consumers[i].positions = memory_allocate_zeroed(FOLLOWED, sizeof(struct position));
}

static void free_state(void *state)
{
    struct kafka *self = state;
    for (size_t i = 0; i < self->log_count; i++)
        free(self->logs[i].sent);
    for (size_t i = 0; i < self->consumer_count; i++)
        free(self->consumers[i].positions);
    free(self->logs);
    free(self);
}

static struct log *log_at(struct kafka *self, size_t key)
{
    while (self->log_count <= key) {
        ARRAY_APPEND(self->logs, self->log_count,
                     (struct log){.highest = -1, .committed_ns = SIM_NEVER});
    }
    return &self->logs[key];
}

/* Returns NULL if no client has used this key. */
static struct log *log_named(const struct kafka *self, struct raw key)
{
    uint64_t number = (uint64_t)raw_integer(raw_inside(key), -1);
    return number < self->log_count ? &self->logs[number] : NULL;
}

static struct raw member_of(struct raw object, size_t key)
{
    char name[HISTORY_KEY_MAX];
    snprintf(name, sizeof(name), "%zu", key);
    return raw_member(object, name);
}

/* ---- requests -------------------------------------------------------------------------------- */

/* Only the last FOLLOWED_LAST positions are polled. */
static size_t first_polled(const struct consumer *consumer)
{
    return consumer->count > FOLLOWED_LAST ? consumer->count - FOLLOWED_LAST : 0;
}

static void ask_poll(struct maelstrom_client *client, const struct consumer *consumer)
{
    struct text offsets = {0};
    for (size_t i = first_polled(consumer); i < consumer->count; i++)
        text_append(&offsets, "%s\"%zu\":%" PRId64, offsets.length ? "," : "",
                    consumer->positions[i].key, consumer->positions[i].offset);
    maelstrom_request(client, POLL, "\"offsets\":{%s}", text_get(&offsets));
    text_free(&offsets);
}

static const struct position *find_position(const struct position *positions, size_t count,
                                            size_t key)
{
    for (size_t i = 0; i < count; i++)
        if (positions[i].key == key)
            return &positions[i];
    return NULL;
}

static void follow_others(struct maelstrom_client *client, struct consumer *consumer)
{
    struct position next[FOLLOWED] = {0};
    struct text keys = {0};
    size_t count = 0;
    for (size_t i = 0; i < FOLLOWED; i++) {
        size_t key = maelstrom_draw_key(client->test, NULL);
        const struct position *before = find_position(consumer->positions, consumer->count, key);
        if (find_position(next, count, key))
            continue;
        text_append(&keys, "%s\"%zu\"", count ? "," : "", key);
        next[count++] = (struct position){key, before ? before->offset : 0};
    }
    memcpy(consumer->positions, next, sizeof(next));
    consumer->count = count;
    maelstrom_request(client, LIST, "\"keys\":[%s]", text_get(&keys));
    text_free(&keys);
}

static void ask_send(struct maelstrom *test, struct maelstrom_client *client)
{
    size_t message, key = maelstrom_draw_key(test, &message);
    struct log *log = log_at(test->state, key);
    maelstrom_request(client, SEND, "\"key\":\"%zu\",\"msg\":%zu", key, message);
    ARRAY_APPEND(log->sent, log->count, (struct sent){.operation = client->operation});
}

static void send_request(struct maelstrom *test, struct maelstrom_client *client)
{
    struct kafka *self = test->state;
    struct consumer *consumer = &self->consumers[client->index];
    if (test->events.now_ns - test->phase_ns > self->crash_ns) {
        self->crash_ns += CRASH_NS / self->consumer_count;
        consumer->count = 0;
        maelstrom_replace_client(client);
    }
    if (maelstrom_draw(test, 2))
        ask_send(test, client);
    else if (maelstrom_draw(test, POLLS_PER_CHOICE) == 0 || consumer->count == 0)
        follow_others(client, consumer);
    else
        ask_poll(client, consumer);
}

static void follow_all(struct maelstrom *test, struct consumer *consumer)
{
    struct kafka *self = test->state;
    *consumer =
        (struct consumer){.positions = memory_resize(consumer->positions, self->log_count + 1,
                                                     sizeof(struct position)),
                          .progress_ns = test->events.now_ns,
                          .finishing = true};
    for (size_t key = 0; key < self->log_count; key++)
        if (self->logs[key].count > 0)
            consumer->positions[consumer->count++] = (struct position){key, 0};
}

/* Removes the logs that the last poll finished, and requeues the others that it covered. */
static void requeue(struct kafka *self, struct consumer *consumer)
{
    struct position again[FOLLOWED_LAST];
    size_t waiting = first_polled(consumer), count = 0;
    for (size_t i = waiting; i < consumer->count; i++)
        if (consumer->positions[i].offset <= log_at(self, consumer->positions[i].key)->highest)
            again[count++] = consumer->positions[i];
    memmove(consumer->positions + count, consumer->positions, waiting * sizeof(*again));
    memcpy(consumer->positions, again, count * sizeof(*again));
    consumer->count = waiting + count;
    consumer->empty_polls += count;
}

static bool send_final(struct maelstrom *test, struct maelstrom_client *client)
{
    struct kafka *self = test->state;
    struct consumer *consumer = &self->consumers[client->index];
    if (!consumer->finishing) {
        maelstrom_replace_client(client);
        follow_all(test, consumer);
    }
    if (consumer->count == 0 || test->events.now_ns - consumer->progress_ns > STALL_TIMEOUT_NS ||
        test->events.now_ns - test->phase_ns > LAST_POLLS_NS)
        return false;
    if (consumer->empty_polls > consumer->count)
        consumer->empty_polls = 0;
    else
        ask_poll(client, consumer);
    return true;
}

/* ---- responses ------------------------------------------------------------------------------- */

static bool are_messages(struct raw logs)
{
    struct raw key, list, pair, parts[2];
    bool fits = raw_is_object(logs);
    while (fits && raw_next(&logs, &key) && raw_next(&logs, &list)) {
        fits = raw_is_array(list) || raw_is_null(list);
        while (fits && raw_next(&list, &pair))
            fits = raw_tuple(pair, parts, 2) && raw_integer(parts[0], INT64_MAX) < INT64_MAX;
    }
    return fits;
}

static bool are_offsets(struct raw offsets)
{
    struct raw key, offset;
    bool fits = raw_is_object(offsets);
    while (fits && raw_next(&offsets, &key) && raw_next(&offsets, &offset))
        fits = raw_is_integer(offset);
    return fits;
}

static bool next_message(struct raw *list, int64_t *offset, int64_t *message)
{
    struct raw pair, parts[2];
    if (!raw_next(list, &pair) || !raw_tuple(pair, parts, 2))
        return false;
    *offset = raw_integer(parts[0], 0);
    *message = raw_integer(parts[1], -1); /* No client sends -1. */
    return true;
}

static void learn_poll(struct maelstrom *test, struct maelstrom_client *client, struct raw logs)
{
    struct kafka *self = test->state;
    struct consumer *consumer = &self->consumers[client->index];
    struct text offsets = {0};
    for (size_t i = first_polled(consumer); i < consumer->count; i++) {
        struct position *position = &consumer->positions[i];
        int64_t before = position->offset, offset, message;
        for (struct raw list = member_of(logs, position->key);
             next_message(&list, &offset, &message);)
            position->offset = offset < position->offset ? position->offset : offset + 1;
        struct log *log = log_at(self, position->key);
        log->furthest = position->offset > log->furthest ? position->offset : log->furthest;
        log->exhausted |= consumer->finishing && logs.length &&
                          (position->offset == before || position->offset > log->highest);
        if (position->offset > before)
            text_append(&offsets, "%s\"%zu\":%" PRId64, offsets.length ? "," : "", position->key,
                        position->offset - 1);
    }
    if (offsets.length) {
        consumer->progress_ns = test->events.now_ns;
        consumer->empty_polls = 0;
    }
    if (consumer->finishing)
        requeue(self, consumer);
    else if (offsets.length)
        maelstrom_request(client, COMMIT, "\"offsets\":{%s}", text_get(&offsets));
    text_free(&offsets);
}

static void learn_commit(struct maelstrom *test, struct raw offsets)
{
    for (struct raw key, offset; raw_next(&offsets, &key) && raw_next(&offsets, &offset);) {
        struct log *log = log_named(test->state, key);
        if (log && log->committed_ns == SIM_NEVER)
            log->committed_ns = test->events.now_ns;
    }
}

static void learn_list(struct maelstrom *test, const struct maelstrom_operation *list)
{
    const struct kafka *self = test->state;
    for (struct raw keys = raw_member(raw_of(list->request), "keys"), key; raw_next(&keys, &key);) {
        const struct log *log = log_named(self, key);
        if (log &&
            raw_integer(member_of(list->result, (size_t)(log - self->logs)), 0) > log->furthest)
            maelstrom_doubt(test, CHECK_FAIL,
                            "%s lists an offset for %.*s that no client had reached",
                            maelstrom_node_name(test, list->node), RAW_PRINT(key));
        if (log && log->committed_ns < list->begun_ns &&
            !member_of(list->result, (size_t)(log - self->logs)).length)
            maelstrom_doubt(
                test, CHECK_UNKNOWN,
                "%s lists no offset for %.*s at %.3f s, although one had been committed",
                maelstrom_node_name(test, list->node), RAW_PRINT(key),
                maelstrom_seconds(list->begun_ns));
    }
}

static void learn(struct maelstrom *test, struct maelstrom_client *client,
                  const struct maelstrom_operation *operation)
{
    size_t function = maelstrom_function_of(test, operation);
    struct raw request = raw_of(operation->request);
    struct log *log = log_named(test->state, raw_member(request, "key"));
    if (function == POLL)
        learn_poll(test, client, operation->result);
    else if (function == COMMIT && operation->outcome == HISTORY_OK)
        learn_commit(test, raw_member(request, "offsets"));
    else if (function == LIST && operation->outcome == HISTORY_OK)
        learn_list(test, operation);
    else if (log && raw_integer(operation->result, -1) > log->highest)
        log->highest = raw_integer(operation->result, -1);
}

/* ---- checking -------------------------------------------------------------------------------- */

/* Returns a history entry whose `client` holds the operation's index. */
static struct history_operation entry_of(const struct maelstrom *test, size_t index,
                                         enum history_function function, struct raw key)
{
    struct history_operation entry =
        maelstrom_history_operation(test, &test->operations[index], function);
    snprintf(entry.key, sizeof(entry.key), "log %.*s", RAW_PRINT(key));
    entry.client = (uint32_t)index;
    entry.invoke_ns = 0;
    return entry;
}

static void add_poll(struct maelstrom *test, size_t index, struct raw key, struct raw list)
{
    struct kafka *self = test->state;
    struct history_operation poll = entry_of(test, index, HISTORY_POLL, key);
    struct log *log = log_named(self, key);
    struct raw asked = raw_member(raw_of(test->operations[index].request), "offsets");
    int64_t from = log ? raw_integer(member_of(asked, (size_t)(log - self->logs)), 0) : 0;
    int64_t *pairs = memory_allocate_zeroed(list.length / 2 + 2, sizeof(*pairs));
    size_t count = 0;
    for (; next_message(&list, &pairs[count], &pairs[count + 1]); count += 2)
        if (log && (uint64_t)pairs[count + 1] - 1 < log->count)
            log->sent[pairs[count + 1] - 1].polled = true;
    if (count > 0 && pairs[0] < from &&
        maelstrom_conclude(test, CHECK_FAIL,
                           "a poll of %s on %s from offset %" PRId64 " goes back to %" PRId64,
                           poll.key, poll.node, from, pairs[0]))
        maelstrom_blame(test, index);
    poll.value = from > 0 ? from : pairs[0]; /* Maelstrom lets a first poll begin anywhere */
    poll.list_index = history_add_list(&test->results.history, pairs, count);
    history_add(&test->results.history, &poll);
    free(pairs);
}

static void add_operation(struct maelstrom *test, size_t index)
{
    const struct maelstrom_operation *operation = &test->operations[index];
    if (maelstrom_function_of(test, operation) == SEND) {
        struct history_operation send =
            entry_of(test, index, HISTORY_SEND, raw_member(raw_of(operation->request), "key"));
        send.value = maelstrom_request_integer(operation, "msg");
        send.offset = raw_integer(operation->result, HISTORY_NIL);
        history_add(&test->results.history, &send);
    } else if (maelstrom_function_of(test, operation) == POLL) {
        for (struct raw logs = operation->result, key, list;
             raw_next(&logs, &key) && raw_next(&logs, &list);)
            add_poll(test, index, key, list);
    }
}

/* `latest` is a zeroed scratch array for the index + 1 of each process's last send. */
static void check_sends(struct maelstrom *test, size_t key, size_t *latest)
{
    struct kafka *self = test->state;
    const struct log *log = log_at(self, key);
    for (size_t i = 0; i < log->count; i++) {
        size_t index = log->sent[i].operation;
        const struct maelstrom_operation *send = &test->operations[index];
        const char *node = maelstrom_node_name(test, send->node);
        size_t before = latest[send->process];
        if (send->outcome != HISTORY_OK)
            continue;
        if (before &&
            raw_integer(send->result, 0) < raw_integer(test->operations[before - 1].result, 0) &&
            maelstrom_conclude(
                test, CHECK_FAIL,
                "%s put a client's message %zu before that client's earlier message in log \"%zu\"",
                node, i + 1, key)) {
            maelstrom_blame(test, before - 1);
            maelstrom_blame(test, index);
        }
        if (!log->sent[i].polled &&
            maelstrom_conclude(
                test, log->exhausted ? CHECK_FAIL : CHECK_UNKNOWN,
                "no poll found message %zu of log \"%zu\", which %s acknowledged at offset %.*s%s",
                i + 1, key, node, RAW_PRINT(send->result),
                log->exhausted ? "" : ", but the final polls did not reach the end of the log"))
            maelstrom_blame(test, index);
        latest[send->process] = index + 1;
    }
    for (size_t i = 0; i < log->count; i++)
        latest[test->operations[log->sent[i].operation].process] = 0;
}

static void check(struct maelstrom *test)
{
    const struct kafka *self = test->state;
    struct check_result result = {0};
    size_t *latest = memory_allocate_zeroed(test->processes, sizeof(*latest));
    for (size_t i = 0; i < test->operation_count; i++)
        add_operation(test, i);
    check_offsets(&test->results.history, &result);
    if (result.verdict != CHECK_PASS &&
        maelstrom_conclude(test, result.verdict, "%s", result.summary))
        for (size_t i = 0; i < result.evidence_count; i++)
            maelstrom_blame(test, test->results.history.operations[result.evidence[i]].client);
    for (size_t key = 0; key < self->log_count; key++)
        check_sends(test, key, latest);
    for (size_t i = 0; i < self->consumer_count; i++)
        if (self->consumers[i].count > 0)
            maelstrom_doubt(test, CHECK_UNKNOWN,
                            "the final polls on %s miss the end of log \"%zu\"; Maelstrom only "
                            "requires that some node has it",
                            maelstrom_node_name(test, test->clients[i].node),
                            self->consumers[i].positions[0].key);
    maelstrom_conclude(test, CHECK_PASS,
                       "%zu messages were polled, each at one offset and in order",
                       test->results.by_function[SEND].ok);
    free(latest);
}

const struct maelstrom_workload maelstrom_kafka = {
    .name = "kafka",
    .functions = {{"send", "offset", raw_is_integer, .shape = "an integer"},
                  {"poll", "msgs", are_messages, "{KEY: [[OFFSET, MESSAGE], ...]}", .reads = true},
                  {"commit_offsets", .follows = true},
                  {"list_committed_offsets", "offsets", are_offsets, "{KEY: OFFSET}", .reads = true,
                   .optional = true}},
    .begin = begin,
    .free_state = free_state,
    .send_request = send_request,
    .learn = learn,
    .send_final = send_final,
    .check = check,
};
