#include "chaos/with/effects.h"

#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/cluster/rules.h"
#include "chaos/run/command.h"
#include "ctl/format/table.h"
#include "proxy/base/array.h"
#include "proxy/base/json_text.h"
#include "proxy/base/kernel.h"
#include "proxy/base/sock_diag.h"

struct totals {
    long long connections, sent_bytes, received_bytes;
};

static size_t count_targets(const struct with_plan *plan)
{
    return plan->service_count + plan->has_dns;
}

static const char *name_of(const struct with_plan *plan, size_t target)
{
    return target < plan->service_count ? plan->services[target].name : WITH_DNS;
}

static bool has_end(struct ruleset_link link, const char *name)
{
    return strcmp(link.from, name) == 0 || strcmp(link.to, name) == 0;
}

static int read_totals(const struct with_effects *effects, size_t target, struct totals *totals,
                       struct error *error)
{
    const char *name = name_of(effects->plan, target);
    json_t *response = NULL, *state;
    size_t i;
    int code = with_daemon_send(effects->daemon, "GET", "/v1/links?node=" WITH_APP, NULL, &response,
                                error);
    *totals = (struct totals){0};
    json_array_foreach(json_object_get(response, "links"), i, state)
    {
        struct ruleset_link link = {0};
        ruleset_parse_link(json_text_at(state, "link"), &link, &(bool){0}, NULL);
        if (strcmp(link.from, name) == 0)
            totals->received_bytes = json_integer_value(json_object_get(state, "bytes"));
        if (strcmp(link.to, name) != 0)
            continue;
        totals->sent_bytes = json_integer_value(json_object_get(state, "bytes"));
        totals->connections = json_integer_value(json_object_get(state, "connections")) -
                              json_integer_value(json_object_get(state, "refused"));
    }
    json_decref(response);
    return code;
}

/* ---- live services --------------------------------------------------------------------------- */

static bool clear_if_listening(void *port, const struct sock_diag_socket *found)
{
    if (address_port(&found->local) == *(uint16_t *)port)
        *(uint16_t *)port = 0;
    return true;
}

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

static bool upstream_accepts(const struct with_service *service)
{
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM}, *found;
    char host[ADDRESS_NAME_MAX], port[TEXT_DECIMAL_MAX];
    const char *name = service->host + (service->host[0] == '[');
    bool connected = false;
    snprintf(host, sizeof(host), "%.*s", (int)strcspn(name, "]"), name);
    text_format_decimal(service->upstream_port, port);
    if (getaddrinfo(host, port, &hints, &found) != 0)
        return false;
    for (const struct addrinfo *one = found; one && !connected; one = one->ai_next)
        connected = accepts(one->ai_addr, one->ai_addrlen);
    freeaddrinfo(found);
    return connected;
}

/* A fault may have kept every connection from the service. Sever then connects to it itself, but
 * only as a last resort, because that can block and the server sees it. */
static bool is_live(const struct with_effects *effects, size_t target, bool may_connect)
{
    struct totals totals;
    if (target == effects->plan->service_count)
        return true;
    const struct with_service *service = &effects->plan->services[target];
    uint16_t port = service->upstream_port;
    read_totals(effects, target, &totals, &(struct error){0});
    if (!effects->path->node && (totals.sent_bytes || totals.received_bytes))
        return true;
    if (strcmp(service->host, "localhost") == 0 &&
        sock_diag_list(1U << TCP_LISTEN, clear_if_listening, &port) == 0 && port == 0)
        return true;
    return may_connect && upstream_accepts(service);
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

int with_effects_measure(struct with_effects *effects, size_t option, bool on_routes,
                         struct cluster_rule *rule, struct text *evidence, struct error *error)
{
    bool met_live = false;
    int effect = rules_measure(effects->daemon->client, on_routes, rule, evidence, error);
    for (size_t i = 0; effect > 0 && i < count_targets(effects->plan); i++) {
        struct cluster_rule part = select_part(rule, name_of(effects->plan, i));
        struct text *own = &effects->evidence[i][option];
        text_clear(own);
        int code = rules_measure(effects->daemon->client, on_routes, &part, own, error);
        cluster_rule_free(&part);
        if (code < 0)
            return code;
        if (code > 0 && !effects->is_live[i])
            effects->is_live[i] = is_live(effects, i, rule->is_ending);
        if (code > 0 && effects->is_live[i])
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

enum { TRAFFIC_COLUMNS = 4 };

static bool aims_at(const struct with_plan *plan, const struct with_fault *fault, size_t target)
{
    return fault->service[0] ? strcmp(fault->service, name_of(plan, target)) == 0
                             : !fault->is_clock && target < plan->service_count;
}

/* Each further fault of a service gets a row of its own. */
static void add_faults(const struct with_effects *effects, size_t target, struct table *table)
{
    const struct with_plan *plan = effects->plan;
    size_t rows = 0;
    for (size_t i = 0; i < plan->fault_count; i++) {
        const struct text *evidence = &effects->evidence[target][i];
        if (!aims_at(plan, &plan->faults[i], target))
            continue;
        for (size_t k = 0; rows && k < TRAFFIC_COLUMNS; k++)
            table_add(table, TABLE_PLAIN, "%s", "");
        table_add(table, TABLE_PLAIN, "%s: %s", plan->faults[i].text,
                  evidence->length ? text_get(evidence) : "no effect");
        rows++;
    }
    if (rows == 0)
        table_add(table, TABLE_PLAIN, "%s", plan->is_random ? "random" : "-");
}

int with_effects_print(const struct with_effects *effects, struct error *error)
{
    static const char *const headings[] = {"SERVICE",   ">CONNECTIONS", ">BYTES SENT",
                                           ">RECEIVED", "FAULTS",       NULL};
    struct table table;
    struct text out = {0};
    int code = 0;
    if (count_targets(effects->plan) == 0)
        return 0;
    table_begin(&table, headings);
    for (size_t i = 0; code == 0 && i < count_targets(effects->plan); i++) {
        struct totals totals;
        code = read_totals(effects, i, &totals, error);
        table_add(&table, TABLE_PLAIN, "%s", name_of(effects->plan, i));
        table_add(&table, TABLE_PLAIN, "%lld", totals.connections > 0 ? totals.connections : 0);
        table_add(&table, TABLE_PLAIN, "%lld", totals.sent_bytes);
        table_add(&table, TABLE_PLAIN, "%lld", totals.received_bytes);
        add_faults(effects, i, &table);
    }
    table_end(&table, false, &out);
    for (char *rest = out.data; code == 0 && rest && *rest;)
        command_print_line(stderr, "sever: %s", strsep(&rest, "\n"));
    text_free(&out);
    return code;
}

void with_effects_free(struct with_effects *effects)
{
    for (size_t i = 0; i < count_targets(effects->plan); i++)
        for (size_t k = 0; k < effects->plan->fault_count; k++)
            text_free(&effects->evidence[i][k]);
}
