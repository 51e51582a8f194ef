/* Theory of operation
 *
 * A message is a datagram. Between two nodes it goes through that link's pipeline of faults, and
 * then takes --latency; to and from a service only the latter, and a client's takes no time.
 * Whether the link is cut is asked when it arrives, as Maelstrom does. What the k-th message of a
 * link meets depends on the seed, the link and k. */
#include <math.h>

#include "chaos/maelstrom/world.h"
#include "proxy/fault/pipeline.h"

struct link {
    struct maelstrom *test;
    struct fault_pipeline *pipeline; /* NULL: it has had no fault yet */
    struct sim_timer timer;          /* when that has something to let go */
    struct random_stream latencies;
    bool cut;
};

struct message {
    struct fault_unit unit; /* first: a unit is its message */
    struct maelstrom *test;
    size_t number, from, to, length;
    bool damaged;
    char body[];
};

struct maelstrom_network {
    struct link *links; /* between all that are no clients */
    struct fault_plan *plan;
    struct fault_states states;
    maelstrom_take_fn *to_client;
    size_t waiting_bytes;
    struct text line;
};

/* NULL when one is a client. */
static struct link *link_of(const struct maelstrom *test, size_t from, size_t to)
{
    size_t count = maelstrom_first_client(test);
    return from < count && to < count ? &test->network->links[from * count + to] : NULL;
}

/* ---- messages -------------------------------------------------------------------------------- */

static struct message *make_message(const struct message *head, const char *body)
{
    struct maelstrom *test = head->test;
    struct message *message = memory_allocate(sizeof(*message) + head->length);
    *message = *head;
    memcpy(message->body, body, head->length);
    test->network->waiting_bytes += sizeof(*message) + head->length;
    if (test->network->waiting_bytes > MAELSTROM_WAITING_BYTES_MAX)
        maelstrom_crash(
            test, MAELSTROM_NO_NODE,
            "over %d MiB of messages are in flight: do the nodes forward them in a loop?",
            MAELSTROM_WAITING_BYTES_MAX >> 20);
    return message;
}

static void free_message(struct message *message)
{
    message->test->network->waiting_bytes -= sizeof(*message) + message->length;
    free(message);
}

static void lose(struct message *message, const char *cause)
{
    if (message->number < message->test->record_count)
        message->test->records[message->number].lost = cause;
    free_message(message);
}

/* Valid until the next call. */
static struct text *write_line(const struct message *message)
{
    char from[RULESET_NAME_MAX], to[RULESET_NAME_MAX];
    struct text *line = &message->test->network->line;
    text_clear(line);
    text_append(line, "{\"id\":%zu,\"src\":\"%s\",\"dest\":\"%s\",\"body\":", message->number,
                maelstrom_name(message->test, message->from, from),
                maelstrom_name(message->test, message->to, to));
    text_append_bytes(line, message->body, message->unit.bytes);
    text_append_bytes(line, "}", 1);
    return line;
}

/* ---- arriving -------------------------------------------------------------------------------- */

static void ask_service(struct maelstrom *test, const struct message *message)
{
    char buffer[RULESET_NAME_MAX], excerpt[MAELSTROM_EXCERPT_BYTES];
    const char *sender = maelstrom_name(test, message->from, buffer);
    enum maelstrom_service service = (enum maelstrom_service)(message->to - test->node_count);
    struct raw body = {message->body, message->length};
    struct text answer = {0};
    if (maelstrom_services_response(test->services, service, sender, body, &answer))
        maelstrom_send(test, message->to, message->from, raw_of(answer.data));
    else
        maelstrom_warn(test, "%s does not support the request that %s sent: %s",
                       maelstrom_service_names[service], sender, maelstrom_excerpt(body, excerpt));
    text_free(&answer);
    if (maelstrom_services_bytes(test->services) > MAELSTROM_STORED_BYTES_MAX)
        maelstrom_crash(
            test, MAELSTROM_NO_NODE,
            "the services hold over %d MiB: store less, or lower --rate or --time-limit",
            MAELSTROM_STORED_BYTES_MAX >> 20);
}

