/* Keeps track of the ports that programs open and close, and describes their servers. */
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/localhost/internal.h"
#include "chaos/process/interpreter.h"
#include "proxy/base/array.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/sock_diag.h"

#define LASTING_NS (300 * NS_PER_MS) /* A program that only tests a port closes it sooner. */
enum { CLOSED_MAX = 512, CLOSED_OF_PROGRAM_MAX = 8 };

/* The first Erlang node starts epmd, but all of them use it. */
void servers_name_program(struct program *program)
{
    char *const *words = program->command.arguments;
    size_t script = words[0] ? interpreter_find_script(words, &(bool){0}) : 0;
    program->name = basename(script ? words[script] : program->command.path);
    program->is_shared = strcmp(program->name, "epmd") == 0;
}

static void append_command(struct program *program, struct text *out)
{
    char *const *words = program_executed(program)->command.arguments;
    for (size_t i = 0; words && words[i]; i++)
        text_append(out, "%s%s", i ? " " : "", i ? words[i] : basename(words[i]));
}

static bool is_declared(const struct census_node *node, const struct endpoint *endpoint)
{
    const struct experiment_server *wanted = &node->wanted;
    char host[ADDRESS_HOST_MAX];
    char *const *word = program_executed(endpoint->program)->command.arguments;
    for (; wanted->argument[0] && word && *word; word++)
        if (strcmp(*word, wanted->argument) == 0)
            return true;
    return experiment_server_has_port(wanted, address_port(&endpoint->port.address)) &&
           (!wanted->address[0] || address_is_any(&endpoint->port.address) ||
            strcmp(wanted->address, host_format(&endpoint->port.address, host)) == 0);
}

/* Returns the only node that lists the port, or NODE_NONE. */
static int find_declared(const struct census *census, const struct endpoint *endpoint)
{
    int found = NODE_NONE;
    for (size_t i = 0; i < census->node_count; i++) {
        if (!is_declared(&census->nodes[i], endpoint))
            continue;
        if (found != NODE_NONE) /* Separate servers can share only a UDP port. */
            return endpoint->port.is_udp ? NODE_NONE : found;
        found = (int)i;
    }
    return found;
}

static void copy_strongest_tie(struct endpoint *endpoint, const struct endpoint *others,
                               size_t count)
{
    for (size_t i = count; i-- > 0;) {
        enum port_tie tie = others[i].tie == PORT_DECLARED ? PORT_PINNED : others[i].tie;
        if (tie > endpoint->tie && grouping_ports_overlap(&others[i].port, &endpoint->port)) {
            endpoint->tie = tie;
            endpoint->node = others[i].node;
        }
    }
}

static bool is_shared_udp_port(const struct census *census, const struct host_port *port)
{
    for (size_t i = 0; port->is_udp && i < census->endpoint_count; i++) {
        const struct endpoint *other = &census->endpoints[i];
        bool is_closing = other->owner != NODE_NONE && census->nodes[other->owner].is_held;
        if (!is_closing && grouping_ports_overlap(&other->port, port))
            return true;
    }
    return false;
}

/* A port ties its process to a node, and a hosted node has no process. */
static int find_host(const struct census *census, int node)
{
    const struct census_node *host = node == NODE_NONE ? NULL : census->nodes[node].hosting.host;
    return host ? node_index(host) : node;
}

void servers_find_tie(const struct census *census, struct endpoint *endpoint)
{
    endpoint->node = find_host(census, find_declared(census, endpoint));
    endpoint->tie = endpoint->node == NODE_NONE ? PORT_FREE : PORT_DECLARED;
    if (endpoint->tie == PORT_DECLARED || is_shared_udp_port(census, &endpoint->port))
        return;
    copy_strongest_tie(endpoint, census->endpoints, census->endpoint_count);
    copy_strongest_tie(endpoint, census->closed, census->closed_count);
    for (size_t i = 0; endpoint->tie == PORT_FREE && i < census->node_count; i++)
        for (size_t k = 0; k < census->nodes[i].port_count; k++)
            if (grouping_ports_overlap(&census->nodes[i].ports[k], &endpoint->port)) {
                endpoint->tie = PORT_KNOWN;
                endpoint->node = find_host(census, (int)i);
            }
    int own = endpoint->program->serves ? program_node(endpoint->program) : NODE_NONE;
    if (own != NODE_NONE && own != endpoint->node) /* It takes over the port of another node. */
        endpoint->tie = PORT_FREE;
}

