/* Validates a whole ruleset before it is used, in linear time.
 *
 * Theory of operation. Limits are checked first, so all later work is bounded. Nodes and routes are
 * then checked and hashed by name, and faults, partitions and clocks are checked against them. A
 * partition's nodes are each looked up once, and one bit per link detects repeated links. The first
 * error is reported with its JSON path in the API's document. */
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/base/address.h"
#include "proxy/base/clock_words.h"
#include "proxy/fault/ruleset.h"
#include "proxy/fault/ruleset/name_table.h"
#include "proxy/fault/ruleset_parameters.h"
#include "proxy/fault/ruleset_text.h"
#include "proxy/fault/type.h"

enum { WORD_BITS = 64, LINK_WORDS = RULESET_NODES_MAX * RULESET_NODES_MAX / WORD_BITS };

static const char span_range[] = "for_ns must be at most one year, or 0 for no expiry";

struct checker {
    const struct ruleset *ruleset;
    struct error *error;
    struct name_table nodes, routes, faults, partitions, clocks, tables, addresses;
    /* These record which tables have already been validated as a trace or as a distribution. */
    bool is_trace[RULESET_TABLES_MAX], is_distribution[RULESET_TABLES_MAX];
};

/* Works like error_set_at, but formats the place instead of the message. */
static int __attribute__((format(printf, 4, 5)))
refuse(struct checker *checker, int code, const char *message, const char *place_format, ...)
{
    char place[ERROR_PLACE_MAX];
    va_list args;
    va_start(args, place_format);
    vsnprintf(place, sizeof(place), place_format, args);
    va_end(args);
    return error_set_at(checker->error, code, place, "%s", message);
}

[[nodiscard]]
static int out_of_memory(struct checker *checker)
{
    return error_set(checker->error, -ENOMEM, "out of memory");
}

[[nodiscard]]
static int check_limits(struct checker *checker)
{
    const struct ruleset *ruleset = checker->ruleset;
    size_t links = 0, values = 0;
    for (size_t i = 0; i < ruleset->partition_count; i++)
        links += ruleset->partitions[i].link_count;
    for (size_t i = 0; i < ruleset->table_count; i++)
        values += ruleset->tables[i].count;
    const struct {
        const char *place, *what;
        size_t count, limit;
    } limits[] = {
        {"nodes", "nodes", ruleset->node_count, RULESET_NODES_MAX},
        {"routes", "routes", ruleset->route_count, RULESET_ROUTES_MAX},
        {"faults", "faults", ruleset->fault_count, RULESET_FAULTS_MAX},
        {"partitions", "partitions", ruleset->partition_count, RULESET_PARTITIONS_MAX},
        {"partitions", "links in all partitions", links, RULESET_LINKS_MAX},
        {"clocks", "clocks", ruleset->clock_count, RULESET_NODES_MAX},
        {"tables", "tables", ruleset->table_count, RULESET_TABLES_MAX},
        {"tables", "values in all tables", values, RULESET_VALUES_MAX},
    };
    for (size_t i = 0; i < sizeof(limits) / sizeof(limits[0]); i++)
        if (limits[i].count > limits[i].limit)
            return error_set_at(checker->error, -E2BIG, limits[i].place,
                                "%zu %s exceed the limit of %zu", limits[i].count, limits[i].what,
                                limits[i].limit);
    return 0;
}

[[nodiscard]]
static int create_tables(struct checker *checker)
{
    const struct ruleset *ruleset = checker->ruleset;
    if (name_table_create(&checker->nodes, ruleset->node_count) < 0 ||
        name_table_create(&checker->routes, ruleset->route_count) < 0 ||
        name_table_create(&checker->faults, ruleset->fault_count) < 0 ||
        name_table_create(&checker->partitions, ruleset->partition_count) < 0 ||
        name_table_create(&checker->clocks, ruleset->clock_count) < 0 ||
        name_table_create(&checker->tables, ruleset->table_count) < 0 ||
        name_table_create(&checker->addresses, ruleset->node_count * RULESET_NODE_ADDRESSES_MAX) <
            0)
        return out_of_memory(checker);
    return 0;
}

