#include "tests/unit/chaos/maelstrom/nodes.h"

struct rig rig;
struct lie lie;

static bool is(const char *behaviour)
{
    return strcmp(rig.options.bin, behaviour) == 0;
}

bool has_type(struct raw body, const char *type)
{
    return raw_is_string(raw_member(body, "type"), type);
}

int64_t number_in(struct raw body, const char *member)
{
    return raw_integer(raw_member(body, member), 0);
}

static const char *listed(const struct text *values, size_t from)
{
    return values->length > from ? values->data + from + 1 : "";
}

static size_t key_of(struct raw key)
{
    int64_t number = raw_integer(key, raw_integer(raw_inside(key), -1));
    assert_in_range(number, 0, KEYS - 1);
    return (size_t)number;
}

void send_message(struct node *node, struct raw dest, const char *format, ...)
{
    struct text line = {0};
    va_list arguments;
    text_append(&line, "{\"src\":\"%s\",\"dest\":\"%.*s\",\"body\":{",
                maelstrom_node_name(rig.test, node->index), RAW_PRINT(dest));
    va_start(arguments, format);
    text_append_va(&line, format, arguments);
    va_end(arguments);
    text_append(&line, "}}");
    maelstrom_take_line(rig.test, node->index, line.data, line.length);
    text_free(&line);
}

int64_t await_answer(struct job *job)
{
    job->node->pending[++job->node->count % PENDING] = job;
    return job->node->count;
}

/* ---- sets: a node sends each new value to all others ----------------------------------------- */

static void gossip(struct node *node)
{
    for (size_t i = 0; i < rig.test->node_count; i++) {
        if (i == node->index || node->sent_bytes[i] >= node->own.length)
            continue;
        send_message(node, raw_of(maelstrom_node_name(rig.test, i)),
                     "\"type\":\"gossip\",\"values\":[%s],\"to\":%zu,\"end\":%zu",
                     listed(&node->own, node->sent_bytes[i]), i, node->own.length);
        if (is("wrong"))
            node->sent_bytes[i] = node->own.length;
    }
}

static void tick(void *object, uint64_t number)
{
    struct node *node = object;
    if (!node->paused)
        gossip(node);
    sim_events_add(&rig.events, rig.events.now_ns + TICK_NS, tick, node, number);
}

static void keep(struct node *node, struct raw value)
{
    if (node->lengths[key_of(value)]++ == 0)
        text_append(&node->all, ",%.*s", RAW_PRINT(value));
}

static void serve_set(struct node *node, struct job *job)
{
    bool broadcast = rig.options.workload == &maelstrom_broadcast;
    struct raw value = raw_member(job->body, broadcast ? "message" : "element");
    if (value.length) {
        keep(node, value);
        text_append(&node->own, ",%.*s", RAW_PRINT(value));
        REPLY(job, "%s", "");
        if (!is("batches"))
            gossip(node);
    } else if (has_type(job->body, "gossip")) {
        for (struct raw values = raw_member(job->body, "values"); raw_next(&values, &value);)
            keep(node, value);
        if (!is("wrong"))
            send_message(node, job->src, "%.*s,\"type\":\"heard\"", MEMBERS(job->body));
    } else if (has_type(job->body, "heard")) {
        node->sent_bytes[number_in(job->body, "to")] = (size_t)number_in(job->body, "end");
    } else {
        REPLY(job, ",\"%s\":[%s]", broadcast ? "messages" : "value", listed(&node->all, 0));
    }
}

/* ---- counters: the sum is in seq-kv, and reads also write it to avoid stale values ----------- */

