/* Theory of operation. Entries are indexed by the plan's route slot. Each refers to a set of
 * listening sockets, which has one socket, or one per worker for a spread route. An entry shares
 * the set of the current entry in its slot if their name, protocol and listening address match. If
 * nothing else changed, it also keeps the serial, which keeps its connections alive. A new route on
 * the address of a removed one (a rename) shares that route's set, because the address cannot be
 * bound twice. The sockets close with the last entry that refers to them. */
#include "proxy/daemon/routes.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "proxy/base/array.h"
#include "proxy/base/sorted.h"
#include "proxy/base/text.h"
#include "proxy/io/handover.h"
#include "proxy/io/socket.h"

_Static_assert((int)ROUTE_SLOTS_MAX >= (int)RULESET_ROUTES_MAX, "every route has a listener slot");
_Static_assert((int)ROUTE_NODE_SLOTS >= (int)RULESET_NODES_MAX + 1,
               "every node and FAULT_NO_NODE need a slot");
_Static_assert(ROUTE_NO_NODE == FAULT_NO_NODE, "the two constants must be equal");

struct socket_set {
    unsigned users;
    struct address bound;
    char text[ADDRESS_TEXT_MAX]; /* `bound` as text, cached for frequent comparisons */
    struct socket_file file;
    size_t count; /* 1, or the number of workers */
    int fds[WORKERS_MAX];
    _Atomic uint32_t ordinals[ROUTE_NODE_SLOTS]; /* These are used only by spread routes. */
};

struct entry {
    struct ruleset_route route;
    struct socket_set *sockets; /* NULL until bound or shared */
    char upstream_name[ADDRESS_NAME_MAX];
    struct route_spec spec; /* Its fd is filled in separately for each worker. */
};

/* A disabled route remembers its address, so that port 0 gives it the same port again. */
struct disabled_route {
    struct ruleset_route route;
    struct address bound;
};

struct routes {
    struct entry *entries[ROUTE_SLOTS_MAX];
    struct disabled_route *disabled;
    size_t disabled_count;
    size_t slot_end; /* one more than the highest slot in use */
    struct route_source *sources;
    size_t source_count;
    uint64_t sources_serial, serials; /* `serials` is the last route serial assigned. */
    struct route_spec *specs;         /* the storage for the workers' route tables */
    struct publication publication;
};

/* Returns whether `route` can use the sockets of `entry`. Its address may match either the
 * configured or the bound one. */
static bool same_socket(const struct entry *entry, const struct ruleset_route *route)
{
    return entry->route.protocol == route->protocol && entry->route.spread == route->spread &&
           strcmp(entry->route.handover, route->handover) == 0 &&
           (strcmp(entry->route.listen, route->listen) == 0 ||
            (entry->sockets && strcmp(entry->sockets->text, route->listen) == 0));
}

/* Returns whether open connections survive this change to one end of a route. They do if the node
 * is the same, or if that end had no node before. */
static bool keeps_end(const char *old_name, uint16_t old_slot, const char *name, uint16_t slot)
{
    return old_name[0] == '\0' || (strcmp(old_name, name) == 0 && old_slot == slot);
}

static bool same_route(const struct entry *entry, const struct ruleset_route *route)
{
    return same_socket(entry, route) && strcmp(entry->route.upstream, route->upstream) == 0 &&
           entry->route.close_unreached == route->close_unreached &&
           entry->route.follow_upstream == route->follow_upstream;
}

static void sockets_release(struct socket_set *sockets)
{
    if (!sockets || --sockets->users > 0)
        return;
    socket_remove_file(&sockets->bound, &sockets->file);
    for (size_t i = 0; i < sockets->count; i++)
        close(sockets->fds[i]);
    free(sockets);
}

static struct socket_set *sockets_share(struct socket_set *sockets)
{
    sockets->users++;
    return sockets;
}

static void routes_free(struct routes *routes)
{
    for (size_t slot = 0; slot < routes->slot_end; slot++) {
        if (!routes->entries[slot])
            continue;
        sockets_release(routes->entries[slot]->sockets);
        free(routes->entries[slot]);
    }
    free(routes->disabled);
    free(routes->sources);
    free(routes->specs);
    free(routes);
}

[[nodiscard]]
static int bind_one(const struct entry *entry, const struct address *address, struct address *bound,
                    struct error *error)
{
    bool spread = entry->route.spread;
    if (entry->route.handover[0]) {
        *bound = *address;
        return handover_listen(entry->route.handover, error);
    }
    if (entry->route.protocol == RULESET_UDP)
        return socket_bind_datagram(address, spread, bound, error);
    return socket_listen(address, spread, bound, error);
}