static void destroy_tables(struct checker *checker)
{
    name_table_destroy(&checker->nodes);
    name_table_destroy(&checker->routes);
    name_table_destroy(&checker->faults);
    name_table_destroy(&checker->partitions);
    name_table_destroy(&checker->clocks);
    name_table_destroy(&checker->tables);
    name_table_destroy(&checker->addresses);
}

/* Returns whether the text is printable and terminated within `size` bytes. It may be empty only
 * with `empty_allowed`. */
static bool text_is_valid(const char *text, size_t size, bool empty_allowed)
{
    size_t length = strnlen(text, size);
    return length < size && (length > 0 || empty_allowed) &&
           ruleset_text_is_printable(text, length);
}

/* Adds a place to an error that has none, and returns `code`. Places are formatted only after a
 * failure, because a split has thousands of links. */
static int __attribute__((format(printf, 3, 4))) locate(struct checker *checker, int code,
                                                        const char *place_format, ...)
{
    if (code == 0 || !checker->error)
        return code;
    va_list args;
    va_start(args, place_format);
    vsnprintf(checker->error->place, sizeof(checker->error->place), place_format, args);
    va_end(args);
    return code;
}

/* Checks that a name is printable and unique, and adds it to `names`. `size` is the size of its
 * field. `array`, such as "faults", begins the error's place. */
static int check_name(struct checker *checker, struct name_table *names, const char *name,
                      size_t size, const char *array, size_t index)
{
    if (!text_is_valid(name, size, false) || name[0] == '-')
        return locate(
            checker,
            error_set(
                checker->error, -EINVAL,
                "a name must be 1 to %zu bytes of printable UTF-8 text and must not begin with -",
                size - 1),
            "%s[%zu].name", array, index);
    if (name_table_add(names, name, (uint32_t)index) != NAME_TABLE_NONE) {
        char message[2 * RULESET_FAULT_NAME_MAX];
        snprintf(message, sizeof(message), "the name '%s' is taken", name);
        return refuse(checker, -EEXIST, message, "%s[%zu].name", array, index);
    }
    return 0;
}

/* Returns the node's index, or -EINVAL. */
[[nodiscard]]
static int find_node(struct checker *checker, const char *name)
{
    if (strnlen(name, RULESET_NAME_MAX) < RULESET_NAME_MAX) {
        uint32_t index = name_table_find(&checker->nodes, name);
        if (index != NAME_TABLE_NONE)
            return (int)index;
    }
    return ruleset_no_such_node(checker->ruleset, name, -EINVAL, "", checker->error);
}

static int check_node(struct checker *checker, const struct ruleset_node *node, size_t index)
{
    bool is_group =
        ruleset_find_group(checker->ruleset, node->name) && ruleset_group_kind_of(node->name);
    if (!is_group &&
        !ruleset_text_is_node_name(node->name, strnlen(node->name, sizeof(node->name))))
        return refuse(checker, -EINVAL,
                      "a node name must be 1 to 63 of the characters A-Z a-z 0-9 _ . -, and must "
                      "not begin with - or consist only of dots",
                      "nodes[%zu].name", index);
    int code = check_name(checker, &checker->nodes, node->name, RULESET_NAME_MAX, "nodes", index);
    if (code < 0)
        return code;
    if (node->kind != RULESET_NODE_MEMBER && node->kind != RULESET_NODE_CLIENT)
        return refuse(checker, -EINVAL, "a node must be a member or a client", "nodes[%zu].kind",
                      index);
    if (node->address_count > RULESET_NODE_ADDRESSES_MAX)
        return refuse(checker, -E2BIG, "a node can have at most 4 addresses",
                      "nodes[%zu].addresses", index);
    for (size_t i = 0; i < node->address_count; i++) {
        if (!text_is_valid(node->addresses[i], RULESET_ADDRESS_MAX, false))
            return refuse(checker, -EINVAL, "an address must be printable text",
                          "nodes[%zu].addresses[%zu]", index, i);
        if (name_table_add(&checker->addresses, node->addresses[i], (uint32_t)index) !=
            NAME_TABLE_NONE)
            return refuse(checker, -EEXIST, "a node already has this address",
                          "nodes[%zu].addresses[%zu]", index, i);
    }
    return 0;
}

