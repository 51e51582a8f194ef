#include "proxy/api/rights.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "proxy/api/internal.h"
#include "proxy/api/peer.h"
#include "proxy/base/address.h"

enum { FIRST_FREE_PORT = 1024 }; /* the kernel's default */

static bool has_token(const struct api_call *call)
{
    const char *token = call->api->token;
    return token[0] &&
           api_is_authorized(MHD_lookup_connection_value(call->connection, MHD_HEADER_KIND,
                                                         MHD_HTTP_HEADER_AUTHORIZATION),
                             token);
}

static int socket_of(const struct api_call *call)
{
    const union MHD_ConnectionInfo *info =
        MHD_get_connection_info(call->connection, MHD_CONNECTION_INFO_CONNECTION_FD);
    return info ? info->connect_fd : -1;
}

static bool lab_is_up(const struct api_call *call)
{
    const struct api_backend *backend = &call->api->backend;
    struct api_status status;
    backend->status(backend->context, &status);
    return status.cut_lab != NULL;
}

int api_check_place(const struct api_call *call, struct error *error)
{
    if (!call->server->unix_socket ||
        !api_peer_is_elsewhere(socket_of(call), call->server->listener) || has_token(call) ||
        !lab_is_up(call))
        return 0;
    return error_set(
        error, -EPERM,
        "a node of the lab cannot control severd: send the request from outside the lab (from "
        "another network namespace, use a token: severd --token-file FILE, then SEVER_TOKEN)");
}

static enum api_peer peer_of(const struct api_call *call, uid_t *user)
{
    return call->api->options.open_to_all || has_token(call) ? API_PEER_OWN
                                                             : api_peer_of(socket_of(call), user);
}

/* peer: not the own user. */
static int refuse(enum api_peer peer, const char *place, const char *what, bool only_adopted,
                  struct error *error)
{
    static const char token[] = "use a token (severd --token-file FILE, then SEVER_TOKEN)";
    if (peer == API_PEER_OTHER)
        return error_set_at(
            error, -EPERM, place,
            "%s requires the permissions of severd's user: send the request as that user (uid %u) "
            "or as root%s, or %s",
            what, geteuid(),
            only_adopted ? ", or as a user with access to root's container runtime" : "", token);
    return error_set_at(error, -EPERM, place,
                        "%s requires the permissions of severd's user, and severd cannot identify "
                        "the caller: use a unix socket (severd --listen unix:PATH), or %s",
                        what, token);
}

static bool has_adopted(const struct api_call *call)
{
    return call->api->backend.adoption.has_node(call->api->backend.context, NULL);
}

static bool may_adopt(const struct api_call *call, enum api_peer peer, uid_t user)
{
    return peer == API_PEER_OTHER && call->api->backend.adoption.admits(user);
}

int api_check_rights(const struct api_call *call, const struct api_need *need, struct error *error)
{
    uid_t user = 0;
    enum api_peer peer = peer_of(call, &user);
    if (peer == API_PEER_OWN)
        return 0;
    bool only_adopted = need->about == API_ABOUT_ADOPTED ||
                        (need->about == API_ABOUT_PACKETS && has_adopted(call) && !lab_is_up(call));
    if (only_adopted && may_adopt(call, peer, user))
        return 0;
    return refuse(peer, "", need->what, only_adopted, error);
}

/* --- changes of the ruleset --- */

/* Below it, ports are for those who have a right to them. */
static unsigned first_free_port(void)
{
    unsigned port = FIRST_FREE_PORT;
    FILE *file = fopen("/proc/sys/net/ipv4/ip_unprivileged_port_start", "re");
    if (file && fscanf(file, "%u", &port) != 1)
        port = FIRST_FREE_PORT;
    if (file)
        fclose(file);
    return port;
}

static bool is_unix(const char *address)
{
    return strncmp(address, "unix:", 5) == 0;
}

/* What of the route needs rights, and in which field; NULL: nothing. */
static const char *find_need(const struct ruleset_route *route, unsigned free_port,
                             const char **field)
{
    struct address listen;
    *field = is_unix(route->upstream) ? "upstream" : "listen";
    if (is_unix(route->upstream) || is_unix(route->listen))
        return "using a unix socket";
    if (address_parse(route->listen, &listen, NULL) == 0 && address_port(&listen) != 0 &&
        address_port(&listen) < free_port)
        return "binding a privileged port";
    *field = "spread";
    return route->spread ? "sharing a port with other sockets" : NULL;
}

/* Whether it leads between the same places as before; it may be written with the port it got. */
static bool is_there(const struct api_call *call, const struct ruleset_route *route)
{
    char bound[ADDRESS_TEXT_MAX];
    const struct api_backend *backend = &call->api->backend;
    const struct ruleset_route *old = ruleset_find_route(api_current(call), route->name);
    return old && old->protocol == route->protocol && old->spread == route->spread &&
           strcmp(old->upstream, route->upstream) == 0 &&
           (strcmp(old->listen, route->listen) == 0 ||
            strcmp(backend->route_listening(backend->context, old->name, bound), route->listen) ==
                0);
}