static bool same_listener(const struct ruleset_route *one, const struct ruleset_route *other)
{
    return strcmp(one->name, other->name) == 0 && strcmp(one->listen, other->listen) == 0;
}

/* Returns the address that the route had before it was disabled, or NULL. */
static const struct address *find_former_address(const struct routes *routes,
                                                 const struct ruleset_route *route)
{
    for (size_t i = 0; routes && i < routes->disabled_count; i++)
        if (same_listener(&routes->disabled[i].route, route))
            return &routes->disabled[i].bound;
    return NULL;
}

static void add_disabled(struct routes *next, const struct ruleset_route *route,
                         const struct fault_plan *plan, const struct routes *current)
{
    uint16_t slot = fault_plan_route_slot(plan, route->name);
    const struct entry *old = current && slot < ROUTE_SLOTS_MAX ? current->entries[slot] : NULL;
    const struct address *bound = old && same_listener(&old->route, route)
                                      ? &old->sockets->bound
                                      : find_former_address(current, route);
    if (bound)
        ARRAY_APPEND(next->disabled, next->disabled_count,
                     ((struct disabled_route){*route, *bound}));
}

/* Binds the route's sockets, to `former` unless that is NULL. With port 0, the first socket gets a
 * free port and the others share it. */
[[nodiscard]]
static int entry_bind(struct entry *entry, const struct address *former, unsigned workers,
                      struct error *error)
{
    struct address address;
    int result = address_parse(entry->route.listen, &address, error);
    if (result)
        return result;
    if (entry->route.protocol == RULESET_UDP && address.storage.ss_family == AF_UNIX)
        return error_set(error, -EINVAL, "a udp route must listen on host:port");
    if (former)
        address = *former;
    socket_remove_stale(&address);
    struct socket_set *sockets = memory_allocate_zeroed(1, sizeof(*sockets));
    sockets->users = 1;
    size_t count = entry->route.spread ? workers : 1;
    while (sockets->count < count) {
        int fd =
            bind_one(entry, sockets->count ? &sockets->bound : &address, &sockets->bound, error);
        if (fd < 0) {
            sockets_release(sockets);
            return fd;
        }
        sockets->fds[sockets->count++] = fd;
    }
    socket_remember_file(&sockets->bound, &sockets->file);
    address_format(&sockets->bound, sockets->text);
    entry->sockets = sockets;
    return 0;
}

/* Maps a configured or bound listening address to its entry. */
struct listening {
    const char *text;
    const struct entry *entry;
};

static int compare_listening(const void *a, const void *b)
{
    return strcmp(((const struct listening *)a)->text, ((const struct listening *)b)->text);
}

/* Returns a sorted index of the entries by configured and by bound address. The caller frees it. */
static struct listening *list_listening(const struct routes *routes, size_t *count)
{
    struct listening *list = memory_allocate_zeroed(2 * ROUTE_SLOTS_MAX, sizeof(*list));
    *count = 0;
    for (size_t slot = 0; routes && slot < routes->slot_end; slot++) {
        const struct entry *entry = routes->entries[slot];
        if (!entry)
            continue;
        list[(*count)++] = (struct listening){entry->route.listen, entry};
        list[(*count)++] = (struct listening){entry->sockets->text, entry};
    }
    qsort(list, *count, sizeof(*list), compare_listening);
    return list;
}

static size_t find_listening(const struct listening *list, size_t count, const char *text)
{
    return SORTED_SEARCH(at, 0, count, strcmp(list[at].text, text) < 0);
}

/* Takes over the sockets of a route that is being removed and has the same address. Such sockets
 * have only one user. `list` is the index of the current routes. */
static bool entry_inherit(struct entry *entry, const struct listening *list, size_t count)
{
    const char *text = entry->route.listen;
    for (size_t i = find_listening(list, count, text); i < count && strcmp(list[i].text, text) == 0;
         i++) {
        const struct entry *old = list[i].entry;
        if (!same_socket(old, &entry->route) || old->sockets->users > 1)
            continue;
        entry->sockets = sockets_share(old->sockets);
        return true;
    }
    return false;
}

static void fail_at(struct error *error, size_t index, const char *field)
{
    if (!error)
        return;
    snprintf(error->place, sizeof(error->place), "routes[%zu].%s", index, field);
    error->route_number = index + 1;
}