static int check_group(struct checker *checker, const struct ruleset_members *group, size_t index)
{
    struct address_range range;
    int code = find_node(checker, group->name);
    for (size_t i = 0; code >= 0 && i < group->nodes.count; i++)
        code = find_node(checker, group->nodes.items[i].text);
    for (size_t i = 0; code >= 0 && i < group->ranges.count; i++)
        code = address_parse_range(group->ranges.items[i].text, &range, checker->error);
    return code < 0 ? locate(checker, code, "groups[%zu]", index) : 0;
}

[[nodiscard]]
static int check_route(struct checker *checker, const struct ruleset_route *route, size_t index)
{
    int code =
        check_name(checker, &checker->routes, route->name, RULESET_NAME_MAX, "routes", index);
    if (code < 0)
        return code;
    if (route->protocol != RULESET_TCP && route->protocol != RULESET_UDP)
        return refuse(checker, -EINVAL, "a route's protocol must be tcp or udp",
                      "routes[%zu].protocol", index);
    if (!text_is_valid(route->listen, sizeof(route->listen), false))
        return refuse(checker, -EINVAL,
                      "expected an address to listen on, as host:port or unix:/path",
                      "routes[%zu].listen", index);
    if (route->spread && strncmp(route->listen, "unix:", 5) == 0)
        return refuse(checker, -EINVAL,
                      "a route that listens on a unix socket cannot be spread over the workers",
                      "routes[%zu].spread", index);
    if (route->handover[0] && (!text_is_valid(route->handover, sizeof(route->handover), false) ||
                               route->spread || !route->from[0] || !route->to[0]))
        return refuse(
            checker, -EINVAL,
            "a handover route needs a printable socket name and both nodes, and cannot be spread",
            "routes[%zu].handover", index);
    if (route->close_unreached && route->protocol == RULESET_UDP)
        return refuse(checker, -EINVAL, "a udp route has no connections to close",
                      "routes[%zu].close_unreached", index);
    if (route->follow_upstream && route->spread)
        return refuse(checker, -EINVAL, "a spread route cannot follow its upstream",
                      "routes[%zu].follow_upstream", index);
    if (!text_is_valid(route->upstream, sizeof(route->upstream), false))
        return refuse(checker, -EINVAL,
                      "expected an address to connect to, as host:port or unix:/path",
                      "routes[%zu].upstream", index);
    if (route->from[0] && (code = find_node(checker, route->from)) < 0)
        return locate(checker, code, "routes[%zu].from", index);
    if (route->to[0] && (code = find_node(checker, route->to)) < 0)
        return locate(checker, code, "routes[%zu].to", index);
    return 0;
}

static bool is_any(const char *end)
{
    return end[0] == '*' && end[1] == '\0';
}

/* A link from a group to itself stands for the links between its members. */
[[nodiscard]]
static int check_loop(struct checker *checker, const char *node)
{
    if (ruleset_find_group(checker->ruleset, node))
        return 0;
    return error_set(checker->error, -EINVAL,
                     "a link must join two different nodes, not '%s' with itself", node);
}

/* Checks that each end is "*" or a known node, and that the two nodes differ. */
[[nodiscard]]
static int check_link(struct checker *checker, const struct ruleset_link *link)
{
    int from = is_any(link->from) ? -1 : find_node(checker, link->from);
    if (from < 0 && !is_any(link->from))
        return from;
    int to = is_any(link->to) ? -1 : find_node(checker, link->to);
    if (to < 0 && !is_any(link->to))
        return to;
    return from >= 0 && from == to ? check_loop(checker, link->from) : 0;
}

