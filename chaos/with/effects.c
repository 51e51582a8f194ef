#include "chaos/with/effects.h"

#include <assert.h>
#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <linux/netlink.h>

#include "chaos/cluster/rules.h"
#include "chaos/run/service_table.h"
#include "chaos/terminal/terminal.h"
#include "proxy/base/array.h"
#include "proxy/base/json_text.h"
#include "proxy/base/kernel.h"
#include "proxy/base/sock_diag.h"
#include "proxy/wire/codec.h"

static size_t count_targets(const struct with_plan *plan)
{
    return plan->service_count + plan->has_dns;
}

static const char *name_of(const struct with_plan *plan, size_t target)
{
    return target < plan->service_count ? plan->services[target].name : WITH_DNS;
}

/* Returns the number of targets for a service that the plan does not have. */
static size_t find_target(const struct with_plan *plan, const char *name)
{
    size_t target = 0;
    while (target < count_targets(plan) && strcmp(name_of(plan, target), name) != 0)
        target++;
    return target;
}

static bool aims_at(const struct with_plan *plan, const struct with_fault *fault, size_t target)
{
    return fault->service[0] ? strcmp(fault->service, name_of(plan, target)) == 0
                             : !fault->is_clock && target < plan->service_count;
}

static bool has_end(struct ruleset_link link, const char *name)
{
    return strcmp(link.from, name) == 0 || strcmp(link.to, name) == 0;
}

static long long count_lab_connections(struct with_gateway *gateway, const char *name)
{
    size_t count;
    struct with_traffic *rows = with_gateway_traffic(gateway, &count);
    long long sum = 0;
    for (size_t i = 0; i < count; i++)
        sum += strcmp(rows[i].service, name) == 0 ? (long long)rows[i].connections : 0;
    free(rows);
    return sum;
}

[[nodiscard]]
static int read_totals(const struct with_effects *effects, const char *name,
                       struct rules_totals *totals, struct error *error)
{
    json_t *response = NULL;
    int code = with_daemon_send(effects->daemon, "GET", "/v1/links?node=" WITH_APP, NULL, &response,
                                error);
    *totals = rules_read_totals(response, name, true);
    json_decref(response);
    if (effects->path->gateway)
        totals->connections = count_lab_connections(effects->path->gateway, name);
    size_t target = find_target(effects->plan, name);
    if (target < count_targets(effects->plan)) {
        totals->sent_bytes -= effects->bytes_before[target][0];
        totals->received_bytes -= effects->bytes_before[target][1];
    }
    return code;
}

int with_effects_begin(struct with_effects *effects, struct error *error)
{
    int code = 0;
    for (size_t i = 0; code == 0 && i < count_targets(effects->plan); i++) {
        struct rules_totals totals;
        code = read_totals(effects, name_of(effects->plan, i), &totals, error);
        effects->bytes_before[i][0] = totals.sent_bytes;
        effects->bytes_before[i][1] = totals.received_bytes;
    }
    return code;
}

/* ---- live services --------------------------------------------------------------------------- */

static bool accepts(const struct sockaddr *address, socklen_t length)
{
    struct timeval timeout = {.tv_sec = 1};
    int fd = socket(address->sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    bool connected = fd >= 0 &&
                     setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout)) == 0 &&
                     connect(fd, address, length) == 0;
    kernel_close(&fd);
    return connected;
}

/* The server is given as HOST:PORT. */
static bool server_accepts(const char *server)
{
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM}, *found;
    struct address address = {0};
    char host[ADDRESS_NAME_MAX];
    bool connected = false;
    if (address_parse_named(server, &address, host, sizeof(host), &(uint16_t){0}, NULL) < 0)
        return false;
    if (!host[0])
        return accepts((const struct sockaddr *)&address.storage, address.length);
    if (getaddrinfo(host, strrchr(server, ':') + 1, &hints, &found) != 0)
        return false;
    for (const struct addrinfo *one = found; one && !connected; one = one->ai_next)
        connected = accepts(one->ai_addr, one->ai_addrlen);
    freeaddrinfo(found);
    return connected;
}

