/* Serves /proxies, /populate and /reset of the Toxiproxy API.
 *
 * Theory of operation. Each request is one change of the ruleset. If a proxy listens on any free
 * port, a second change, which touches no socket, writes the assigned port into the ruleset. The
 * proxy therefore keeps its port when it is disabled and enabled again.
 *
 * /populate is also a single change, however many proxies it has. However, clients expect it to
 * stop at the first failure and keep the earlier proxies. A change that fails is therefore split in
 * half repeatedly, down to the failing proxy. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/api/toxiproxy/http.h"
#include "proxy/api/toxiproxy/toxiproxy.h"
#include "proxy/base/address.h"
#include "proxy/base/json_text.h"
#include "proxy/base/log.h"
#include "proxy/base/text.h"

/* --- reading --- */

/* Returns the route's bound address, or its configured address if it is not listening. */
static const char *listen_of(const struct toxiproxy_call *call, const struct ruleset_route *route,
                             char *buffer)
{
    const struct api_backend *backend = &call->call->api->backend;
    const char *bound = backend->route_listening(backend->context, route->name, buffer);
    return bound[0] ? bound : route->listen;
}

/* Takes ownership of `toxics`. */
static json_t *encode(const struct toxiproxy_call *call, const struct ruleset_route *route,
                      json_t *toxics)
{
    char buffer[ADDRESS_TEXT_MAX];
    json_t *plain = json_pack("{s:s, s:o, s:s, s:b, s:o}", "name", route->name, "listen",
                              api_json_text(listen_of(call, route, buffer)), "upstream",
                              route->upstream, "enabled", route->enabled, "toxics", toxics);
    return toxiproxy_restore(call->originals, TOXIPROXY_PROXY, route->name, plain);
}

/* Encodes the named proxy from the active ruleset. */
static json_t *encode_named(const struct toxiproxy_call *call, const char *name)
{
    const struct ruleset *ruleset = api_current(call->call);
    return encode(call, ruleset_find_route(ruleset, name),
                  toxiproxy_encode_toxics(call->originals, ruleset, name));
}

static int compare_names(const void *a, const void *b)
{
    const struct ruleset_route *const *one = a, *const *other = b;
    return strcmp((*one)->name, (*other)->name);
}

/* Returns all TCP routes, sorted by name. The caller frees the array. */
static const struct ruleset_route **sort_proxies(const struct ruleset *ruleset, size_t *count)
{
    const struct ruleset_route **sorted =
        memory_allocate_zeroed(ruleset->route_count + 1, sizeof(const struct ruleset_route *));
    *count = 0;
    for (size_t i = 0; i < ruleset->route_count; i++)
        if (ruleset->routes[i].protocol == RULESET_TCP)
            sorted[(*count)++] = &ruleset->routes[i];
    qsort(sorted, *count, sizeof(*sorted), compare_names);
    return sorted;
}

unsigned toxiproxy_list_proxies(struct toxiproxy_call *call)
{
    size_t count;
    const struct ruleset *ruleset = api_current(call->call);
    const struct ruleset_route **sorted = sort_proxies(ruleset, &count);
    json_t *by_route = json_object();
    call->result = json_object();
    for (size_t i = 0; i < count; i++) {
        json_t *proxy = encode(call, sorted[i], json_array());
        json_object_set_new(by_route, sorted[i]->name, proxy);
        json_object_set(call->result, json_text_at(proxy, "name"), proxy);
    }
    toxiproxy_add_toxics(call->originals, ruleset, by_route);
    json_decref(by_route);
    free(sorted);
    return MHD_HTTP_OK;
}

unsigned toxiproxy_get_proxy(struct toxiproxy_call *call)
{
    if (!toxiproxy_find_proxy(call))
        return MHD_HTTP_NOT_FOUND;
    call->result = encode_named(call, call->proxy);
    return MHD_HTTP_OK;
}

static bool listens_at(const struct toxiproxy_call *call, const struct ruleset_route *route,
                       const char *listen)
{
    char buffer[ADDRESS_TEXT_MAX];
    return toxiproxy_same_listen(listen_of(call, route, buffer), listen);
}

/* Converts a client's listening address to one that has no host name but localhost. */
[[nodiscard]]
static int find_listen(struct toxiproxy_call *call, const char *given, char *listen)
{
    int code = toxiproxy_normalize_listen(given, listen, &call->error);
    return code < 0 ? code : toxiproxy_resolve_listen(call->hosts, listen, &call->error);
}

/* --- changing --- */