static int check_fault_target(struct checker *checker, const struct ruleset_fault *fault,
                              size_t index)
{
    if (fault->direction != RULESET_BOTH && fault->direction != RULESET_UPSTREAM &&
        fault->direction != RULESET_DOWNSTREAM)
        return refuse(checker, -EINVAL, "a direction must be both, upstream or downstream",
                      "faults[%zu].direction", index);
    if (fault->route[0] == '\0') {
        if (fault->direction != RULESET_BOTH)
            return refuse(checker, -EINVAL,
                          "only a fault on a route has a direction; for a link, write n1->n2, "
                          "n2->n1 or n1<->n2",
                          "faults[%zu].direction", index);
        if (fault->link.from[0] == '\0' && fault->link.to[0] == '\0')
            return refuse(checker, -EINVAL, "a fault needs a link or a route", "faults[%zu].link",
                          index);
        return locate(checker, check_link(checker, &fault->link), "faults[%zu].link", index);
    }
    if (fault->link.from[0] || fault->link.to[0] || fault->both_ways)
        return refuse(checker, -EINVAL, "a fault takes either a link or a route, not both",
                      "faults[%zu].link", index);
    if (strnlen(fault->route, sizeof(fault->route)) == sizeof(fault->route) ||
        name_table_find(&checker->routes, fault->route) == NAME_TABLE_NONE) {
        char message[2 * RULESET_NAME_MAX];
        snprintf(message, sizeof(message), "there is no route '%.*s'", RULESET_NAME_MAX - 1,
                 fault->route);
        return refuse(checker, -EINVAL, message, "faults[%zu].route", index);
    }
    return 0;
}

/* Checks that the table exists and that its values suit the fault's type. */
static int check_named_table(struct checker *checker, const struct ruleset_fault *fault,
                             const char *name, size_t index)
{
    const struct ruleset_table *table = NULL;
    if (strnlen(name, RULESET_NAME_MAX) < RULESET_NAME_MAX)
        table = ruleset_find_table(checker->ruleset, name);
    if (!table)
        return locate(checker,
                      error_set(checker->error, -EINVAL, "there is no table '%.*s'",
                                RULESET_NAME_MAX - 1, name),
                      "faults[%zu].table", index);
    bool *known = fault->type == RULESET_TRACE ? checker->is_trace : checker->is_distribution;
    known += table - checker->ruleset->tables;
    for (size_t i = 0; !*known && i < table->count; i++) {
        int32_t value = table->values[i];
        bool fine = fault->type == RULESET_TRACE
                        ? value >= 0 && (i == 0 || value >= table->values[i - 1])
                        : value >= INT16_MIN && value <= INT16_MAX;
        if (!fine)
            return locate(checker,
                          error_set(checker->error, -EINVAL,
                                    "table '%s' is not a valid %s: value %zu is %ld", name,
                                    fault->type == RULESET_TRACE
                                        ? "trace (non-decreasing milliseconds)"
                                        : "distribution (-32768 to 32767)",
                                    i, (long)value),
                          "faults[%zu].table", index);
    }
    if (fault->type == RULESET_LATENCY && table->count < 2)
        return refuse(checker, -EINVAL, "a distribution needs at least two values",
                      "faults[%zu].table", index);
    if (fault->type == RULESET_TRACE && table->values[table->count - 1] == 0)
        return refuse(checker, -EINVAL, "a trace must last at least one millisecond",
                      "faults[%zu].table", index);
    *known = true;
    return 0;
}

static int check_tables_of(struct checker *checker, const struct ruleset_fault *fault, size_t index)
{
    if (fault->type == RULESET_TRACE)
        return check_named_table(checker, fault, fault->trace.table, index);
    if (fault->type != RULESET_LATENCY)
        return 0;
    bool wanted = fault->latency.distribution == RULESET_TABLE;
    if (wanted != (fault->latency.table[0] != '\0'))
        return refuse(checker, -EINVAL,
                      "a table must be given if and only if the distribution is table",
                      "faults[%zu].table", index);
    return wanted ? check_named_table(checker, fault, fault->latency.table, index) : 0;
}

static int check_parameters(struct checker *checker, const struct ruleset_fault *fault,
                            size_t index)
{
    size_t count;
    const struct ruleset_parameter *parameters = ruleset_parameters(fault->type, &count);
    for (size_t i = 0; i < count; i++) {
        const struct ruleset_parameter *parameter = &parameters[i];
        if (ruleset_parameter_is_text(parameter) || !ruleset_parameter_applies(parameter, fault))
            continue;
        uint64_t value = ruleset_parameter_get(parameter, fault);
        if (!ruleset_parameter_allows(parameter, value))
            return refuse(checker, -EINVAL, parameter->range, "faults[%zu].%s", index,
                          parameter->key);
    }
    return check_tables_of(checker, fault, index);
}