/* Returns whether the server has a loopback address. */
static bool parse_local(const char *server, struct address *address)
{
    return address_parse(server, address, NULL) == 0 && address_is_loopback(address);
}

/* Returns the result of sock_diag_is_open for a local upstream, and -EREMOTE for any other. */
[[nodiscard]]
static int look_up_upstream(const struct ruleset_route *route)
{
    static const char *const loopback[] = {"127.0.0.1", "[::1]"};
    bool is_named = strncmp(route->upstream, "localhost:", strlen("localhost:")) == 0;
    uint8_t protocol = route->protocol == RULESET_UDP ? IPPROTO_UDP : IPPROTO_TCP;
    int result = -EREMOTE, fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
    for (int i = 0; i < (is_named ? 2 : 1) && result <= 0; i++) {
        struct address address;
        char text[ADDRESS_TEXT_MAX] = "";
        if (is_named)
            snprintf(text, sizeof(text), "%s%.6s", loopback[i], strchr(route->upstream, ':'));
        if (parse_local(is_named ? text : route->upstream, &address))
            result = sock_diag_is_open(fd, 0, protocol, &address, &address);
    }
    kernel_close(&fd);
    return result;
}

struct connection_search {
    struct address server; /* Its length is 0 if the server is given by name. */
    uint16_t port;
    bool is_found;
};

static bool match_connection(void *context, const struct sock_diag_socket *found)
{
    struct connection_search *search = context;
    search->is_found =
        address_port(&found->remote) == search->port &&
        (!search->server.length || address_same_host(&found->remote, &search->server));
    return !search->is_found;
}

static bool has_open_connection(const struct ruleset_route *route)
{
    struct connection_search search = {0};
    char host[ADDRESS_NAME_MAX];
    if (route->protocol != RULESET_TCP || address_parse_named(route->upstream, &search.server, host,
                                                              sizeof(host), &search.port, NULL) < 0)
        return false;
    if (!host[0])
        search.port = address_port(&search.server);
    (void)sock_diag_list(1U << TCP_ESTABLISHED, match_connection, &search);
    return search.is_found;
}

/* The command may have given the service another port, so the plan's upstream is not used. */
static bool read_route(const struct with_effects *effects, size_t target,
                       struct ruleset_route *route)
{
    char path[2 * RULESET_NAME_MAX];
    json_t *response = NULL;
    snprintf(path, sizeof(path), "/v1/routes/%s", name_of(effects->plan, target));
    bool exists =
        with_daemon_send(effects->daemon, "GET", path, NULL, &response, &(struct error){0}) == 0 &&
        wire_decode_route(response, route, NULL) == 0;
    json_decref(response);
    return exists;
}

/* Returns a number that only a live server can raise. */
static long long count_served(const struct with_effects *effects, const struct ruleset_route *route)
{
    struct rules_totals totals;
    bool is_tcp = route->protocol == RULESET_TCP;
    if (effects->path->gateway)
        return is_tcp ? count_lab_connections(effects->path->gateway, route->name) : 0;
    (void)read_totals(effects, route->name, &totals, &(struct error){0});
    return totals.received_bytes + (is_tcp ? totals.sent_bytes : 0);
}

static struct with_proof *find_proof(const struct with_effects *effects,
                                     const struct cluster_rule *rule)
{
    for (size_t i = 0; i < effects->proof_count; i++)
        if (strcmp(effects->proofs[i].rule, rule->name) == 0)
            return &effects->proofs[i];
    return NULL;
}