/* Holds a pending change of one or more routes. */
struct change {
    struct ruleset next;
    struct ruleset_route *route; /* the route of `next` that is being edited */
    bool any;                    /* whether anything has changed */
    json_t *originals;           /* These are remembered if the change succeeds. */
};

static void begin(const struct toxiproxy_call *call, const char *name, struct change *change)
{
    *change = (struct change){.originals = json_object()};
    ruleset_copy(&change->next, api_current(call->call));
    change->route = ruleset_find_route(&change->next, name);
}

static void end(struct toxiproxy_call *call, struct change *change, bool has_succeeded)
{
    if (has_succeeded) {
        json_object_update_recursive(call->originals, change->originals);
        toxiproxy_prune(call->originals, api_current(call->call));
    }
    json_decref(change->originals);
    ruleset_free(&change->next);
}

static void remember(struct change *change, const struct toxiproxy_proxy *proxy, bool moves)
{
    toxiproxy_remember_proxy(change->originals, proxy, change->route, moves);
    if (proxy->given_upstream && strcmp(proxy->upstream, TOXIPROXY_NOWHERE) == 0)
        log_warn("route %s: " TOXIPROXY_NOWHERE_WARNING, proxy->name);
}

/* Sets the normalized listening address. For an enabled route, localhost becomes a number. */
static void set_listen(struct change *change, const char *listen)
{
    char text[ADDRESS_TEXT_MAX];
    struct address address;
    bool numbers = change->route->enabled && address_parse(listen, &address, NULL) == 0;
    snprintf(change->route->listen, sizeof(change->route->listen), "%s",
             numbers ? address_format(&address, text) : listen);
}

static void remove_faults_on(struct ruleset *ruleset, const char *route)
{
    size_t kept = 0;
    for (size_t i = 0; i < ruleset->fault_count; i++)
        if (strcmp(ruleset->faults[i].route, route) != 0)
            ruleset->faults[kept++] = ruleset->faults[i];
    ruleset->fault_count = kept;
}

/* Writes the bound addresses of these routes into the ruleset, which cannot fail. `indexes` refers
 * to the routes of the active ruleset. */
static void pin_listens(struct toxiproxy_call *call, const size_t *indexes, size_t count)
{
    struct ruleset pinned;
    struct error error;
    bool any = false;
    ruleset_copy(&pinned, api_current(call->call));
    for (size_t i = 0; i < count; i++) {
        struct ruleset_route *route = &pinned.routes[indexes[i]];
        char buffer[ADDRESS_TEXT_MAX];
        const char *listen = listen_of(call, route, buffer);
        if (strcmp(listen, route->listen) == 0)
            continue;
        snprintf(route->listen, sizeof(route->listen), "%s", listen);
        any = true;
    }
    if (any)
        (void)api_apply(call->call, &pinned, &error);
    ruleset_free(&pinned);
}

/* Returns whether the new address may conflict only with the proxy's old socket. That happens if
 * the ports are equal and either address is a wildcard. */
static bool is_own_conflict(const struct toxiproxy_call *call, const struct change *change,
                            int code)
{
    struct address now, then;
    char buffer[ADDRESS_TEXT_MAX];
    const struct ruleset_route *old =
        ruleset_find_route(api_current(call->call), change->route->name);
    return code == -EADDRINUSE && old && old->enabled && change->route->enabled &&
           address_parse(listen_of(call, old, buffer), &now, NULL) == 0 &&
           address_parse(change->route->listen, &then, NULL) == 0 && address_port(&now) > 0 &&
           address_port(&now) == address_port(&then) &&
           (address_is_any(&now) || address_is_any(&then));
}

/* Closes the old socket first. If the new address still cannot be bound, restores the old one. */
[[nodiscard]]
static int apply_after_closing(struct toxiproxy_call *call, const struct change *change)
{
    struct change closed, before;
    struct error ignored;
    begin(call, change->route->name, &before);
    begin(call, change->route->name, &closed);
    closed.route->enabled = false;
    int code = api_apply(call->call, &closed.next, &call->error);
    if (code == 0 && (code = api_apply(call->call, &change->next, &call->error)) < 0)
        (void)api_apply(call->call, &before.next, &ignored);
    end(call, &closed, false);
    end(call, &before, false);
    return code;
}

/* Activates the change. Returns 0, or a negative errno with call->error. */
[[nodiscard]]
static int apply(struct toxiproxy_call *call, struct change *change)
{
    int code = api_apply(call->call, &change->next, &call->error);
    if (is_own_conflict(call, change, code))
        code = apply_after_closing(call, change);
    size_t index = (size_t)(change->route - change->next.routes);
    if (code == 0)
        pin_listens(call, &index, 1);
    return code;
}