/* Parses the upstream address, or copies it from `old` if the text is unchanged. */
[[nodiscard]]
static int parse_upstream(struct entry *entry, const struct entry *old, struct error *error)
{
    struct route_spec *spec = &entry->spec;
    spec->upstream_name = entry->upstream_name;
    if (old && strcmp(old->route.upstream, entry->route.upstream) == 0) {
        spec->upstream = old->spec.upstream;
        spec->upstream_port = old->spec.upstream_port;
        memcpy(entry->upstream_name, old->upstream_name, sizeof(entry->upstream_name));
        return 0;
    }
    int result = address_parse_named(entry->route.upstream, &spec->upstream, entry->upstream_name,
                                     sizeof(entry->upstream_name), &spec->upstream_port, error);
    if (!result && entry->route.protocol == RULESET_UDP &&
        spec->upstream.storage.ss_family == AF_UNIX)
        result = error_set(error, -EINVAL, "a udp route's upstream must be host:port");
    return result;
}

/* Adds the route's entry. It has no sockets yet, unless it can share those of the current entry in
 * its slot. */
[[nodiscard]]
static int add_entry(struct routes *next, const struct ruleset_route *route, size_t index,
                     const struct fault_plan *plan, const struct routes *current,
                     struct error *error)
{
    uint16_t slot = fault_plan_route_slot(plan, route->name);
    assert(slot < ROUTE_SLOTS_MAX && !next->entries[slot]);
    const struct entry *old = current ? current->entries[slot] : NULL;
    struct entry *entry = memory_allocate_zeroed(1, sizeof(*entry));
    next->entries[slot] = entry;
    if (slot >= next->slot_end)
        next->slot_end = (size_t)slot + 1;
    entry->route = *route;
    entry->spec.fd = -1;
    entry->spec.slot = slot;
    entry->spec.close_unreached = route->close_unreached;
    entry->spec.follow_upstream = route->follow_upstream && !route->close_unreached;
    entry->spec.is_handover = route->handover[0] != '\0';
    entry->spec.from_peer = route->from[0] == '\0';
    entry->spec.from =
        entry->spec.from_peer ? FAULT_NO_NODE : fault_plan_node_slot(plan, route->from);
    entry->spec.to = route->to[0] ? fault_plan_node_slot(plan, route->to) : FAULT_NO_NODE;
    if (old && strcmp(old->route.name, route->name) != 0)
        old = NULL;
    int result = parse_upstream(entry, old, error);
    if (result) {
        fail_at(error, index, "upstream");
        return result;
    }
    if (old && same_socket(old, route))
        entry->sockets = sockets_share(old->sockets);
    bool keeps_connections =
        old && same_route(old, route) &&
        keeps_end(old->route.from, old->spec.from, route->from, entry->spec.from) &&
        keeps_end(old->route.to, old->spec.to, route->to, entry->spec.to);
    entry->spec.serial = keeps_connections ? old->spec.serial : ++next->serials;
    return 0;
}

/* Sets the error's location to the node address with this source index, and returns `code`. */
[[nodiscard]]
static int fail_at_source(const struct ruleset *ruleset, size_t index, int code,
                          struct error *error)
{
    char place[ERROR_PLACE_MAX];
    size_t node = 0;
    while (index >= ruleset->nodes[node].address_count)
        index -= ruleset->nodes[node++].address_count;
    snprintf(place, sizeof(place), "nodes[%zu].addresses[%zu]", node, index);
    error_prefix_place(error, place);
    return code;
}

/* Rejects duplicate node addresses in different notations, which ruleset_check misses because it
 * compares only text. */
[[nodiscard]]
static int check_sources(const struct routes *next, const struct ruleset *ruleset,
                         struct error *error)
{
    for (size_t i = 1; i < next->source_count; i++)
        for (size_t j = 0; j < i; j++)
            if (address_same_host(&next->sources[i].host, &next->sources[j].host)) {
                int code = error_set(error, -EEXIST, "a node already has this address");
                return fail_at_source(ruleset, i, code, error);
            }
    return 0;
}

[[nodiscard]]
static int add_sources(struct routes *next, const struct ruleset *ruleset,
                       const struct fault_plan *plan, const struct routes *current,
                       struct error *error)
{
    next->sources = memory_allocate_zeroed(ruleset->node_count * RULESET_NODE_ADDRESSES_MAX + 1,
                                           sizeof(*next->sources));
    for (size_t i = 0; i < ruleset->node_count; i++) {
        const struct ruleset_node *node = &ruleset->nodes[i];
        for (size_t j = 0; j < node->address_count; j++) {
            struct route_source *source = &next->sources[next->source_count];
            int result = address_parse_host(node->addresses[j], &source->host, error);
            if (result)
                return fail_at_source(ruleset, next->source_count, result, error);
            source->node = fault_plan_node_slot(plan, node->name);
            next->source_count++;
        }
    }
    bool same =
        current && current->source_count == next->source_count &&
        memcmp(current->sources, next->sources, next->source_count * sizeof(*next->sources)) == 0;
    next->sources_serial = !current ? 1 : current->sources_serial + (same ? 0 : 1);
    return same ? 0 : check_sources(next, ruleset, error);
}

