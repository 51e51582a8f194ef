/* Requests are due at intervals of 0 to 2 / rate. Each client uses one node and has one request in
 * flight. The k-th request has its own random stream, which also chooses its client. The request
 * waits CLIENT_WAIT_NS for that client, so that the machine's speed changes no request. Then it
 * takes any idle client, so that a node that hangs does not lower the rate. The random choice of
 * clients is one reason why the median stable latency is higher than Maelstrom's. */
#include "chaos/maelstrom/world.h"
#include "proxy/base/array.h"

#define TIMEOUT_NS (5 * NS_PER_S)
#define RESPONSE_TIME_NS NS_PER_S /* A node that ran this long had time to respond. */
#define CLIENT_WAIT_NS (250 * NS_PER_MS)
#define RETRY_NS (100 * NS_PER_MS)
enum { LAST_TRIES = 3, OPERATION_BYTES_MAX = 1 << 30 };

/* ---- random choices -------------------------------------------------------------------------- */

size_t maelstrom_draw(struct maelstrom *test, size_t bound)
{
    return (size_t)random_below(random_next(&test->random), bound);
}

size_t maelstrom_draw_key(struct maelstrom *test, size_t *value)
{
    size_t count = test->options->key_count, place = 0;
    if (!test->keys) {
        test->keys = memory_allocate_zeroed(count, sizeof(*test->keys));
        for (size_t i = 0; i < count; i++)
            test->keys[i].name = test->names++;
    }
    while (place + 1 < count && maelstrom_draw(test, 2))
        place++;
    struct maelstrom_key *key = &test->keys[place];
    if (value && key->writes == test->options->max_writes_per_key)
        *key = (struct maelstrom_key){.name = test->names++};
    if (value)
        *value = ++key->writes;
    return key->name;
}

/* ---- requests -------------------------------------------------------------------------------- */

static uint64_t timeout_ns(const struct maelstrom *test)
{
    uint64_t latencies_ns = 10 * test->options->latency_ns;
    if (!test->workload->short_timeout)
        return TIMEOUT_NS;
    return latencies_ns > NS_PER_S ? latencies_ns : NS_PER_S;
}

void maelstrom_request(struct maelstrom_client *client, size_t function, const char *format, ...)
{
    struct maelstrom *test = client->test;
    struct text body = {0};
    va_list arguments;
    text_append(&body, "{\"type\":\"%s\",", test->workload->functions[function].type);
    size_t bare = body.length;
    va_start(arguments, format);
    text_append_va(&body, format, arguments);
    va_end(arguments);
    text_append(&body, "%s\"msg_id\":%" PRId64 "}", body.length > bare ? "," : "",
                ++client->msg_id);
    test->operations =
        array_extend(test->operations, test->operation_count, sizeof(*test->operations));
    client->operation = test->operation_count++;
    client->waits = true;
    test->operations[client->operation] = (struct maelstrom_operation){
        .function = &test->workload->functions[function],
        .node = client->node,
        .client = client->address,
        .process = client->process,
        .request = memory_copy_text(body.data),
        .code = -1,
        .outcome = HISTORY_UNKNOWN,
        .last = test->phase == MAELSTROM_LAST,
        .interrupted = test->nodes[client->node].killer || test->nodes[client->node].pauser,
        .begun_ns = test->events.now_ns,
        .ended_ns = test->events.now_ns,
        .messages = {maelstrom_send(test, client->address, client->node, raw_of(body.data)),
                     SIZE_MAX},
    };
    test->operation_bytes += sizeof(*test->operations) + body.length;
    sim_timer_set(&client->timeout, test->events.now_ns + timeout_ns(test));
    text_free(&body);
}