/* Applies and frees the change, and returns the HTTP status. */
static unsigned finish(struct toxiproxy_call *call, struct change *change, unsigned success)
{
    int code = apply(call, change);
    unsigned status = code < 0 ? toxiproxy_refuse_change(call, &change->next, code) : success;
    end(call, change, code == 0);
    return status;
}

/* --- one proxy --- */

/* Adds a new proxy to the change. */
[[nodiscard]]
static int put_new(struct toxiproxy_call *call, const struct toxiproxy_proxy *proxy,
                   struct change *change)
{
    struct ruleset_route route;
    int code = toxiproxy_new_route(proxy, &route, &call->error);
    if (code < 0)
        return code;
    code = toxiproxy_resolve_listen(call->hosts, route.listen, &call->error);
    if (code < 0 && route.enabled)
        return code;
    change->route = ruleset_add_route(&change->next, &route);
    change->any = true;
    set_listen(change, route.listen);
    remember(change, proxy, true);
    return 0;
}

static unsigned create(struct toxiproxy_call *call, const struct toxiproxy_proxy *proxy)
{
    struct change change;
    if (ruleset_find_route(api_current(call->call), proxy->name)) {
        error_set(&call->error, -EEXIST, "proxy already exists");
        return MHD_HTTP_CONFLICT;
    }
    begin(call, proxy->name, &change);
    if (put_new(call, proxy, &change) == 0)
        return finish(call, &change, MHD_HTTP_CREATED);
    end(call, &change, false);
    return MHD_HTTP_INTERNAL_SERVER_ERROR;
}

unsigned toxiproxy_add_proxy(struct toxiproxy_call *call)
{
    struct toxiproxy_proxy proxy = {.enabled = true};
    json_t *json = toxiproxy_body(call);
    int code = json ? toxiproxy_decode_proxy(json, &proxy, &call->error) : -EINVAL;
    if (code == 0)
        code = toxiproxy_check_proxy(&proxy, "", &call->error);
    if (code < 0)
        return MHD_HTTP_BAD_REQUEST;
    unsigned status = create(call, &proxy);
    if (status == MHD_HTTP_CREATED)
        call->result = encode_named(call, proxy.name);
    return status;
}

static bool is_same(const struct ruleset_route *a, const struct ruleset_route *b)
{
    return strcmp(a->listen, b->listen) == 0 && strcmp(a->upstream, b->upstream) == 0 &&
           a->enabled == b->enabled;
}

/* Updates the existing change->route to match `proxy`. With `fresh`, also removes its toxics. */
[[nodiscard]]
static int put_changed(struct toxiproxy_call *call, const struct toxiproxy_proxy *proxy, bool fresh,
                       struct change *change)
{
    char listen[RULESET_ADDRESS_MAX], buffer[ADDRESS_TEXT_MAX];
    const struct ruleset_route old = *change->route;
    int code = find_listen(call, proxy->listen, listen);
    if (code < 0)
        return code;
    const char *listens = listen_of(call, &old, buffer);
    change->route->enabled = proxy->enabled;
    snprintf(change->route->upstream, sizeof(change->route->upstream), "%s", proxy->upstream);
    bool stays = listens_at(call, &old, listen);
    set_listen(change, stays ? listens : listen);
    remember(change, proxy, fresh || !stays);
    if (fresh) {
        remove_faults_on(&change->next, proxy->name);
        change->route->close_unreached = true;
    }
    change->any |= fresh || !is_same(&old, change->route);
    return 0;
}

static unsigned change_to(struct toxiproxy_call *call, const struct toxiproxy_proxy *proxy,
                          bool fresh)
{
    struct change change;
    unsigned status = MHD_HTTP_OK;
    begin(call, proxy->name, &change);
    if (put_changed(call, proxy, fresh, &change) < 0)
        status = MHD_HTTP_INTERNAL_SERVER_ERROR;
    else if (change.any)
        return finish(call, &change, MHD_HTTP_OK);
    end(call, &change, status == MHD_HTTP_OK);
    return status;
}