/* Builds each worker's tables of stream routes and datagram routes. */
static void fill_publication(struct routes *next, const struct fault_plan *plan, unsigned workers,
                             size_t count)
{
    size_t used = 0;
    next->specs = memory_allocate_zeroed(count + 1, sizeof(*next->specs));
    next->publication.plan = plan;
    for (unsigned w = 0; w < workers; w++) {
        for (int protocol = RULESET_TCP; protocol <= RULESET_UDP; protocol++) {
            struct publication_share *share = &next->publication.shares[w];
            struct route_table *table = protocol == RULESET_TCP ? &share->stream : &share->datagram;
            *table = (struct route_table){.routes = next->specs + used,
                                          .sources = next->sources,
                                          .source_count = next->source_count,
                                          .sources_serial = next->sources_serial};
            for (size_t slot = 0; slot < next->slot_end; slot++) {
                const struct entry *entry = next->entries[slot];
                if (!entry || (int)entry->route.protocol != protocol ||
                    (entry->spec.is_handover && protocol == RULESET_UDP) ||
                    (!entry->route.spread && slot % workers != w))
                    continue;
                struct route_spec *spec = &next->specs[used++];
                *spec = entry->spec;
                spec->fd = entry->sockets->fds[entry->route.spread ? w : 0];
                spec->ordinals = entry->route.spread ? entry->sockets->ordinals : NULL;
                table->route_count++;
            }
        }
    }
    assert(used <= count);
}

/* Binds or inherits sockets for the entries that have none yet. */
[[nodiscard]]
static int bind_entries(struct routes *next, const struct ruleset *ruleset,
                        const struct fault_plan *plan, const struct routes *current,
                        unsigned workers, struct error *error)
{
    struct listening *list = NULL;
    size_t count = 0;
    int result = 0;
    for (size_t i = 0; i < ruleset->route_count && !result; i++) {
        if (!ruleset->routes[i].enabled)
            continue;
        struct entry *entry = next->entries[fault_plan_route_slot(plan, ruleset->routes[i].name)];
        if (entry->sockets)
            continue;
        if (!list)
            list = list_listening(current, &count);
        const struct address *former = find_former_address(current, &entry->route);
        if (former && entry_bind(entry, former, workers, &(struct error){0}) == 0)
            continue;
        if (!entry_inherit(entry, list, count) &&
            (result = entry_bind(entry, NULL, workers, error)))
            fail_at(error, i, "listen");
    }
    free(list);
    return result;
}

[[nodiscard]]
static int fill_entries(struct routes *next, const struct ruleset *ruleset,
                        const struct fault_plan *plan, const struct routes *current,
                        unsigned workers, size_t *count, struct error *error)
{
    int result;
    *count = 0;
    for (size_t i = 0; i < ruleset->route_count; i++) {
        if (!ruleset->routes[i].enabled) {
            add_disabled(next, &ruleset->routes[i], plan, current);
            continue;
        }
        if ((result = add_entry(next, &ruleset->routes[i], i, plan, current, error)))
            return result;
        *count += ruleset->routes[i].spread ? workers : 1;
    }
    return bind_entries(next, ruleset, plan, current, workers, error);
}

int routes_prepare(const struct ruleset *ruleset, const struct fault_plan *plan,
                   const struct match_set *matches, unsigned workers, const struct routes *current,
                   struct routes **out, struct error *error)
{
    size_t count;
    struct routes *next = memory_allocate_zeroed(1, sizeof(*next));
    next->serials = current ? current->serials : 0;
    int result = add_sources(next, ruleset, plan, current, error);
    if (!result)
        result = fill_entries(next, ruleset, plan, current, workers, &count, error);
    if (result) {
        routes_free(next);
        return result;
    }
    fill_publication(next, plan, workers, count);
    next->publication.matches = matches;
    *out = next;
    return 0;
}

const struct publication *routes_publication(const struct routes *routes)
{
    return &routes->publication;
}

void routes_destroy(struct routes *routes)
{
    if (routes)
        routes_free(routes);
}

const struct address *routes_listening(const struct routes *routes, uint16_t slot)
{
    const struct entry *entry = slot < ROUTE_SLOTS_MAX ? routes->entries[slot] : NULL;
    return entry ? &entry->sockets->bound : NULL;
}