/* What keeps it from its node, or NULL; the faults that it meets there count it. */
static const char *meet_faults(struct maelstrom *test, const struct message *message)
{
    const struct link *link = link_of(test, message->from, message->to);
    struct maelstrom_node *node = &test->nodes[message->to];
    if (link && link->cut) {
        for (struct maelstrom_nemesis *each = test->nemeses;
             each < test->nemeses + test->options->fault_count; each++)
            each->touched += each->on && each->cut[message->from * test->node_count + message->to];
        return "cut";
    }
    /* One that starts again reads init first. It may ask servers before it answers that, but gets
     * no request of the workload. */
    if (node->killer && (node->state == MAELSTROM_DOWN || message->number < node->init ||
                         (!link && maelstrom_client_at(test, message->from)))) {
        node->killer->touched++;
        return "node down";
    }
    if (node->pauser)
        node->pauser->touched++;
    if (node->shifter)
        node->shifter->touched++;
    return NULL;
}

static void arrive(void *object, uint64_t number)
{
    struct message *message = object;
    struct maelstrom *test = message->test;
    const char *cause = message->to < test->node_count ? meet_faults(test, message) : NULL;
    if (cause) {
        lose(message, cause);
        return;
    }
    (link_of(test, message->from, message->to) ? &test->of_servers : &test->of_clients)->received++;
    if (number < test->record_count)
        test->records[number].arrived_ns = test->events.now_ns;
    if (test->options->log_net_recv)
        maelstrom_log(test, "recv %s", text_get(write_line(message)));
    if (message->to < test->node_count) {
        struct text *line = write_line(message);
        text_append_bytes(line, "\n", 1);
        test->hooks.deliver(test->hooks.context, message->to, line->data, line->length);
    } else if (message->to < maelstrom_first_client(test)) {
        ask_service(test, message);
    } else {
        test->network->to_client(test, message->to, (struct raw){message->body, message->length},
                                 message->number);
    }
    free_message(message);
}

static uint64_t draw_latency_ns(struct link *link)
{
    const struct maelstrom_options *options = link->test->options;
    uint64_t bits = random_next(&link->latencies);
    if (options->latency == MAELSTROM_UNIFORM)
        return random_below(bits, 2 * options->latency_ns + 1);
    if (options->latency == MAELSTROM_EXPONENTIAL)
        return (uint64_t)(-log((double)((bits >> 11) + 1) / 0x1p53) * (double)options->latency_ns);
    return options->latency_ns;
}

static void travel(struct link *link, struct message *message, uint64_t at_ns)
{
    sim_events_add(&message->test->events, at_ns + (link ? draw_latency_ns(link) : 0), arrive,
                   message, message->number);
}

/* ---- the sink of a pipeline ------------------------------------------------------------------ */

/* Damage is noticed, as by a checksum, unless the fault has `repair`. */
static void sink_deliver(void *context, struct fault_unit *unit)
{
    struct message *message = (struct message *)unit;
    if ((message->damaged || unit->bytes < message->length) && !unit->repair)
        lose(message, "damage");
    else
        travel(context, message, unit->at_ns);
}

static void sink_drop(void *context, struct fault_unit *unit, enum fault_cause cause, uint16_t slot)
{
    (void)context;
    (void)slot;
    lose((struct message *)unit, fault_cause_name(cause));
}

static void sink_touched(void *context, uint16_t slot)
{
    struct maelstrom *test = ((struct link *)context)->test;
    for (size_t i = 0; i < test->options->fault_count; i++)
        test->nemeses[i].touched += test->nemeses[i].slot == slot;
}

static bool sink_flip(void *context, struct fault_unit *unit, uint64_t bit)
{
    struct message *message = (struct message *)unit;
    (void)context;
    ((unsigned char *)message->body)[bit / 8] ^= (unsigned char)(1u << bit % 8);
    message->damaged = true;
    return true;
}

static struct fault_unit *sink_copy(void *context, const struct fault_unit *unit)
{
    const struct message *message = (const struct message *)unit;
    (void)context;
    return &make_message(message, message->body)->unit;
}

/* ---- links ----------------------------------------------------------------------------------- */

static void run_pipeline(void *object)
{
    struct link *link = object;
    fault_pipeline_run(link->pipeline, link->test->events.now_ns);
    sim_timer_set(&link->timer, fault_pipeline_next_due(link->pipeline));
}

static void record(struct maelstrom *test, size_t from, size_t to, struct raw body)
{
    if (test->record_count == MAELSTROM_RECORDS_MAX)
        return;
    test->records = maelstrom_grow(test->records, test->record_count, sizeof(*test->records));
    struct maelstrom_record *next = &test->records[test->record_count++];
    *next = (struct maelstrom_record){
        .sent_ns = test->events.now_ns, .arrived_ns = SIM_NEVER, .from = from, .to = to};
    maelstrom_excerpt(body, next->body);
}