bool servers_is_open(const struct census_node *node, const struct host_port *port)
{
    for (size_t i = 0; i < node->census->endpoint_count; i++) {
        const struct endpoint *endpoint = &node->census->endpoints[i];
        if (grouping_ports_overlap(&endpoint->port, port) &&
            program_node(endpoint->program) == node_index(node))
            return true;
    }
    return false;
}

void servers_add_endpoint(struct census *census, struct endpoint endpoint)
{
    for (size_t i = 0; i < census->endpoint_count; i++)
        if (census->endpoints[i].inode == endpoint.inode)
            return;
    servers_update(census);
    if (!program_is_fixed(endpoint.program))
        hosted_forget_stopped(census);
    endpoint.opened_ns = monotonic_now_ns();
    endpoint.owner = NODE_NONE;
    servers_find_tie(census, &endpoint);
    if (endpoint.tie != PORT_FREE) /* A quick restart after a crash must not pass for a reload. */
        parts_update(&census->nodes[endpoint.node]);
    ARRAY_APPEND(census->endpoints, census->endpoint_count, endpoint);
    if (endpoint.tie != PORT_FREE && endpoint.node != program_node(endpoint.program))
        regroup(census);
    host_publish(census->host, &endpoint.port, &census->notices);
}

static bool note_open(void *context, const struct sock_diag_socket *found)
{
    struct census *census = context;
    for (size_t i = 0; i < census->endpoint_count; i++)
        census->endpoints[i].is_listed |= census->endpoints[i].inode == found->inode;
    return true;
}

/* Returns the nearest ancestor that has been a server, or NULL. */
static const struct program *find_superior(const struct program *program)
{
    do
        program = program->parent;
    while (program && !program->serves);
    return program;
}

/* A later life of a server takes the place of the earlier one, so restarts use no memory. */
static void remember_closed(struct census *census, struct endpoint gone)
{
    size_t count = 0, own = 0;
    for (size_t i = census->closed_count == CLOSED_MAX; i < census->closed_count; i++) {
        const struct endpoint *old = &census->closed[i];
        if (host_port_equals(&old->port, &gone.port) && old->tie <= gone.tie &&
            find_superior(old->program) == find_superior(gone.program)) {
            gone.opened_ns = old->opened_ns;
            continue;
        }
        own += old->program == gone.program;
        census->closed[count++] = *old;
    }
    census->closed_count = count;
    gone.closed_ns = monotonic_now_ns();
    if (own < CLOSED_OF_PROGRAM_MAX)
        ARRAY_APPEND(census->closed, census->closed_count, gone);
}

static void forget_endpoint(struct census *census, size_t index)
{
    struct endpoint gone = census->endpoints[index];
    bool is_shared = false, has_more = false;
    memmove(&census->endpoints[index], &census->endpoints[index + 1],
            (--census->endpoint_count - index) * sizeof(gone));
    for (size_t i = 0; i < census->endpoint_count; i++) {
        is_shared |= host_port_equals(&census->endpoints[i].port, &gone.port);
        has_more |= census->endpoints[i].program == gone.program;
    }
    if (!is_shared)
        host_withdraw(census->host, &gone.port);
    if (gone.lasts && !program_is_fixed(gone.program))
        remember_closed(census, gone);
    census->needs_regrouping |= gone.lasts || gone.tie != PORT_FREE;
    if (!has_more && !gone.program->serves && gone.program->node >= 0)
        program_assign(census, gone.program, NODE_INHERITED);
}

