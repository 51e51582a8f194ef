/* This is Maelstrom's transport on the virtual network, and each message is one datagram.
 *
 * Between two nodes, a message passes through the link's faults and then takes --latency. To or
 * from a service it takes only the latency, and to or from a client no time. As in Maelstrom, a cut
 * counts when the message arrives. The fate of a link's k-th message depends only on the seed, the
 * link and k. All clients share the last node of the network. */
#include <math.h>

#include "chaos/maelstrom/world.h"
#include "proxy/base/array.h"

static bool is_between_servers(const struct maelstrom *test, const struct sim_datagram *message)
{
    return message->from < maelstrom_first_client(test) &&
           message->to < maelstrom_first_client(test);
}

static void lose(const struct sim_packet *packet, const char *cause)
{
    struct maelstrom *test = packet->link->network->hooks.context;
    if (packet->number < test->record_count)
        test->records[packet->number].lost = cause;
}

/* The line is valid until the next call. */
static struct text *write_line(struct maelstrom *test, const struct sim_packet *packet)
{
    char from[RULESET_NAME_MAX], to[RULESET_NAME_MAX];
    text_clear(&test->line);
    text_append(&test->line,
                "{\"id\":%" PRIu64 ",\"src\":\"%s\",\"dest\":\"%s\",\"body\":", packet->number,
                maelstrom_name(test, packet->datagram->from, from),
                maelstrom_name(test, packet->datagram->to, to));
    text_append_bytes(&test->line, packet->datagram->bytes, packet->unit.bytes);
    text_append_bytes(&test->line, "}", 1);
    return &test->line;
}

static void call_service(struct maelstrom *test, const struct sim_datagram *message)
{
    char buffer[RULESET_NAME_MAX], excerpt[MAELSTROM_EXCERPT_BYTES];
    const char *sender = maelstrom_name(test, message->from, buffer);
    enum maelstrom_service service = (enum maelstrom_service)(message->to - test->node_count);
    struct raw body = {message->bytes, message->length};
    struct text response = {0};
    if (maelstrom_services_response(test->services, service, sender, body, &response))
        maelstrom_send(test, message->to, message->from, raw_of(response.data));
    else
        maelstrom_warn(test, "%s does not support the request that %s sent: %s",
                       maelstrom_service_names[service], sender, maelstrom_excerpt(body, excerpt));
    text_free(&response);
    if (maelstrom_services_bytes(test->services) > MAELSTROM_STORED_BYTES_MAX)
        maelstrom_crash(
            test, MAELSTROM_NO_NODE,
            "the services hold over %d MiB: store less, or lower --rate or --time-limit",
            MAELSTROM_STORED_BYTES_MAX >> 20);
}

/* Counts the message for each fault that it meets at its node. Returns why it is lost, or NULL. */
static const char *meet_faults(struct maelstrom *test, const struct sim_packet *packet)
{
    const struct sim_datagram *message = packet->datagram;
    struct maelstrom_node *node = &test->nodes[message->to];
    if (packet->link->cut) {
        packet->link->cut_packets++;
        return "cut";
    }
    /* A restarted node reads init first. Until it has responded, it may exchange messages with
     * servers, but it gets no request of the workload. */
    if (node->killer && (node->state == MAELSTROM_DOWN || packet->number < node->init ||
                         maelstrom_client_at(test, message->from))) {
        node->killer->touched++;
        return "node down";
    }
    if (node->pauser)
        node->pauser->touched++;
    if (node->shifter)
        node->shifter->touched++;
    return NULL;
}

static void arrive(const struct sim_packet *packet)
{
    struct maelstrom *test = packet->link->network->hooks.context;
    const struct sim_datagram *message = packet->datagram;
    const char *cause = message->to < test->node_count ? meet_faults(test, packet) : NULL;
    if (cause) {
        lose(packet, cause);
        return;
    }
    (is_between_servers(test, message) ? &test->of_servers : &test->of_clients)->received++;
    if (packet->number < test->record_count)
        test->records[packet->number].arrived_ns = test->events.now_ns;
    if (test->options->log_net_recv)
        maelstrom_log(test, "recv %s", text_get(write_line(test, packet)));
    if (message->to < test->node_count) {
        text_append_bytes(write_line(test, packet), "\n", 1);
        test->hooks.deliver(test->hooks.context, message->to, test->line.data, test->line.length);
    } else if (message->to < maelstrom_first_client(test)) {
        call_service(test, message);
    } else {
        test->to_client(test, message->to, (struct raw){message->bytes, message->length},
                        (size_t)packet->number);
    }
}