static void serve_counter(struct job *job, struct raw response)
{
    struct raw old = raw_member(response, "value");
    if (!response.length || number_in(response, "code") == MAELSTROM_OTHER_VALUE) {
        ASK(job, "seq-kv", "%s", "\"type\":\"read\",\"key\":0");
    } else if (old.length || has_type(response, "error")) {
        old = old.length ? old : raw_of("null");
        job->sum = number_in(old, "sum") + number_in(job->body, "delta");
        ASK(job, "seq-kv",
            "%s:{\"sum\":%" PRId64 ",\"at\":%" PRIu64
            ",\"by\":%zu},\"key\":0,\"from\":%.*s,\"create_if_not_exists\":true",
            is("wrong") ? "\"type\":\"write\",\"value\"" : "\"type\":\"cas\",\"to\"", job->sum,
            rig.events.now_ns, job->node->index, RAW_PRINT(old));
    } else if (has_type(job->body, "read")) {
        REPLY(job, ",\"value\":%" PRId64, job->sum);
    } else {
        REPLY(job, "%s", "");
    }
}

/* ---- stores ---------------------------------------------------------------------------------- */

/* *written is the stored value plus 1, or 0 for a missing key. */
static void serve_from_memory(struct job *job, int64_t *written)
{
    bool cas = has_type(job->body, "cas");
    if (!*written || (cas && *written != 1 + number_in(job->body, "from"))) {
        REPLY(job, ",\"type\":\"error\",\"code\":%d", *written ? 22 : 20);
    } else if (has_type(job->body, "read")) {
        REPLY(job, ",\"value\":%" PRId64, *written - 1);
    } else {
        *written = 1 + number_in(job->body, cas ? "to" : "value");
        REPLY(job, "%s", "");
    }
}

static void serve_kv(struct node *node, struct job *job)
{
    int64_t *written = &node->lengths[key_of(raw_member(job->body, "key"))];
    if (has_type(job->body, "write"))
        *written = 1 + number_in(job->body, "value");
    if (is("alone"))
        serve_from_memory(job, written);
    else if (is("wrong") && *written && has_type(job->body, "read"))
        REPLY(job, ",\"value\":%" PRId64, *written - 1);
    else
        ASK(job, strchr(rig.options.bin, '-') ? rig.options.bin : "lin-kv", "%.*s",
            MEMBERS(job->body));
}

static void run_steps(void *object, uint64_t lists)
{
    struct job *job = object;
    for (struct raw step, parts[3]; raw_next(&job->steps, &step) && raw_tuple(step, parts, 3);) {
        struct text *value = &job->node->values[key_of(parts[1])];
        if (raw_is_string(parts[0], "r") && value->length) {
            text_append(&job->done, lists ? ",[\"r\",%.*s,[%s]]" : ",[\"r\",%.*s,%s]",
                        RAW_PRINT(parts[1]), listed(value, 0));
        } else if (raw_is_string(parts[0], "r")) {
            text_append(&job->done, ",[\"r\",%.*s,%s]", RAW_PRINT(parts[1]),
                        is("zeroes") ? "0" : "null");
        } else {
            if (!lists)
                text_clear(value);
            if (!is("forgets"))
                text_append(value, ",%.*s", RAW_PRINT(parts[2]));
            text_append(&job->done, ",%.*s", RAW_PRINT(step));
        }
        if (is("wrong")) {
            sim_events_add(&rig.events, rig.events.now_ns + NS_PER_MS, run_steps, job, lists);
            return;
        }
    }
    REPLY(job, ",\"txn\":[%s]", listed(&job->done, 0));
}

static void serve_poll(struct node *node, struct job *job)
{
    for (struct raw offsets = raw_member(job->body, "offsets"), key, from;
         raw_next(&offsets, &key) && raw_next(&offsets, &from);) {
        struct raw log = raw_of(text_get(&node->values[key_of(key)])), first;
        int64_t offset = raw_integer(from, 0);
        for (offset = is("rewinds") ? 0 : offset + (offset && is("skips")); offset > 0; offset--)
            raw_next(&log, &first);
        log = !log.length                                ? log
              : is("trickles") && raw_next(&log, &first) ? first
                                                         : raw_of(log.at + 1);
        text_append(&job->done, ",%.*s:[%.*s]", RAW_PRINT(key), RAW_PRINT(log));
    }
    REPLY(job, ",\"msgs\":{%s}", listed(&job->done, 0));
}