static void ask_next(void *object)
{
    struct maelstrom *test = object;
    const struct maelstrom_options *options = test->options;
    test->overdue = test->busy == options->concurrency;
    if (test->phase != MAELSTROM_LOAD || test->overdue)
        return;
    if (test->operation_bytes > OPERATION_BYTES_MAX) {
        maelstrom_conclude(test, CHECK_UNKNOWN,
                           "requests and responses exceeded %d MiB before the time limit: lower "
                           "--rate or --time-limit",
                           OPERATION_BYTES_MAX >> 20);
        test->phase = MAELSTROM_DRAIN;
        return;
    }
    test->random = (struct random_stream){
        .key = random_key_fold(random_key_fold_text(options->seed, "request"), test->requests)};
    uint64_t longest_ns = options->rate > 1e-9 ? (uint64_t)(2e9 / options->rate) : INT64_MAX;
    uint64_t gap_ns = random_below(random_next(&test->random), longest_ns),
             now_ns = test->events.now_ns;
    size_t index = maelstrom_draw(test, options->concurrency);
    if (now_ns >= test->due_ns + CLIENT_WAIT_NS) {
        test->due_ns = now_ns - CLIENT_WAIT_NS;
    } else if (test->clients[index].waits) {
        test->overdue = true;
        sim_timer_set(&test->next_request, test->due_ns + CLIENT_WAIT_NS);
        return;
    }
    test->requests++;
    test->due_ns += gap_ns;
    sim_timer_set(&test->next_request, test->due_ns > now_ns ? test->due_ns : now_ns);
    while (test->clients[index].waits)
        index = (index + 1) % options->concurrency;
    test->busy++;
    test->workload->send_request(test, &test->clients[index]);
}

static void send_final(void *object, uint64_t number)
{
    struct maelstrom_client *client = object;
    struct maelstrom *test = client->test;
    if (!test->workload->send_final(test, client)) {
        test->busy--;
    } else if (client->waits) {
        client->last_tries++;
    } else {
        sim_events_add(&test->events, test->events.now_ns + RETRY_NS, send_final, client, number);
    }
}

bool maelstrom_read_last(struct maelstrom *test, struct maelstrom_client *client)
{
    if (client->last_tries == LAST_TRIES ||
        (client->last_tries > 0 && test->operations[client->operation].outcome == HISTORY_OK))
        return false;
    maelstrom_request(client, 0, "%s", "");
    return true;
}

/* ---- responses ------------------------------------------------------------------------------- */

static bool is_definite(int64_t code)
{
    static const int64_t codes[] = {1, 10, 11, 12, 14, 20, 21, 22, 30};
    for (size_t i = 0; i < sizeof(codes) / sizeof(codes[0]); i++)
        if (code == codes[i])
            return true;
    return false;
}

void maelstrom_clients_interrupt(struct maelstrom *test, size_t node)
{
    for (size_t i = node; i < test->options->concurrency; i += test->node_count) {
        if (!test->clients[i].waits)
            continue;
        struct maelstrom_operation *operation = &test->operations[test->clients[i].operation];
        operation->interrupted |= operation->begun_ns + RESPONSE_TIME_NS > test->events.now_ns;
    }
}

/* A pause excuses a missing response only if the node had no time to respond after it. */
static void note_faults(struct maelstrom *test, struct maelstrom_operation *operation)
{
    const struct maelstrom_node *node = &test->nodes[operation->node];
    bool killed = node->killer || (node->restarted_ns && node->restarted_ns >= operation->begun_ns);
    bool paused = node->pauser || node->resumed_ns + RESPONSE_TIME_NS > operation->ended_ns;
    operation->interrupted &= !operation->response && (killed || paused);
    test->answered_after_restart |= operation->response && node->restarted_ns;
}

/* Ends the client's operation after a response or a timeout. */
static void end_operation(void *object)
{
    struct maelstrom_client *client = object;
    struct maelstrom *test = client->test;
    struct maelstrom_operation *operation = &test->operations[client->operation];
    const struct maelstrom_function *function = operation->function;
    if (operation->outcome != HISTORY_OK &&
        (function->reads || (is_definite(operation->code) && !function->never_fails)))
        operation->outcome = HISTORY_FAIL;
    if (operation->outcome == HISTORY_UNKNOWN)
        client->process = test->processes++;
    operation->ended_ns = test->events.now_ns;
    note_faults(test, operation);
    client->waits = false;
    sim_timer_set(&client->timeout, SIM_NEVER);
    if (test->workload->learn)
        test->workload->learn(test, client, operation);
    if (client->waits)
        return;
    if (test->phase == MAELSTROM_LAST) {
        send_final(client, 0);
        return;
    }
    test->busy--;
    /* Waits a moment, because operations with equal timestamps count as concurrent. */
    if (test->overdue)
        sim_timer_set(&test->next_request, test->events.now_ns + 1);
    test->overdue = false;
}

