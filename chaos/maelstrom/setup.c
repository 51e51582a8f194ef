/* After each start, a node is sent its identity and, for broadcast, its neighbours. */
#include "chaos/maelstrom/world.h"

enum { TIMEOUT_S = 10 };

static bool are_neighbours(const struct maelstrom *test, size_t one, size_t other)
{
    size_t low = one < other ? one : other, high = one + other - low, side = 1;
    enum maelstrom_topology topology = test->options->topology;
    if (low == high || topology == MAELSTROM_TOTAL)
        return low != high;
    if (topology != MAELSTROM_GRID) /* A line is a tree with one child per node. */
        return (high - 1) / (topology - MAELSTROM_LINE + 1) == low;
    while (side * side < test->node_count)
        side++;
    return high == low + side || (high == low + 1 && high % side != 0);
}

/* Appends a node's neighbours, or all nodes for MAELSTROM_NO_NODE. */
static void append_nodes(const struct maelstrom *test, size_t of, struct text *out)
{
    text_append(out, "[");
    for (size_t i = 0, count = 0; i < test->node_count; i++)
        if (of == MAELSTROM_NO_NODE || are_neighbours(test, of, i))
            text_append(out, "%s\"%s\"", count++ ? "," : "", maelstrom_node_name(test, i));
    text_append(out, "]");
}

static const char *request_of(const struct maelstrom_node *node)
{
    return node->state == MAELSTROM_AT_INIT ? "init" : "topology";
}

static void send_request(struct maelstrom *test, size_t index)
{
    struct maelstrom_node *node = &test->nodes[index];
    struct text body = {0};
    text_append(&body, "{\"type\":\"%s\",", request_of(node));
    if (node->state == MAELSTROM_AT_INIT) {
        text_append(&body, "\"node_id\":\"%s\",\"node_ids\":", maelstrom_node_name(test, index));
        append_nodes(test, MAELSTROM_NO_NODE, &body);
    } else {
        text_append(&body, "\"topology\":{");
        for (size_t i = 0; i < test->node_count; i++) {
            text_append(&body, "%s\"%s\":", i ? "," : "", maelstrom_node_name(test, i));
            append_nodes(test, i, &body);
        }
        text_append(&body, "}");
    }
    text_append(&body, ",\"msg_id\":%" PRId64 "}", ++node->msg_id);
    maelstrom_send(test, maelstrom_first_client(test) + index, index, raw_of(body.data));
    sim_timer_set(&node->timeout, test->events.now_ns + TIMEOUT_S * NS_PER_S);
    text_free(&body);
}

/* Validates a setup response. Like Maelstrom, it checks only the type of init_ok. */
static bool is_good(struct maelstrom *test, size_t index, struct raw body)
{
    char excerpt[MAELSTROM_EXCERPT_BYTES];
    const struct maelstrom_node *node = &test->nodes[index];
    struct maelstrom_function function = {.type = request_of(node)};
    struct text why = {0};
    bool good =
        (node->state == MAELSTROM_AT_INIT && raw_is_string(raw_member(body, "type"), "init_ok")) ||
        maelstrom_response_fits(&function, body, &why);
    if (!good)
        maelstrom_crash(test, index, "%s's response to %s %s: %s", maelstrom_node_name(test, index),
                        function.type, text_get(&why), maelstrom_excerpt(body, excerpt));
    text_free(&why);
    return good;
}

void maelstrom_setup_take(struct maelstrom *test, size_t index, struct raw body)
{
    struct maelstrom_node *node = &test->nodes[index];
    if (node->state == MAELSTROM_UP || node->state == MAELSTROM_DOWN || !is_good(test, index, body))
        return;
    if (node->state == MAELSTROM_AT_INIT && test->workload->has_topology) {
        node->state = MAELSTROM_AT_TOPOLOGY;
        send_request(test, index);
        return;
    }
    node->state = MAELSTROM_UP;
    if (node->killer)
        node->restarted_ns = test->events.now_ns;
    node->killer = NULL;
    sim_timer_set(&node->timeout, SIM_NEVER);
}

static void give_up(void *object)
{
    struct maelstrom_node *node = object;
    size_t index = (size_t)(node - node->test->nodes);
    maelstrom_crash(node->test, index, "%s did not respond to %s within %d s%s",
                    maelstrom_node_name(node->test, index), request_of(node), TIMEOUT_S,
                    node->lines ? ""
                                : " and wrote no line: end each message with a newline and flush "
                                  "standard output, or check whether the node is slow to start");
}

void maelstrom_node_start(struct maelstrom *test, size_t index)
{
    test->nodes[index].state = MAELSTROM_AT_INIT;
    test->hooks.order(test->hooks.context, index, MAELSTROM_DO_START);
    test->nodes[index].init = test->of_clients.sent + test->of_servers.sent;
    send_request(test, index);
}

static void start(void *object, uint64_t index)
{
    maelstrom_node_start(object, (size_t)index);
}

void maelstrom_nodes_begin(struct maelstrom *test)
{
    for (size_t i = 0; i < test->node_count; i++) {
        test->nodes[i].test = test;
        sim_timer_init(&test->nodes[i].timeout, &test->events, give_up, &test->nodes[i]);
        sim_events_add(&test->events, 0, start, test, i);
    }
}