/* Runs the fault type's own check, which covers combinations of parameters. */
static int check_together(struct checker *checker, const struct ruleset_fault *fault, size_t index)
{
    const struct fault_type *type = fault_type_of(fault->type);
    const char *key = "type", *problem = type->check ? type->check(fault, &key) : NULL;
    return problem ? refuse(checker, -EINVAL, problem, "faults[%zu].%s", index, key) : 0;
}

/* A queue limit in packets is invalid on a TCP route and for a shared rate. */
static int check_queue(struct checker *checker, const struct ruleset_fault *fault,
                       const struct ruleset_route *route, size_t index)
{
    uint32_t packets = fault->type == RULESET_RATE    ? fault->rate.queue_packets
                       : fault->type == RULESET_TRACE ? fault->trace.queue_packets
                                                      : 0;
    if (packets > 0 && route && route->protocol == RULESET_TCP)
        return refuse(
            checker, -EINVAL,
            "the queue of a TCP route must be given in bytes, because a stream has no packets",
            "faults[%zu].queue_packets", index);
    if (packets > 0 && fault->type == RULESET_RATE && fault->rate.shared)
        return refuse(checker, -EINVAL, "the queue of a shared rate must be given in bytes",
                      "faults[%zu].queue_packets", index);
    return 0;
}

/* Checks that the fault suits its target. `route` is NULL for a fault on a link. */
static int check_suits_target(struct checker *checker, const struct ruleset_fault *fault,
                              const struct ruleset_route *route, size_t index)
{
    if (fault_type_of(fault->type)->of_connections && route && route->protocol == RULESET_TCP &&
        fault->direction == RULESET_DOWNSTREAM)
        return refuse(checker, -EINVAL,
                      "this fault acts on new connections, so its direction must include upstream",
                      "faults[%zu].direction", index);
    if (fault->type == RULESET_RATE && fault->rate.shared && (!route || route->spread))
        return refuse(checker, -EINVAL,
                      "a shared rate needs a route that is not spread over the workers",
                      "faults[%zu].shared", index);
    return check_queue(checker, fault, route, index);
}

static int check_suits_route(struct checker *checker, const struct ruleset_fault *fault,
                             const struct ruleset_route *route, size_t index)
{
    if (fault_type_of(fault->type)->on_packets)
        return refuse(
            checker, -EINVAL,
            "this fault acts on IP packets, so it needs a link in a lab or between adopted nodes",
            "faults[%zu].type", index);
    if (!ruleset_fault_acts_on(fault->type, route->protocol))
        return refuse(checker, -EINVAL,
                      route->protocol == RULESET_UDP
                          ? "this fault is for streams, but the route carries datagrams"
                          : "this fault is for datagrams, but the route carries a stream",
                      "faults[%zu].type", index);
    if (fault->match[0] && route->protocol == RULESET_TCP)
        return refuse(checker, -EINVAL,
                      "a match applies only to datagrams and packets; select a stream by its route "
                      "and direction",
                      "faults[%zu].match", index);
    if (fault->point.at_byte && route->protocol == RULESET_UDP)
        return refuse(checker, -EINVAL, "at_byte applies only to TCP; name a datagram with request",
                      "faults[%zu].at_byte", index);
    if (ruleset_fault_has_point(fault) && ruleset_fault_needs_packets(fault) &&
        route->protocol == RULESET_TCP)
        return refuse(
            checker, -EINVAL,
            "on a TCP route, this fault cannot begin at a request; use timeout or reset_peer",
            "faults[%zu].type", index);
    if (ruleset_fault_needs_packets(fault) && route->protocol == RULESET_TCP)
        return refuse(checker, -EINVAL,
                      "a TCP route can refuse a connection only with a reset; an ICMP error needs "
                      "a lab or adopted nodes",
                      "faults[%zu].with", index);
    return 0;
}