/* A server may exit as soon as the fault ends its connection, so that is looked for in advance. */
void with_effects_begin_fault(struct with_effects *effects, const struct cluster_rule *rule,
                              const struct with_fault *option)
{
    struct with_proof *proof = find_proof(effects, rule);
    struct ruleset_route route;
    if (!proof) {
        ARRAY_APPEND(effects->proofs, effects->proof_count, (struct with_proof){.option = option});
        proof = &effects->proofs[effects->proof_count - 1];
        memcpy(proof->rule, rule->name, sizeof(proof->rule));
    }
    memset(proof->liveness, 0, sizeof(proof->liveness));
    for (size_t i = 0; (!option || option->at_ns) && i < effects->plan->service_count; i++) {
        struct with_liveness *liveness = &proof->liveness[i];
        if ((option && !aims_at(effects->plan, option, i)) || !read_route(effects, i, &route))
            continue;
        liveness->traffic_before = count_served(effects, &route);
        liveness->is_live = liveness->traffic_before && has_open_connection(&route);
    }
}

/* The gateway refuses an attempt at once if a local service has no server. */
static bool is_live_in_lab(const struct with_effects *effects, const struct ruleset_route *route,
                           bool may_connect)
{
    size_t count;
    struct with_traffic *rows = with_gateway_traffic(effects->path->gateway, &count);
    bool live = false, is_other = effects->plan->covers_all && strcmp(route->name, WITH_OTHER) == 0;
    for (size_t i = 0; i < count && !live; i++) {
        const char *server = is_other ? rows[i].destination : route->upstream;
        if (strcmp(rows[i].service, route->name) == 0 && rows[i].attempts > rows[i].refused)
            live = (is_other && rows[i].connections) || rows[i].is_udp ||
                   parse_local(server, &(struct address){0}) ||
                   (may_connect && server_accepts(server));
    }
    free(rows);
    return live;
}

/* A fault may have kept every connection from the service. Sever then connects to it itself, but
 * only as a last resort, because that can block and the server sees it. */
static bool is_live(const struct with_effects *effects, size_t target,
                    struct with_liveness *liveness, uint64_t measured, bool may_connect)
{
    struct ruleset_route route;
    if (target == effects->plan->service_count)
        return true;
    if (!read_route(effects, target, &route))
        return false;
    if (count_served(effects, &route) > liveness->traffic_before)
        return true;
    if (effects->path->gateway)
        return is_live_in_lab(effects, &route, may_connect);
    int is_open = look_up_upstream(&route);
    /* If a local service is down, the traffic so far stays worthless even if it starts later. NAT
 * can serve a port without a listener, so a connection attempt has to confirm that. */
    if (is_open == 0)
        liveness->dismissed = measured;
    if (route.protocol == RULESET_UDP)
        return is_open != 0;
    return is_open > 0 || ((may_connect || is_open == 0) && server_accepts(route.upstream));
}

/* ---- measuring ------------------------------------------------------------------------------- */

/* Returns the part of a rule that concerns one service. The caller frees it. */
static struct cluster_rule select_part(const struct cluster_rule *rule, const char *name)
{
    struct cluster_rule part = {.is_strict = true};
    for (size_t i = 0; i < rule->fault_count; i++)
        if (has_end(rule->faults[i].link, name) || strcmp(rule->faults[i].route, name) == 0)
            ARRAY_APPEND(part.faults, part.fault_count, rule->faults[i]);
    for (size_t i = 0; i < rule->link_count; i++)
        if (has_end(ruleset_partition_link(&rule->partition, i), name))
            ARRAY_APPEND(part.links, part.link_count, rule->links[i]);
    return part;
}