unsigned toxiproxy_update_proxy(struct toxiproxy_call *call)
{
    struct toxiproxy_proxy proxy = {0};
    char buffer[ADDRESS_TEXT_MAX];
    const struct ruleset_route *route = toxiproxy_find_proxy(call);
    if (!route)
        return MHD_HTTP_NOT_FOUND;
    proxy.enabled = route->enabled;
    snprintf(proxy.listen, sizeof(proxy.listen), "%s", listen_of(call, route, buffer));
    snprintf(proxy.upstream, sizeof(proxy.upstream), "%s", route->upstream);
    json_t *json = toxiproxy_body(call);
    int code = json ? toxiproxy_decode_proxy(json, &proxy, &call->error) : -EINVAL;
    if (code < 0)
        return MHD_HTTP_BAD_REQUEST;
    /* An update cannot rename the proxy. */
    proxy.given_name = NULL;
    snprintf(proxy.name, sizeof(proxy.name), "%s", route->name);
    unsigned status = change_to(call, &proxy, false);
    if (status == MHD_HTTP_OK)
        call->result = encode_named(call, proxy.name);
    return status;
}

unsigned toxiproxy_remove_proxy(struct toxiproxy_call *call)
{
    struct ruleset next;
    if (!toxiproxy_find_proxy(call))
        return MHD_HTTP_NOT_FOUND;
    ruleset_copy(&next, api_current(call->call));
    remove_faults_on(&next, call->proxy);
    ruleset_remove_route(&next, call->proxy);
    int code = api_apply(call->call, &next, &call->error);
    unsigned status = code < 0 ? toxiproxy_refuse_change(call, &next, code) : MHD_HTTP_NO_CONTENT;
    ruleset_free(&next);
    return status;
}

/* --- several proxies --- */

/* Returns 1 if /populate leaves this proxy unchanged, 0 if not, or a negative errno. */
[[nodiscard]]
static int is_unchanged(struct toxiproxy_call *call, const struct ruleset_route *route,
                        const struct toxiproxy_proxy *proxy)
{
    char listen[RULESET_ADDRESS_MAX];
    int code = find_listen(call, proxy->listen, listen);
    if (code < 0)
        return code;
    json_t *shown = encode(call, route, json_array());
    bool same_upstream = strcmp(json_text_at(shown, "upstream"), proxy->given_upstream) == 0;
    json_decref(shown);
    return same_upstream && listens_at(call, route, listen);
}

/* Creates, replaces or keeps one proxy of /populate. Returns the HTTP status. */
static unsigned populate_one(struct toxiproxy_call *call, const struct toxiproxy_proxy *proxy)
{
    const struct ruleset_route *old = ruleset_find_route(api_current(call->call), proxy->name);
    if (!old || old->protocol != RULESET_TCP)
        return create(call, proxy);
    int unchanged = is_unchanged(call, old, proxy);
    if (unchanged < 0)
        return MHD_HTTP_INTERNAL_SERVER_ERROR;
    return unchanged ? MHD_HTTP_OK : change_to(call, proxy, true);
}

/* Works like populate_one for several proxies in one change, and stores their route indexes. */
[[nodiscard]]
static int put_many(struct toxiproxy_call *call, const struct toxiproxy_proxy *proxies,
                    size_t count, struct change *change, size_t *indexes)
{
    size_t old_count;
    int code = 0;
    const struct ruleset *current = api_current(call->call);
    const struct ruleset_route **sorted = sort_proxies(current, &old_count);
    json_t *seen = json_object();
    for (size_t i = 0; i < count && code >= 0; i++) {
        struct ruleset_route key = {0}, *at = &key;
        /* A repeated name must be compared with its first occurrence, so it needs a later
         * change. */
        if (json_object_get(seen, proxies[i].name)) {
            code = -EEXIST;
            break;
        }
        json_object_set_new(seen, proxies[i].name, json_null());
        memcpy(key.name, proxies[i].name, sizeof(key.name));
        const struct ruleset_route **old =
            bsearch(&at, sorted, old_count, sizeof(*sorted), compare_names);
        indexes[i] = old ? (size_t)(*old - current->routes) : change->next.route_count;
        change->route = old ? &change->next.routes[indexes[i]] : NULL;
        if (!old)
            code = put_new(call, &proxies[i], change);
        else if ((code = is_unchanged(call, *old, &proxies[i])) == 0)
            code = put_changed(call, &proxies[i], true, change);
    }
    json_decref(seen);
    free(sorted);
    return code < 0 ? code : 0;
}

/* Appends the proxies as they are in the active ruleset. */
static void encode_many(const struct toxiproxy_call *call, const size_t *indexes, size_t count,
                        json_t *done)
{
    const struct ruleset *ruleset = api_current(call->call);
    json_t *by_name = json_object();
    for (size_t i = 0; i < count; i++) {
        const struct ruleset_route *route = &ruleset->routes[indexes[i]];
        json_object_set_new(by_name, route->name, encode(call, route, json_array()));
    }
    toxiproxy_add_toxics(call->originals, ruleset, by_name);
    for (size_t i = 0; i < count; i++)
        json_array_append(done, json_object_get(by_name, ruleset->routes[indexes[i]].name));
    json_decref(by_name);
}