/* It keeps no committed offsets. */
static void serve_kafka(struct node *node, struct job *job)
{
    if (has_type(job->body, "send")) {
        size_t key = key_of(raw_member(job->body, "key"));
        text_append(&node->values[key], ",[%" PRId64 ",%" PRId64 "]", node->lengths[key],
                    number_in(job->body, "msg"));
        REPLY(job, ",\"offset\":%" PRId64, node->lengths[key]++);
    } else if (has_type(job->body, "poll")) {
        serve_poll(node, job);
    } else {
        REPLY(job, "%s", has_type(job->body, "commit_offsets") ? "" : ",\"offsets\":{}");
    }
}

/* ---- dispatch -------------------------------------------------------------------------------- */

static bool lies(struct job *job)
{
    if (!lie.times || !has_type(job->body, lie.type) || (lie.spared && lie.spared--))
        return false;
    lie.times--;
    if (lie.members[0])
        REPLY(job, ",%s", lie.members);
    return true;
}

static void serve_request(struct node *node, struct job *job)
{
    const struct maelstrom_workload *workload = rig.options.workload;
    job->steps = raw_member(job->body, "txn");
    if (workload == &maelstrom_echo)
        REPLY(job, ",\"echo\":%.*s",
              RAW_PRINT(raw_member(job->body, is("wrong") ? "type" : "echo")));
    else if (is("timestamps"))
        REPLY(job, ",\"id\":[%zu,%" PRId64 "]", node->index,
              ((int64_t)rig.events.now_ns +
               clock_shift_at(&node->clock, (int64_t)rig.events.now_ns)) /
                  STEP_NS);
    else if (workload == &maelstrom_unique_ids) /* These IDs exceed 64 bits. */
        REPLY(job, ",\"id\":9%zu%030" PRId64, is("wrong") ? 0 : node->index, node->count++);
    else if (workload == &maelstrom_broadcast || workload == &maelstrom_g_set)
        serve_set(node, job);
    else if (workload == &maelstrom_lin_kv)
        serve_kv(node, job);
    else if (node->index > 0 && !is("wrong") && !is("alone"))
        ASK(job, maelstrom_node_name(rig.test, 0), "%.*s", MEMBERS(job->body));
    else if (workload == &maelstrom_kafka)
        serve_kafka(node, job);
    else
        run_steps(job, workload == &maelstrom_txn_list_append);
}

static void serve(void *object, uint64_t number)
{
    struct job *job = object;
    struct node *node = job->node;
    int64_t answered = number_in(job->body, "in_reply_to");
    struct job *asker = answered ? node->pending[answered % PENDING] : NULL;
    if (node->paused)
        sim_events_add(&rig.events, rig.events.now_ns + TICK_NS, serve, job, number);
    else if (!job->body.length || lies(job) || (answered && !asker))
        return;
    else if (has_type(job->body, "init") || has_type(job->body, "topology"))
        REPLY(job, "%s", "");
    else if (strstr(rig.options.workload->name, "counter"))
        serve_counter(asker ? asker : job, asker ? job->body : raw_of(NULL));
    else if (asker)
        REPLY(asker, ",%.*s", MEMBERS(job->body));
    else if (!is("silent"))
        serve_request(node, job);
}

static void deliver(void *context, size_t index, const char *line, size_t length)
{
    struct job *job = memory_allocate(sizeof(*job));
    (void)context;
    *job = (struct job){
        .node = &rig.nodes[index], .older = rig.jobs, .line = memory_copy(line, length, 1)};
    rig.jobs = job;
    job->src = raw_inside(raw_member((struct raw){job->line, length}, "src"));
    job->body = raw_member((struct raw){job->line, length}, "body");
    sim_events_add(&rig.events, rig.test->events.now_ns + STEP_NS, serve, job, 0);
}