static void read_response(struct maelstrom *test, struct maelstrom_operation *operation)
{
    char excerpt[MAELSTROM_EXCERPT_BYTES];
    const struct maelstrom_function *function = operation->function;
    struct raw body = raw_of(operation->response);
    struct text why = {0};
    if (maelstrom_response_fits(function, body, &why)) {
        operation->outcome = HISTORY_OK;
        if (function->member)
            operation->result = raw_member(body, function->member);
    } else if (raw_is_string(raw_member(body, "type"), "error")) {
        operation->code = raw_integer(raw_member(body, "code"), 0);
    } else {
        maelstrom_warn(test, "%s's response to %s %s, so it was ignored: %s",
                       maelstrom_node_name(test, operation->node), function->type, text_get(&why),
                       maelstrom_excerpt(body, excerpt));
    }
    text_free(&why);
}

void maelstrom_client_take(struct maelstrom *test, size_t address, struct raw body, size_t message)
{
    char name[RULESET_NAME_MAX], excerpt[MAELSTROM_EXCERPT_BYTES];
    struct maelstrom_client *client = maelstrom_client_at(test, address);
    size_t node = address - maelstrom_first_client(test);
    int64_t latest = client ? client->msg_id : test->nodes[node].msg_id;
    int64_t answered = raw_integer(raw_member(body, "in_reply_to"), 0);
    if (answered < 1 || answered > latest) {
        maelstrom_warn(
            test,
            "a message to %s has no \"in_reply_to\" that matches the \"msg_id\" of a request: %s",
            maelstrom_name(test, address, name), maelstrom_excerpt(body, excerpt));
    } else if (answered == latest && !client) {
        maelstrom_setup_take(test, node, body);
    } else if (answered == latest && client->waits && client->address == address) {
        struct maelstrom_operation *operation = &test->operations[client->operation];
        operation->response = memory_must(strndup(body.at, body.length));
        operation->messages[1] = message;
        test->operation_bytes += body.length;
        read_response(test, operation);
        end_operation(client);
    }
}

/* ---- lifecycle ------------------------------------------------------------------------------- */

void maelstrom_replace_client(struct maelstrom_client *client)
{
    client->address += client->test->options->concurrency;
    client->process = client->test->processes++;
}

void maelstrom_clients_begin(struct maelstrom *test)
{
    sim_timer_init(&test->next_request, &test->events, ask_next, test);
    test->due_ns = test->events.now_ns;
    if (test->options->rate > 0)
        ask_next(test);
}

void maelstrom_clients_begin_last(struct maelstrom *test)
{
    test->busy = test->options->concurrency;
    for (size_t i = 0; i < test->options->concurrency; i++)
        send_final(&test->clients[i], 0);
}

void maelstrom_clients_create(struct maelstrom *test)
{
    test->clients = memory_allocate_zeroed(test->options->concurrency, sizeof(*test->clients));
    for (size_t i = 0; i < test->options->concurrency; i++) {
        struct maelstrom_client *client = &test->clients[i];
        *client = (struct maelstrom_client){.test = test,
                                            .index = i,
                                            .node = i % test->node_count,
                                            .address =
                                                maelstrom_first_client(test) + test->node_count + i,
                                            .process = test->processes++};
        sim_timer_init(&client->timeout, &test->events, end_operation, client);
    }
}

void maelstrom_clients_destroy(struct maelstrom *test)
{
    for (size_t i = 0; i < test->operation_count; i++) {
        free(test->operations[i].request);
        free(test->operations[i].response);
    }
    free(test->operations);
    free(test->clients);
    free(test->keys);
}