static void forget_closed(struct census *census)
{
    bool has_udp = false;
    for (size_t i = 0; i < census->endpoint_count; i++) {
        census->endpoints[i].is_listed = false;
        has_udp |= census->endpoints[i].port.is_udp;
    }
    for (int i = 0; census->endpoint_count && i < (has_udp ? 4 : 2); i++)
        (void)sock_diag_list_servers(census->sock_diag, i % 2 ? AF_INET6 : AF_INET,
                                     i / 2 ? IPPROTO_UDP : IPPROTO_TCP, note_open, census);
    for (size_t i = census->endpoint_count; i-- > 0;)
        if (!census->endpoints[i].is_listed)
            forget_endpoint(census, i);
}

void servers_update(struct census *census)
{
    uint64_t now_ns = monotonic_now_ns();
    forget_closed(census);
    addresses_update(census, false);
    for (size_t i = 0; i < census->endpoint_count; i++) {
        struct endpoint *endpoint = &census->endpoints[i];
        if (endpoint->lasts || now_ns < endpoint->opened_ns + LASTING_NS)
            continue;
        census->needs_regrouping = endpoint->lasts = endpoint->program->serves = true;
        census->changed_ns = endpoint->opened_ns;
    }
    if (census->needs_regrouping)
        regroup(census);
}

/* ---- descriptions ---------------------------------------------------------------------------- */

/* A port that the file lists comes first. TCP precedes UDP, and fixed ports precede random ones. */
static unsigned rank(const struct census *census, const struct experiment_server *wanted,
                     const struct host_port *port)
{
    uint16_t number = address_port(&port->address);
    uint8_t ipv4[4];
    unsigned order = (1U + port->is_udp + 2U * census->is_random[number]) << 16 | number;
    for (unsigned i = 0; i < wanted->port_count; i++)
        order = wanted->ports[i] == number ? i : order;
    return 2 * order + !address_get_ipv4(&port->address, ipv4);
}

static void describe(const struct census *census, const struct census_node *node,
                     struct program *program, struct census_server *out)
{
    struct experiment_server *server = &out->server;
    struct text command = {0};
    *out = (struct census_server){.server = node->wanted, .is_found = node->port_count > 0};
    for (unsigned least = 0, best;; least = best + 1) {
        const struct host_port *next = NULL;
        best = UINT_MAX;
        for (size_t i = 0; i < node->port_count; i++) {
            unsigned own = rank(census, &node->wanted, &node->ports[i]);
            if (own >= least && own < best) {
                best = own;
                next = &node->ports[i];
            }
        }
        if (!next)
            break;
        uint16_t number = address_port(&next->address);
        if (least == 0)
            host_format(&next->address, server->address);
        if (experiment_server_has_port(server, number) || server->port_count == SERVER_PORTS_MAX)
            continue;
        server->ports[server->port_count++] = number;
        server->random_count += census->is_random[number];
    }
    if (!program)
        return;
    append_command(program, &command);
    snprintf(out->command, sizeof(out->command), "%s", text_get(&command));
    snprintf(out->program, sizeof(out->program), "%s", program_name(program));
    out->serial = program->serial;
    out->is_shared = program_executed(program)->is_shared;
    text_free(&command);
}

static bool has_argument(struct program *program, const char *argument)
{
    char *const *word = program_executed(program)->command.arguments;
    while (word && *word && strcmp(*word, argument) != 0)
        word++;
    return word && *word;
}

/* Paths and long numbers are likely to differ in the next run. */
static bool is_stable(const char *word)
{
    for (const char *at = word; *at; at++)
        if (*at == '/' || *at == '{' || *at < ' ' || strspn(at, "0123456789") > 3)
            return false;
    return word[strspn(word, "0123456789")] && strlen(word) < RULESET_NAME_MAX;
}