/* Checks the fields that select which connections and units the fault affects. */
static int check_reach(struct checker *checker, const struct ruleset_fault *fault, size_t index)
{
    const struct ruleset_route *route =
        fault->route[0] ? &checker->ruleset->routes[name_table_find(&checker->routes, fault->route)]
                        : NULL;
    if (fault->spared_ppb > RULESET_PROBABILITY_MAX)
        return refuse(checker, -EINVAL, "toxicity must be between 0 and 1", "faults[%zu].toxicity",
                      index);
    if (fault->first_connections > RULESET_CONNECTIONS_MAX)
        return refuse(checker, -EINVAL, "first_connections must be at most 10^9",
                      "faults[%zu].first_connections", index);
    const char *key, *wrong = ruleset_check_reach(fault, &key);
    if (wrong)
        return refuse(checker, -EINVAL, wrong, "faults[%zu].%s", index, key);
    if (fault->after_ns > RULESET_DELAY_NS_MAX)
        return refuse(checker, -EINVAL, "after_ns must be at most one hour", "faults[%zu].after_ns",
                      index);
    if (fault->span.for_ns > RULESET_SPAN_NS_MAX)
        return refuse(checker, -EINVAL, span_range, "faults[%zu].for_ns", index);
    if (!text_is_valid(fault->match, sizeof(fault->match), true))
        return refuse(checker, -EINVAL, "a match must be printable text of at most 255 bytes",
                      "faults[%zu].match", index);
    int code = route ? check_suits_route(checker, fault, route, index) : 0;
    return code < 0 ? code : check_suits_target(checker, fault, route, index);
}

static int check_fault(struct checker *checker, const struct ruleset_fault *fault, size_t index)
{
    int code =
        check_name(checker, &checker->faults, fault->name, RULESET_FAULT_NAME_MAX, "faults", index);
    if (code < 0)
        return code;
    if ((unsigned)fault->type >= RULESET_FAULT_TYPES)
        return refuse(checker, -EINVAL, "unknown fault type", "faults[%zu].type", index);
    code = check_fault_target(checker, fault, index);
    if (code < 0)
        return code;
    if (!text_is_valid(fault->set_by, sizeof(fault->set_by), true))
        return refuse(checker, -EINVAL, "set_by must be printable text of at most 63 bytes",
                      "faults[%zu].set_by", index);
    code = check_parameters(checker, fault, index);
    if (code == 0)
        code = check_together(checker, fault, index);
    return code < 0 ? code : check_reach(checker, fault, index);
}

static int check_table(struct checker *checker, const struct ruleset_table *table, size_t index)
{
    int code =
        check_name(checker, &checker->tables, table->name, RULESET_NAME_MAX, "tables", index);
    if (code < 0)
        return code;
    if (table->count == 0)
        return refuse(checker, -EINVAL, "a table needs at least one value", "tables[%zu].values",
                      index);
    return 0;
}

/* find_end caches the node index of each endpoint. This marks one that it has not looked up yet. */
enum { UNKNOWN = -1 };

[[nodiscard]]
static int find_end(struct checker *checker, const struct ruleset_partition *partition, int *nodes,
                    uint32_t end)
{
    if (nodes[end] != UNKNOWN)
        return nodes[end];
    if (is_any(partition->ends[end]))
        return error_set(checker->error, -EINVAL,
                         "a partition must name its nodes; '*' is allowed only in faults");
    int node = find_node(checker, partition->ends[end]);
    if (node >= 0)
        nodes[end] = node;
    return node;
}

/* `seen` has one bit for each link, and `nodes` is the cache of find_end. */
[[nodiscard]]
static int check_cut(struct checker *checker, const struct ruleset_partition *partition,
                     size_t index, int *nodes, uint64_t *seen)
{
    const struct ruleset_pair *pair = &partition->links[index];
    int from = find_end(checker, partition, nodes, pair->from);
    int to = from < 0 ? from : find_end(checker, partition, nodes, pair->to);
    if (to < 0)
        return to;
    if (from == to)
        return check_loop(checker, partition->ends[pair->from]);
    size_t bit = (size_t)from * RULESET_NODES_MAX + (size_t)to;
    uint64_t mask = UINT64_C(1) << (bit % WORD_BITS);
    if (seen[bit / WORD_BITS] & mask)
        return error_set(checker->error, -EEXIST, "the link %s->%s appears twice in this partition",
                         partition->ends[pair->from], partition->ends[pair->to]);
    seen[bit / WORD_BITS] |= mask;
    return 0;
}