size_t maelstrom_send(struct maelstrom *test, size_t from, size_t to, struct raw body)
{
    struct link *link = link_of(test, from, to);
    struct message head = {.unit = {.bytes = (uint32_t)body.length, .segments = 1},
                           .test = test,
                           .number = test->of_clients.sent + test->of_servers.sent,
                           .from = from,
                           .to = to,
                           .length = body.length};
    struct message *message = make_message(&head, body.at);
    (link ? &test->of_servers : &test->of_clients)->sent++;
    record(test, from, to, body);
    if (test->options->log_net_send)
        maelstrom_log(test, "send %s", text_get(write_line(message)));
    if (link && link->pipeline) {
        fault_pipeline_push(link->pipeline, &message->unit, test->events.now_ns);
        run_pipeline(link);
    } else {
        travel(link, message, test->events.now_ns);
    }
    return head.number;
}

static void apply_to(struct maelstrom *test, struct link *link, uint16_t from, uint16_t to)
{
    struct fault_entry entries[FAULT_CHAIN_MAX];
    size_t count =
        fault_plan_chain(test->network->plan, from, to, FAULT_NO_ROUTE, RULESET_BOTH, entries);
    link->cut = fault_plan_is_cut(test->network->plan, from, to);
    if (count > 0 && !link->pipeline) {
        struct fault_sink sink = {.deliver = sink_deliver,
                                  .drop = sink_drop,
                                  .touched = sink_touched,
                                  .flip = sink_flip,
                                  .copy = sink_copy,
                                  .context = link};
        struct fault_flow flow = {.medium = FAULT_DATAGRAM, .states = &test->network->states};
        link->pipeline = memory_allocate_zeroed(1, sizeof(*link->pipeline));
        fault_pipeline_init(link->pipeline, &flow, &sink);
    }
    if (link->pipeline) {
        fault_pipeline_apply(link->pipeline, entries, count, test->events.now_ns);
        run_pipeline(link);
    }
}

void maelstrom_network_apply(struct maelstrom *test)
{
    struct maelstrom_network *network = test->network;
    struct fault_plan *plan, *old = network->plan;
    uint16_t slots[MAELSTROM_NODES_MAX];
    size_t count = test->node_count;
    struct error error;
    test->ruleset.version++;
    if (ruleset_check(&test->ruleset, &error) < 0 ||
        fault_plan_create(&test->ruleset, old, &plan, &error) < 0) {
        maelstrom_crash(test, MAELSTROM_NO_NODE, "can't inject a fault: %s", error.message);
        return;
    }
    network->plan = plan;
    fault_states_take(&network->states, plan, test->events.now_ns);
    for (size_t i = 0; i < count; i++)
        slots[i] = fault_plan_node_slot(plan, maelstrom_node_name(test, i));
    for (size_t from = 0; from < count; from++)
        for (size_t to = 0; to < count; to++)
            apply_to(test, &network->links[from * maelstrom_first_client(test) + to], slots[from],
                     slots[to]);
    for (size_t i = 0; i < test->options->fault_count; i++)
        test->nemeses[i].slot = fault_plan_fault_slot(plan, test->nemeses[i].name, NULL);
    fault_plan_destroy(old);
}

void maelstrom_network_create(struct maelstrom *test, maelstrom_take_fn *to_client)
{
    size_t count = maelstrom_first_client(test) * maelstrom_first_client(test);
    test->network = memory_allocate_zeroed(1, sizeof(*test->network));
    test->network->to_client = to_client;
    test->network->links = memory_allocate_zeroed(count, sizeof(struct link));
    for (size_t i = 0; i < count; i++) {
        struct link *link = &test->network->links[i];
        link->test = test;
        link->latencies.key =
            random_key_fold(random_key_fold_text(test->options->seed, "latency"), i);
        sim_timer_init(&link->timer, &test->events, run_pipeline, link);
    }
}

void maelstrom_network_destroy(struct maelstrom *test)
{
    struct maelstrom_network *network = test->network;
    for (size_t i = 0; i < maelstrom_first_client(test) * maelstrom_first_client(test); i++) {
        if (network->links[i].pipeline)
            fault_pipeline_clear(network->links[i].pipeline, FAULT_CAUSE_QUEUE);
        free(network->links[i].pipeline);
    }
    for (const struct sim_event *event; (event = sim_events_first(&test->events));) {
        if (event->run == arrive)
            free_message(event->object);
        sim_events_remove(&test->events, event);
    }
    fault_plan_destroy(network->plan);
    text_free(&network->line);
    free(network->links);
    free(network);
    free(test->records);
}