static bool is_set(const struct ruleset *current, const struct ruleset_clock *clock)
{
    const struct ruleset_clock *old = ruleset_find_clock(current, clock->node);
    return old && clock_rule_same(&old->rule, &clock->rule);
}

static const char *find_route(const struct api_call *call, const struct ruleset *next,
                              char place[ERROR_PLACE_MAX])
{
    unsigned free_port = first_free_port();
    for (size_t i = 0; i < next->route_count; i++) {
        const char *field, *what = find_need(&next->routes[i], free_port, &field);
        if (!what || is_there(call, &next->routes[i]))
            continue;
        snprintf(place, ERROR_PLACE_MAX, "routes[%zu].%s", i, field);
        return what;
    }
    return NULL;
}

static const char *find_clock(const struct api_call *call, const struct ruleset *next,
                              char place[ERROR_PLACE_MAX])
{
    for (size_t i = 0; i < next->clock_count; i++) {
        if (is_set(api_current(call), &next->clocks[i]))
            continue;
        snprintf(place, ERROR_PLACE_MAX, "clocks[%zu]", i);
        return "setting a clock";
    }
    return NULL;
}

/* The lab's nodes, or the adopted ones; and the words for what is done to them. */
struct guarded {
    const struct api_call *call;
    bool (*has_node)(void *context, const char *name);
    const char *cut, *put, *changed;
};

static bool is_guarded(const struct guarded *guarded, const struct ruleset_link *link)
{
    void *context = guarded->call->api->backend.context;
    bool everywhere = strcmp(link->from, "*") == 0 && strcmp(link->to, "*") == 0;
    return everywhere || guarded->has_node(context, link->from) ||
           guarded->has_node(context, link->to);
}

static bool cuts_guarded(const struct guarded *guarded, const struct ruleset_partition *partition)
{
    for (size_t i = 0; i < partition->link_count; i++) {
        struct ruleset_link link = ruleset_partition_link(partition, i);
        if (is_guarded(guarded, &link))
            return true;
    }
    return false;
}

static bool is_on_guarded(const struct guarded *guarded, const struct ruleset_fault *fault)
{
    return !fault->route[0] && is_guarded(guarded, &fault->link);
}

/* Whether a fault on these nodes would draw from other values. */
static bool has_other_values(const struct guarded *guarded, const struct ruleset *next,
                             const struct ruleset_table *table)
{
    const struct ruleset_table *old = ruleset_find_table(api_current(guarded->call), table->name);
    if (!old || ruleset_same_table(old, table))
        return false;
    for (size_t i = 0; i < next->fault_count; i++)
        if (api_names_table(&next->faults[i], table->name) &&
            is_on_guarded(guarded, &next->faults[i]))
            return true;
    return false;
}

/* A cut or a fault on these nodes. */
static const char *find_harm(const struct guarded *guarded, const struct ruleset *next,
                             char place[ERROR_PLACE_MAX])
{
    const struct ruleset *current = api_current(guarded->call);
    for (size_t i = 0; i < next->partition_count; i++) {
        const struct ruleset_partition *partition = &next->partitions[i];
        const struct ruleset_partition *old = ruleset_find_partition(current, partition->name);
        if ((old && ruleset_same_partition(old, partition)) || !cuts_guarded(guarded, partition))
            continue;
        snprintf(place, ERROR_PLACE_MAX, "partitions[%zu]", i);
        return guarded->cut;
    }
    for (size_t i = 0; i < next->fault_count; i++) {
        const struct ruleset_fault *fault = &next->faults[i];
        if (!is_on_guarded(guarded,
                           fault)) /* first: to look for each of thousands takes a second */
            continue;
        const struct ruleset_fault *old = ruleset_find_fault(current, fault->name);
        if (old && ruleset_same_fault(old, fault))
            continue;
        snprintf(place, ERROR_PLACE_MAX, "faults[%zu]", i);
        return guarded->put;
    }
    for (size_t i = 0; i < next->table_count; i++) {
        if (!has_other_values(guarded, next, &next->tables[i]))
            continue;
        snprintf(place, ERROR_PLACE_MAX, "tables[%zu]", i);
        return guarded->changed;
    }
    return NULL;
}

int api_check_additions(const struct api_call *call, const struct ruleset *next,
                        struct error *error)
{
    char place[ERROR_PLACE_MAX];
    const struct api_backend *backend = &call->api->backend;
    const struct guarded lab = {call, backend->lab.has_node, "cutting a link of a lab",
                                "adding a fault to a lab", "changing a fault of a lab"};
    const struct guarded adopted = {
        call, backend->adoption.has_node, "cutting a link of an adopted node",
        "adding a fault to an adopted node", "changing a fault of an adopted node"};
    uid_t user = 0;
    enum api_peer peer = peer_of(call, &user);
    if (peer == API_PEER_OWN)
        return 0;
    const char *what = find_route(call, next, place);
    if (!what)
        what = find_clock(call, next, place);
    if (!what && lab_is_up(call))
        what = find_harm(&lab, next, place);
    bool only_adopted = !what;
    if (only_adopted && has_adopted(call) && !may_adopt(call, peer, user))
        what = find_harm(&adopted, next, place);
    return what ? refuse(peer, place, what, only_adopted, error) : 0;
}