[[nodiscard]]
static int check_cuts(struct checker *checker, const struct ruleset_partition *partition,
                      size_t index)
{
    uint64_t seen[LINK_WORDS] = {0};
    int *nodes = malloc((partition->end_count + 1) * sizeof(*nodes));
    if (!nodes)
        return out_of_memory(checker);
    /* This fills the array with UNKNOWN. */
    memset(nodes, 0xff, partition->end_count * sizeof(*nodes));
    int code = 0;
    size_t i = 0;
    while (i < partition->link_count && code == 0)
        code = check_cut(checker, partition, i++, nodes, seen);
    free(nodes);
    return locate(checker, code, "partitions[%zu].links[%zu]", index, i - 1);
}

[[nodiscard]]
static int check_partition(struct checker *checker, const struct ruleset_partition *partition,
                           size_t index)
{
    int code = check_name(checker, &checker->partitions, partition->name, RULESET_NAME_MAX,
                          "partitions", index);
    if (code < 0)
        return code;
    if (partition->span.for_ns > RULESET_SPAN_NS_MAX)
        return refuse(checker, -EINVAL, span_range, "partitions[%zu].for_ns", index);
    if (!text_is_valid(partition->set_by, sizeof(partition->set_by), true))
        return refuse(checker, -EINVAL, "set_by must be printable text of at most 63 bytes",
                      "partitions[%zu].set_by", index);
    if (partition->link_count == 0)
        return refuse(checker, -EINVAL, "a partition must cut at least one link",
                      "partitions[%zu].links", index);
    return check_cuts(checker, partition, index);
}

static int check_clock(struct checker *checker, const struct ruleset_clock *clock, size_t index)
{
    int code = find_node(checker, clock->node);
    if (code < 0)
        return locate(checker, code, "clocks[%zu].node", index);
    if (name_table_add(&checker->clocks, clock->node, (uint32_t)index) != NAME_TABLE_NONE) {
        code = error_set(checker->error, -EEXIST, "node '%s' already has a clock", clock->node);
        return locate(checker, code, "clocks[%zu].node", index);
    }
    const char *key, *wrong = clock_rule_check(&clock->rule, &key);
    return wrong ? refuse(checker, -EINVAL, wrong, "clocks[%zu].%s", index, key) : 0;
}

[[nodiscard]]
static int check_all(struct checker *checker)
{
    const struct ruleset *ruleset = checker->ruleset;
    int code = check_limits(checker);
    if (code == 0)
        code = create_tables(checker);
    for (size_t i = 0; code == 0 && i < ruleset->node_count; i++)
        code = check_node(checker, &ruleset->nodes[i], i);
    for (size_t i = 0; code == 0 && i < ruleset->group_count; i++)
        code = check_group(checker, &ruleset->groups[i], i);
    for (size_t i = 0; code == 0 && i < ruleset->route_count; i++) {
        code = check_route(checker, &ruleset->routes[i], i);
        if (code < 0 && checker->error)
            checker->error->route_number = i + 1;
    }
    for (size_t i = 0; code == 0 && i < ruleset->partition_count; i++)
        code = check_partition(checker, &ruleset->partitions[i], i);
    for (size_t i = 0; code == 0 && i < ruleset->table_count; i++)
        code = check_table(checker, &ruleset->tables[i], i);
    for (size_t i = 0; code == 0 && i < ruleset->fault_count; i++)
        code = check_fault(checker, &ruleset->faults[i], i);
    for (size_t i = 0; code == 0 && i < ruleset->clock_count; i++)
        code = check_clock(checker, &ruleset->clocks[i], i);
    return code;
}

int ruleset_check(const struct ruleset *ruleset, struct error *error)
{
    struct checker checker = {.ruleset = ruleset, .error = error};
    int code = check_all(&checker);
    destroy_tables(&checker);
    return code;
}