/* Applies all the proxies atomically, and returns whether that succeeded. */
static bool populate_at_once(struct toxiproxy_call *call, const struct toxiproxy_proxy *proxies,
                             size_t count, json_t *done)
{
    struct change change;
    size_t *indexes = memory_allocate_zeroed(count, sizeof(*indexes));
    begin(call, "", &change);
    int code = put_many(call, proxies, count, &change, indexes);
    if (code == 0 && change.any)
        code = api_apply(call->call, &change.next, &call->error);
    end(call, &change, code == 0);
    if (code == 0) {
        pin_listens(call, indexes, count);
        encode_many(call, indexes, count, done);
    }
    free(indexes);
    return code == 0;
}

/* Applies the proxies in order until one fails, and returns the status of the last attempt. */
static unsigned populate(struct toxiproxy_call *call, const struct toxiproxy_proxy *proxies,
                         size_t count, json_t *done)
{
    size_t half = count / 2;
    if (count == 1) {
        unsigned status = populate_one(call, proxies);
        if (status < MHD_HTTP_MULTIPLE_CHOICES)
            json_array_append_new(done, encode_named(call, proxies->name));
        return status;
    }
    if (count == 0 || populate_at_once(call, proxies, count, done))
        return MHD_HTTP_OK;
    unsigned status = populate(call, proxies, half, done);
    return status < MHD_HTTP_MULTIPLE_CHOICES ? populate(call, proxies + half, count - half, done)
                                              : status;
}

unsigned toxiproxy_populate(struct toxiproxy_call *call)
{
    struct toxiproxy_proxy *proxies = NULL;
    size_t count = 0;
    unsigned status = MHD_HTTP_OK;
    json_t *json = toxiproxy_body(call), *done = json_array();
    int code = json ? toxiproxy_decode_proxies(json, &proxies, &count, &call->error) : -EINVAL;
    if (code < 0)
        status = MHD_HTTP_BAD_REQUEST;
    else
        status = populate(call, proxies, count, done);
    free(proxies);
    if (json_array_size(done) == 0) { /* Toxiproxy encodes an empty list as null. */
        json_decref(done);
        done = json_null();
    }
    if (status < MHD_HTTP_MULTIPLE_CHOICES) {
        call->result = json_pack("{s:o}", "proxies", done);
        return MHD_HTTP_CREATED;
    }
    call->result = json_pack("{s:o, s:i, s:o}", "error", api_json_text(call->error.message),
                             "status", (int)status, "proxies", done);
    return status;
}

/* Enables every proxy and removes its faults. Returns whether anything changed. */
static bool clean(struct ruleset *ruleset)
{
    size_t count, kept = 0;
    bool changed = false;
    const struct ruleset_route **sorted = sort_proxies(ruleset, &count);
    for (size_t i = 0; i < ruleset->fault_count; i++) {
        struct ruleset_route key = {0}, *at = &key;
        memcpy(key.name, ruleset->faults[i].route, sizeof(key.name));
        if (!bsearch(&at, sorted, count, sizeof(*sorted), compare_names))
            ruleset->faults[kept++] = ruleset->faults[i];
    }
    free(sorted);
    changed = kept < ruleset->fault_count;
    ruleset->fault_count = kept;
    for (size_t i = 0; i < ruleset->route_count; i++) {
        struct ruleset_route *route = &ruleset->routes[i];
        changed = changed || (route->protocol == RULESET_TCP && !route->enabled);
        route->enabled = route->enabled || route->protocol == RULESET_TCP;
    }
    return changed;
}

unsigned toxiproxy_reset(struct toxiproxy_call *call)
{
    struct ruleset next;
    ruleset_copy(&next, api_current(call->call));
    for (size_t i = 0; i < next.route_count; i++) {
        struct ruleset_route *route = &next.routes[i];
        if (route->protocol == RULESET_TCP && !route->enabled &&
            toxiproxy_resolve_listen(call->hosts, route->listen, &call->error) < 0) {
            ruleset_free(&next);
            return MHD_HTTP_INTERNAL_SERVER_ERROR;
        }
    }
    int code = clean(&next) ? api_apply(call->call, &next, &call->error) : 0;
    unsigned status = code < 0 ? toxiproxy_refuse_change(call, &next, code) : MHD_HTTP_NO_CONTENT;
    ruleset_free(&next);
    return status;
}