void servers_describe_node(const struct census *census, size_t index, struct census_server *out)
{
    const struct census_node *node = &census->nodes[index];
    const struct census_node *host = node->hosting.host ?: node;
    struct program *program = host->part_count ? host->parts[0].origin : NULL;
    describe(census, node, program, out);
    out->is_regrouped = node->is_regrouped;
    for (size_t i = 0; i < census->endpoint_count; i++) {
        const struct endpoint *endpoint = &census->endpoints[i];
        uint16_t port = address_port(&endpoint->port.address);
        if (endpoint->lasts && hosted_find_owner(census, endpoint) == (int)index &&
            experiment_server_has_port(&out->server, port) &&
            !experiment_server_has_port(&out->open, port))
            out->open.ports[out->open.port_count++] = port;
    }
    if (!program || host->hosting.address || node->parts[0].is_daemon ||
        out->server.port_count > out->server.random_count)
        return;
    char *const *word = program_executed(program)->command.arguments;
    for (; word && *word && !out->server.argument[0]; word++) {
        bool is_unique = is_stable(*word);
        for (size_t i = 0; i < census->node_count; i++)
            is_unique &= i == index || !census->nodes[i].part_count ||
                         !has_argument(census->nodes[i].parts[0].origin, *word);
        if (is_unique)
            snprintf(out->server.argument, sizeof(out->server.argument), "%s", *word);
    }
}

static int compare_servers(const void *left, const void *right)
{
    const struct census_server *a = left, *b = right;
    int first = a->server.port_count > a->server.random_count ? a->server.ports[0] : INT_MAX;
    int second = b->server.port_count > b->server.random_count ? b->server.ports[0] : INT_MAX;
    return (first - second)                                    ?:
           strverscmp(a->server.address, b->server.address)    ?:
           strverscmp(a->order, b->order)  ?:
           a->serial < b->serial                               ? -1 : 1;
}

/* Describes the group's server with this address of its own, or with 0 the rest of the group.
 * Returns false if that has no port. */
static bool describe_new(const struct census *census, struct program *group, uint32_t address,
                         struct census_server *out)
{
    struct census_node node = {0};
    struct text key = {0}; /* Servers with random ports are ordered by their arguments. */
    for (size_t i = 0; i < census->endpoint_count && node.port_count < CENSUS_PORTS_MAX; i++) {
        const struct endpoint *endpoint = &census->endpoints[i];
        if (endpoint->lasts && endpoint->program->group == group->group &&
            hosted_find_new_address(census, endpoint) == address)
            node.ports[node.port_count++] = endpoint->port;
    }
    if (!node.port_count)
        return false;
    describe(census, &node, group, out);
    out->hosted_address = address;
    for (char **word = program_executed(group)->command.arguments; word && *word; word++)
        text_append(&key, "%s", is_stable(*word) ? *word : "");
    snprintf(out->order, sizeof(out->order), "%s", text_get(&key));
    text_free(&key);
    return true;
}

/* Appends the servers that have new addresses within the group's process, and returns the count. */
static size_t add_hosted(const struct census *census, struct program *group,
                         struct census_server *servers, size_t count, size_t room)
{
    size_t first = count;
    for (size_t i = 0; i < census->endpoint_count && count < room; i++) {
        const struct endpoint *endpoint = &census->endpoints[i];
        uint32_t address = endpoint->program->group == group->group
                               ? hosted_find_new_address(census, endpoint)
                               : 0;
        for (size_t k = first; k < count; k++)
            address = servers[k].hosted_address == address ? 0 : address;
        if (address)
            count += describe_new(census, group, address, &servers[count]);
    }
    return count;
}

size_t servers_list_new(const struct census *census, struct census_server *servers, size_t room)
{
    size_t count = 0;
    for (size_t i = 0; i < census->program_count && count < room; i++) {
        struct program *program = census->programs[i];
        if (!program || program->group != program->serial)
            continue;
        if (program_node(program) < 0)
            count += describe_new(census, program, 0, &servers[count]);
        count = add_hosted(census, program, servers, count, room);
    }
    qsort(servers, count, sizeof(*servers), compare_servers);
    return count;
}