static void control_node(void *context, size_t index, enum maelstrom_order order)
{
    struct node *node = &rig.nodes[index];
    (void)context;
    if (order == MAELSTROM_DO_KILL) {
        for (size_t i = 0; i < KEYS; i++)
            text_free(&node->values[i]);
        text_free(&node->own);
        text_free(&node->all);
        memset(node, 0, sizeof(*node));
    }
    node->index = index;
    node->paused = order == MAELSTROM_DO_PAUSE;
}

static void shift(void *context, size_t index, const struct clock_rule *rule)
{
    (void)context;
    clock_shift_set(&rig.nodes[index].clock, rule, (int64_t)rig.test->events.now_ns);
}

int rig_end(void **state)
{
    (void)state;
    for (size_t i = 0; rig.test && i < rig.test->node_count; i++)
        control_node(NULL, i, MAELSTROM_DO_KILL);
    for (struct job *job; (job = rig.jobs); free(job)) {
        rig.jobs = job->older;
        text_free(&job->done);
        free(job->line);
    }
    if (rig.test)
        maelstrom_destroy(rig.test);
    maelstrom_options_free(&rig.options);
    sim_events_free(&rig.events);
    text_free(&rig.screen);
    text_free(&rig.json);
    free(rig.nodes);
    free(rig.words);
    rig = (struct rig){0};
    return 0;
}

/* Every file has the same two lines. */
static int read_file(const char *path, size_t limit, struct text *content, struct error *error)
{
    (void)limit;
    if (strcmp(path, "missing") == 0)
        return error_set(error, -ENOENT, "no such file");
    text_append(content, "50\n100\n");
    return 0;
}

int rig_parse(const char *line, struct error *error)
{
    char *argv[64];
    int argc = 0;
    rig_end(NULL);
    for (char *rest = rig.words = memory_copy_text(line); rest;)
        argv[argc++] = strsep(&rest, " ");
    return maelstrom_options_parse(argc, argv, read_file, &rig.options, error);
}

void rig_begin(const char *line)
{
    struct error error;
    if (rig_parse(line, &error) < 0)
        fail_msg("%s: %s", line, error.message);
    rig.test = maelstrom_create(
        &rig.options,
        &(struct maelstrom_hooks){.order = control_node, .deliver = deliver, .shift = shift});
    rig.nodes = memory_allocate_zeroed(rig.test->node_count, sizeof(*rig.nodes));
    for (size_t i = 0; i < rig.test->node_count; i++)
        sim_events_add(&rig.events, TICK_NS, tick, &rig.nodes[i], 0);
    maelstrom_advance(rig.test, 0);
}

enum maelstrom_verdict rig_finish(void)
{
    while (!maelstrom_is_over(rig.test)) {
        uint64_t next_ns = maelstrom_advance(rig.test, rig.events.now_ns);
        uint64_t due_ns = sim_events_first(&rig.events)->at_ns;
        next_ns = next_ns < due_ns ? next_ns : due_ns;
        maelstrom_advance(rig.test, next_ns);
        sim_events_step(&rig.events, next_ns);
    }
    enum maelstrom_verdict verdict = maelstrom_check(rig.test);
    maelstrom_write_screen(rig.test, &rig.screen);
    maelstrom_write_json(rig.test, &rig.json);
    assert_true(raw_is_object(raw_parse(rig.json.data, rig.json.length)));
    lie = (struct lie){0};
    return verdict;
}

void assert_shown(const char *part)
{
    if (!strstr(text_get(&rig.screen), part))
        fail_msg("no '%s' in:\n%s", part, text_get(&rig.screen));
}

void expect(enum maelstrom_verdict verdict, const char *shown, const char *format, ...)
{
    char line[512];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(line, sizeof(line), format, arguments);
    va_end(arguments);
    rig_begin(line);
    if (rig_finish() != verdict)
        fail_msg("%s:\n%s", line, text_get(&rig.screen));
    assert_shown(shown);
}