int with_effects_measure(struct with_effects *effects, bool on_routes, struct cluster_rule *rule,
                         struct text *evidence, struct error *error)
{
    struct with_proof *proof = find_proof(effects, rule);
    assert(proof && rule->is_strict);
    bool met_live = false;
    int effect = rules_measure(effects->daemon->client, on_routes, rule, evidence, error);
    for (size_t i = 0; effect > 0 && i < count_targets(effects->plan); i++) {
        struct cluster_rule part = select_part(rule, name_of(effects->plan, i));
        struct text *own = &proof->evidence[i];
        text_clear(own);
        int code = rules_measure(effects->daemon->client, on_routes, &part, own, error);
        uint64_t measured = part.measured;
        cluster_rule_free(&part);
        if (code < 0)
            return code;
        struct with_liveness *liveness = &proof->liveness[i];
        if (code > 0 && !liveness->is_live && measured > liveness->dismissed)
            liveness->is_live = is_live(effects, i, liveness, measured, rule->is_ending);
        if (code > 0 && liveness->is_live)
            met_live = true;
        else
            text_clear(own);
    }
    if (effect <= 0 || met_live)
        return effect;
    text_clear(evidence);
    text_append(evidence, "it met only attempts to reach a service that is down");
    return 0;
}

/* ---- the table ------------------------------------------------------------------------------- */

enum { UNCOVERED_SHOWN = 8 };

static void list_faults(const struct with_effects *effects, const char *name, struct text *out)
{
    const struct with_plan *plan = effects->plan;
    size_t target = find_target(plan, name);
    for (size_t i = 0; target < count_targets(plan) && i < plan->fault_count; i++) {
        const char *evidence = "no effect";
        for (size_t k = 0; k < effects->proof_count; k++) {
            const struct with_proof *proof = &effects->proofs[k];
            if (proof->option == &plan->faults[i] && proof->evidence[target].length)
                evidence = text_get(&proof->evidence[target]);
        }
        if (aims_at(plan, &plan->faults[i], target))
            text_append(out, "%s: %s\n", plan->faults[i].text, evidence);
    }
    if (!out->length && plan->is_random && target < plan->service_count)
        text_append(out, "random");
}

static void append_uncovered(struct with_gateway *gateway, struct text *out)
{
    size_t count, found = 0;
    struct with_traffic *rows = with_gateway_traffic(gateway, &count);
    for (size_t i = 0; i < count; i++)
        if (!rows[i].service[0] && rows[i].connections && found++ < UNCOVERED_SHOWN)
            text_append(out, "%s%s%s (%llu connection%s)", found == 1 ? "no fault covered " : ", ",
                        rows[i].destination, rows[i].is_udp ? "/udp" : "",
                        (unsigned long long)rows[i].connections,
                        rows[i].connections == 1 ? "" : "s");
    if (found > UNCOVERED_SHOWN)
        text_append(out, " and %zu more", found - UNCOVERED_SHOWN);
    free(rows);
}

/* The rows are severd's nodes, which include the services that the command has added. */
int with_effects_print(const struct with_effects *effects, struct error *error)
{
    struct table table;
    struct text out = {0};
    json_t *response = NULL;
    if (count_targets(effects->plan) == 0)
        return 0;
    service_table_begin(&table);
    int code = with_daemon_send(effects->daemon, "GET", "/v1/nodes", NULL, &response, error);
    json_t *nodes = json_object_get(response, "nodes");
    for (size_t i = 0; code == 0 && i < json_array_size(nodes); i++) {
        const char *name = json_text_at(json_array_get(nodes, i), "name");
        struct rules_totals totals;
        if (strcmp(name, WITH_APP) == 0)
            continue;
        code = read_totals(effects, name, &totals, error);
        struct text faults = {0};
        list_faults(effects, name, &faults);
        service_table_add(&table, name, totals, &faults);
    }
    json_decref(response);
    table_end(&table, false, &out);
    append_uncovered(effects->path->gateway, &out);
    for (char *rest = out.data; code == 0 && rest && *rest;)
        terminal_print_line(stderr, "sever: %s", strsep(&rest, "\n"));
    text_free(&out);
    return code;
}

void with_effects_free(struct with_effects *effects)
{
    for (size_t i = 0; i < count_targets(effects->plan); i++)
        for (size_t k = 0; k < effects->proof_count; k++)
            text_free(&effects->proofs[k].evidence[i]);
    free(effects->proofs);
}