/* A damaged message is dropped, as if by a checksum, unless the fault has `repair`. */
static uint64_t depart(const struct sim_packet *packet)
{
    struct sim_link *link = packet->link;
    const struct maelstrom *test = link->network->hooks.context;
    const struct maelstrom_options *options = test->options;
    if (packet->damaged && !packet->unit.repair) {
        lose(packet, "damage");
        return SIM_NEVER;
    }
    if (!is_between_servers(test, packet->datagram))
        return 0;
    uint64_t key =
        random_key_fold(test->latency_key, link->from * maelstrom_first_client(test) + link->to);
    uint64_t bits = random_draw(key, link->sent++, 0);
    if (options->latency == MAELSTROM_UNIFORM)
        return random_below(bits, 2 * options->latency_ns + 1);
    if (options->latency == MAELSTROM_EXPONENTIAL)
        return (uint64_t)(-log((double)((bits >> 11) + 1) / 0x1p53) * (double)options->latency_ns);
    return options->latency_ns;
}

static void drop(const struct sim_packet *packet, enum fault_cause cause)
{
    lose(packet, fault_cause_name(cause));
}

static void record(struct maelstrom *test, size_t from, size_t to, struct raw body)
{
    if (test->record_count == MAELSTROM_RECORDS_MAX)
        return;
    test->records = array_extend(test->records, test->record_count, sizeof(*test->records));
    struct maelstrom_record *next = &test->records[test->record_count++];
    *next = (struct maelstrom_record){
        .sent_ns = test->events.now_ns, .arrived_ns = SIM_NEVER, .from = from, .to = to};
    maelstrom_excerpt(body, next->body);
}

size_t maelstrom_send(struct maelstrom *test, size_t from, size_t to, struct raw body)
{
    size_t number = test->of_clients.sent + test->of_servers.sent,
           last = maelstrom_first_client(test);
    struct sim_packet packet = {.unit = {.bytes = (uint32_t)body.length, .segments = 1},
                                .bytes = (uint32_t)body.length,
                                .number = number,
                                .datagram = sim_datagram_create(from, to, body.at, body.length)};
    (is_between_servers(test, packet.datagram) ? &test->of_servers : &test->of_clients)->sent++;
    record(test, from, to, body);
    if (test->options->log_net_send)
        maelstrom_log(test, "send %s", text_get(write_line(test, &packet)));
    sim_link_send(sim_link_at(&test->network, from < last ? from : last, to < last ? to : last),
                  &packet, false);
    if (test->network.datagram_bytes > MAELSTROM_WAITING_BYTES_MAX)
        maelstrom_crash(
            test, MAELSTROM_NO_NODE,
            "over %d MiB of messages are in flight: do the nodes forward them in a loop?",
            MAELSTROM_WAITING_BYTES_MAX >> 20);
    return number;
}

void maelstrom_network_create(struct maelstrom *test, maelstrom_take_fn *to_client)
{
    static const struct sim_transport transport = {depart, arrive, drop};
    const struct ruleset *given = &test->options->ruleset;
    for (size_t i = 0; i < test->node_count; i++)
        memcpy(test->node_names[i], given->nodes[i].name, RULESET_NAME_MAX);
    sim_network_create(&test->network, &test->events, &(struct sim_network_hooks){.context = test},
                       maelstrom_node_names(test), maelstrom_first_client(test) + 1,
                       test->options->seed);
    for (size_t i = 0; i < given->table_count; i++)
        ruleset_set_table(&test->network.ruleset, &given->tables[i]);
    test->network.transport = &transport;
    test->to_client = to_client;
    test->latency_key = random_key_fold_text(test->options->seed, "latency");
}
