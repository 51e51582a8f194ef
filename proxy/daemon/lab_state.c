#include "proxy/base/kernel.h"
#include "proxy/daemon/lab_state_internal.h"

#include <errno.h>
#include <netinet/in.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "proxy/base/log.h"
#include "proxy/base/sock_diag.h"
#include "proxy/base/text.h"
#include "proxy/daemon/lab_memory.h"
#include "proxy/daemon/lab_ruleset.h"
#include "proxy/lab/lab.h"

_Static_assert((int)LAB_NODES_MAX <= (int)WIRE_LAB_NODES_MAX, "all nodes can be reported");
_Static_assert((int)LAB_PORTS_MAX <= (int)WIRE_LAB_PORTS_MAX, "all ports can be reported");
_Static_assert((int)LAB_NODE_ADDRESSES <= (int)WIRE_LAB_ADDRESSES_MAX, "all addresses must fit");
_Static_assert((int)LAB_MTU_MIN == (int)WIRE_LAB_MTU_MIN &&
                   (int)LAB_MTU_MIN_IPV6 == (int)WIRE_LAB_MTU_MIN_IPV6 &&
                   (int)LAB_MTU_MAX == (int)WIRE_LAB_MTU_MAX,
               "the API and the lab must have the same MTU limits");
_Static_assert((int)LAB_NAME_MAX == (int)RULESET_NAME_MAX, "node names must have the same limit");

struct lab_state *lab_state_create(void)
{
    return memory_allocate_zeroed(1, sizeof(struct lab_state));
}

/* --- creating and releasing nodes, on the lab's thread --- */

static void free_entry(struct lab_entry *entry)
{
    packet_port_destroy(entry->port);
    kernel_close(&entry->node.sock_diag_fd);
    kernel_close(&entry->node.lookup_fd);
    free(entry);
}

/* Removes the node from the lab if it is still there, and frees the entry. */
static void release_entry(struct lab_state *state, struct lab_entry *entry)
{
    struct error error = {0};
    bool stays = state->up && !state->lost; /* Otherwise all nodes end with the lab. */
    packet_port_destroy(entry->port);
    entry->port = NULL;
    if (stays && entry->in_lab && lab_remove_node(state->lab, entry->node.name, &error) &&
        error.code != -ENOENT)
        log_warn("lab node %s: %s", entry->node.name, error.message);
    free_entry(entry);
}

static void *close_port(void *port)
{
    packet_port_destroy(port);
    return NULL;
}

/* The kernel waits for tens of milliseconds in each close of a packet socket, and these waits can
 * overlap. A port that gets no thread stays in its entry. */
static void close_ports_at_once(struct lab_entry *const *entries, size_t count)
{
    pthread_t *threads = memory_allocate_zeroed(count, sizeof(*threads));
    size_t started = 0;
    while (started < count &&
           pthread_create(&threads[started], NULL, close_port, entries[started]->port) == 0)
        entries[started++]->port = NULL;
    while (started > 0)
        pthread_join(threads[--started], NULL);
    free(threads);
}

void lab_state_release(struct lab_state *state)
{
    if (!state->up)
        close_ports_at_once(state->gone, state->gone_count);
    while (state->made_count > 0)
        release_entry(state, state->made[--state->made_count]);
    while (state->gone_count > 0)
        release_entry(state, state->gone[--state->gone_count]);
    if (state->up)
        return;
    lab_destroy(state->lab);
    state->lab = NULL;
}

void lab_state_destroy(struct lab_state *state)
{
    for (size_t i = 0; i < state->count; i++)
        state->gone[state->gone_count++] = state->entries[i];
    state->count = 0;
    state->up = false;
    lab_state_release(state);
    free(state);
}

/* Creates a node. Under root, the host becomes the gateway if possible, even if that was not
 * requested. If this fails, an ordinary node is used, which suffices for forwarded ports. */
[[nodiscard]]
static int make_node(struct lab *lab, const struct wire_lab_member *member, unsigned name_server,
                     struct lab_entry *entry, struct error *error)
{
    struct error why = {0};
    bool gateway = member->kind == RULESET_NODE_CLIENT && strcmp(member->name, LAB_GATEWAY) == 0;
    if (member->host)
        return lab_add_host(lab, &entry->node, error);
    bool is_plain =
        !name_server && !member->hostname[0] && !member->aliases[0] && !member->address[0];
    if (gateway && is_plain && !lab_in_user_namespace(lab) &&
        lab_add_host(lab, &entry->node, &why) == 0)
        return 0;
    const struct lab_node_options options = {name_server, member->hostname, member->aliases,
                                             member->address};
    int result = lab_add_node_with(lab, member->name, &options, &entry->node, error);
    if (result || !why.code)
        return result;
    snprintf(entry->warning, sizeof(entry->warning),
             "the host and the nodes can reach each other only through forwarded ports: %.400s",
             why.message);
    log_warn("%s", entry->warning);
    return 0;
}

[[nodiscard]]
static int make_entry(struct lab_state *state, const struct wire_lab_member *member,
                      unsigned name_server, struct error *error)
{
    if (member->dns[0] && !name_server)
        return error_set_at(error, -EINVAL, "dns", "the name server '%s' is not a node of the lab",
                            member->dns);
    struct lab_entry *entry = memory_allocate_zeroed(1, sizeof(*entry));
    int result = make_node(state->lab, member, name_server, entry, error);
    if (result) {
        free(entry);
        return result;
    }
    result =
        packet_port_create(entry->node.sockets, state->options.ring_bytes, &entry->port, error);
    if (result)
        for (int i = 0; i < PACKET_RINGS; i++)
            kernel_close(&entry->node.sockets[i]);
    entry->kind = member->kind;
    entry->running = entry->joining = entry->in_lab = true;
    state->made[state->made_count++] = entry;
    return result;
}

int lab_state_make(struct lab_state *state, const struct wire_lab_member *member,
                   struct error *error)
{
    unsigned name_server = member->dns[0] ? lab_node_number(state->lab, member->dns) : 0;
    return make_entry(state, member, name_server, error);
}

/* In a new lab, the nodes are numbered from 1 in the order of the request. Returns 0 if the request
 * has no node of this name. */
static unsigned number_in(const struct wire_lab_wanted *wanted, const char *name)
{
    for (unsigned i = 0; *name && i < wanted->node_count; i++)
        if (strcmp(wanted->nodes[i].name, name) == 0)
            return i + 1;
    return 0;
}

int lab_state_start(struct lab_state *state, const struct wire_lab_wanted *wanted,
                    bool (*should_continue)(void *context), void *context, struct error *error)
{
    const struct lab_options options = {.subnet = wanted->subnet,
                                        .subnet6 = wanted->subnet6,
                                        .subnet6_optional = wanted->subnet6_optional,
                                        .maps_root = wanted->maps_root,
                                        .shares_loopback = wanted->shares_loopback,
                                        .mtu = wanted->mtu,
                                        .ring_bytes = wanted->ring_bytes,
                                        .private_directories = wanted->private_directories,
                                        .shared_directories = wanted->shared_directories};
    int result = lab_create(&options, &state->lab, error);
    if (result) {
        state->lab = NULL;
        return result;
    }
    state->options = *wanted;
    sock_diag_supports(IPPROTO_UDP); /* A worker must not be the first to ask. */
    if (wanted->subnet6[0] && !lab_has_ipv6(state->lab)) {
        log_warn("the lab has only IPv4, because IPv6 is missing or disabled on this machine");
        state->options.subnet6[0] = '\0';
    }
    for (unsigned i = 0; i < wanted->node_count && result == 0; i++)
        if (wanted->nodes[i].address[0])
            result = lab_reserve_address(state->lab, i + 1, wanted->nodes[i].address, error);
    for (size_t i = 0; i < wanted->node_count && result == 0; i++) {
        if (!should_continue(context))
            return error_set(error, -ECANCELED, "severd is shutting down");
        result =
            make_entry(state, &wanted->nodes[i], number_in(wanted, wanted->nodes[i].dns), error);
        if (result && error)
            snprintf(error->place, sizeof(error->place), "nodes[%zu]", i);
    }
    /* A duplicate name within one request is invalid input, not a conflict. */
    return result == -EEXIST ? -EINVAL : result;
}

const char *lab_state_check_nodes(struct lab_state *state)
{
    return state->lab && !state->lost ? lab_check(state->lab) : NULL;
}

int lab_state_poll_fd(const struct lab_state *state)
{
    return state->lab && !state->lost ? lab_poll_fd(state->lab) : -1;
}

/* --- nodes --- */

struct lab_entry *lab_state_find(const struct lab_state *state, const char *name)
{
    for (size_t i = 0; i < state->count; i++)
        if (strcmp(state->entries[i]->node.name, name) == 0)
            return state->entries[i];
    return NULL;
}

int lab_state_no_lab(struct error *error)
{
    return error_set(error, -ENOENT, "there is no lab: severctl lab up 3 starts one");
}

int lab_state_has_ended(struct error *error)
{
    return error_set(
        error, -EINVAL,
        "the lab has stopped unexpectedly: run severctl lab down, then severctl lab up");
}

bool lab_state_is_up(const struct lab_state *state)
{
    return state->up;
}

size_t lab_state_node_count(const struct lab_state *state)
{
    return state->count;
}

bool lab_state_has(const struct lab_state *state, const char *name)
{
    const struct lab_entry *entry = lab_state_find(state, name);
    return entry && !entry->leaving;
}

[[nodiscard]]
static int no_node(const char *name, struct error *error)
{
    return error_set(error, -ENOENT, "there is no node '%s' in the lab", name);
}

bool lab_state_is_running(const struct lab_state *state, const char *name)
{
    const struct lab_entry *entry = lab_state_find(state, name);
    return entry && entry->running;
}

int lab_state_may_start(const struct lab_state *state, struct error *error)
{
    if (!state->up)
        return 0;
    return error_set(error, -EEXIST,
                     state->lost ? "the previous lab has stopped unexpectedly: run severctl lab "
                                   "down, then severctl lab up"
                                 : "a lab is already up: stop it with severctl lab down, or extend "
                                   "it with severctl lab add NODE");
}

int lab_state_may_join(const struct lab_state *state, const char *name, struct error *error)
{
    if (!state->up)
        return lab_state_no_lab(error);
    if (state->lost)
        return lab_state_has_ended(error);
    if (state->count == LAB_NODES_MAX)
        return error_set(error, -EINVAL, "a lab can have at most %d nodes", LAB_NODES_MAX);
    const struct lab_entry *old = lab_state_find(state, name);
    if (!old) {
        bool counted = lab_state_find(state, LAB_GATEWAY) || strcmp(name, LAB_GATEWAY) == 0;
        size_t gateway = counted ? 0 : 1; /* Reserve room for the gateway that a port would add. */
        return lab_memory_check(state->options.ring_bytes, state->count + 1 + gateway, error);
    }
    if (old->running && strcmp(name, LAB_GATEWAY) == 0 && !old->node.on_host)
        return error_set(error, -EEXIST,
                         "node '%s' is already in the lab, and is not the host%s%.440s", name,
                         old->warning[0] ? "; " : "", old->warning);
    return error_set(error, -EEXIST,
                     old->running
                         ? "node '%s' is already in the lab"
                         : "node '%s' has exited: remove it with severctl lab remove first",
                     name);
}

int lab_state_leave(struct lab_state *state, const char *name, struct error *error)
{
    if (!state->up)
        return lab_state_no_lab(error);
    struct lab_entry *entry = name ? lab_state_find(state, name) : NULL;
    if (name && !entry)
        return no_node(name, error);
    state->ending = !name;
    for (size_t i = 0; i < state->count; i++)
        state->entries[i]->leaving = !name || state->entries[i] == entry;
    return 0;
}

int lab_state_move(struct lab_state *state, const char *name, struct error *error)
{
    if (!state->up)
        return lab_state_no_lab(error);
    if (state->lost)
        return lab_state_has_ended(error);
    if (state->options.shares_loopback)
        return error_set(error, -EINVAL, "the servers on localhost share one address");
    return lab_move_node(state->lab, name, state->moved, error);
}

int lab_state_record_move(struct lab_state *state, const char *name, struct ruleset *next,
                          struct error *error)
{
    struct lab_entry *entry = lab_state_find(state, name);
    if (!entry)
        return no_node(name, error);
    lab_ruleset_leave(next, &entry->node, true); /* The node keeps its faults. */
    memcpy(entry->node.addresses, state->moved, sizeof(state->moved));
    return lab_ruleset_join(next, &entry->node, entry->kind, &(bool){0}, error);
}

/* --- the resulting ruleset --- */

/* Rejects a new node that has the number of an exited one. The lab reuses such a number when no
 * other is left, but the exited node keeps the address in the ruleset until it is removed. */
[[nodiscard]]
static int check_number(const struct lab_state *state, const struct lab_entry *made,
                        struct error *error)
{
    for (size_t i = 0; i < state->count; i++) {
        const struct lab_entry *entry = state->entries[i];
        if (entry != made && entry->node.number == made->node.number)
            return error_set(error, -EINVAL,
                             "node '%s' has exited but still holds the next address: run severctl "
                             "lab remove %s first",
                             entry->node.name, entry->node.name);
    }
    return 0;
}

/* Appends the new nodes to the list in their order of creation. */
static void list_new_entries(struct lab_state *state)
{
    for (size_t i = 0; i < state->made_count; i++) {
        state->made[i]->serial = ++state->serials;
        state->entries[state->count++] = state->made[i];
    }
    state->made_count = 0;
}

int lab_state_edit(struct lab_state *state, const struct ruleset *current, struct ruleset *next,
                   struct error *error)
{
    int result = 0;
    list_new_entries(state);
    ruleset_copy(next, current);
    for (size_t i = 0; i < state->count && result == 0; i++) {
        struct lab_entry *entry = state->entries[i];
        if (entry->joining && (result = check_number(state, entry, error)) == 0)
            result = lab_ruleset_join(next, &entry->node, entry->kind, &entry->found, error);
        if (entry->leaving)
            lab_ruleset_leave(next, &entry->node, entry->found);
    }
    if (result)
        ruleset_free(next);
    return result;
}

int lab_state_check(const struct lab_state *state, const struct ruleset *ruleset,
                    struct error *error)
{
    int result = 0;
    for (size_t i = 0; i < state->count && result == 0; i++)
        if (!state->entries[i]->leaving)
            result = lab_ruleset_check(ruleset, &state->entries[i]->node, error);
    return result;
}

/* --- publication --- */

static struct packet_port_spec spec_of(const struct lab_entry *entry, const struct fault_plan *plan)
{
    struct packet_port_spec spec = {.node = fault_plan_node_slot(plan, entry->node.name),
                                    .serial = entry->serial,
                                    .port = entry->port,
                                    .lookup_fd = entry->node.lookup_fd,
                                    .interface = entry->node.interface,
                                    .is_client = entry->kind == RULESET_NODE_CLIENT,
                                    .address_count = entry->node.address_count};
    memcpy(spec.mac, entry->node.mac, sizeof(spec.mac));
    memcpy(spec.addresses, entry->node.addresses,
           entry->node.address_count * sizeof(spec.addresses[0]));
    return spec;
}

struct packet_port_spec *lab_state_fill(const struct lab_state *state,
                                        const struct fault_plan *plan, unsigned workers,
                                        struct publication *publication)
{
    size_t count = 0;
    for (unsigned w = 0; w < workers; w++)
        publication->shares[w].packet = (struct packet_table){0};
    if (state->count == 0)
        return NULL;
    struct packet_port_spec *specs = memory_allocate_zeroed(workers * state->count, sizeof(*specs));
    for (size_t i = 0; i < state->count; i++) {
        const struct lab_entry *entry = state->entries[i];
        if (entry->port && entry->running && !entry->leaving)
            specs[count++] = spec_of(entry, plan);
    }
    for (unsigned w = workers; w-- > 0;) {
        struct packet_port_spec *own = specs + w * count;
        memmove(own, specs, count * sizeof(*specs));
        for (size_t i = 0; i < count; i++)
            own[i].mine = (state->options.shares_loopback ? 0 : own[i].node % workers) == w;
        publication->shares[w].packet = (struct packet_table){
            .ports = own, .port_count = count, .shares_loopback = state->options.shares_loopback};
    }
    return specs;
}

/* Removes the entry from the list, and queues it for lab_state_release. */
static void unlist_entry(struct lab_state *state, size_t index)
{
    struct lab_entry *entry = state->entries[index];
    lab_state_forget_ports(state, entry->node.name);
    state->gone[state->gone_count++] = entry;
    state->count--;
    memmove(&state->entries[index], &state->entries[index + 1],
            (state->count - index) * sizeof(state->entries[0]));
}

void lab_state_commit(struct lab_state *state)
{
    for (size_t i = state->count; i-- > 0;) {
        state->entries[i]->joining = false;
        if (state->entries[i]->leaving)
            unlist_entry(state, i);
    }
    if (!state->up) {
        state->user_namespace = lab_in_user_namespace(state->lab);
        state->supervisor = lab_supervisor(state->lab);
    }
    state->up = !state->ending;
    if (state->ending)
        state->port_count = 0;
    state->lost = state->lost && state->up;
    state->ending = false;
}

void lab_state_abandon(struct lab_state *state)
{
    state->ending = false;
    for (size_t i = state->count; i-- > 0;) {
        state->entries[i]->leaving = false;
        if (state->entries[i]->joining)
            unlist_entry(state, i);
    }
}

/* --- unexpected exits --- */

void lab_state_end_node(struct lab_state *state, const char *name, char *text, size_t size)
{
    bool all = !name[0];
    for (size_t i = 0; i < state->count; i++)
        if (all || strcmp(state->entries[i]->node.name, name) == 0)
            state->entries[i]->running = state->entries[i]->in_lab = false;
    if (!all) {
        lab_state_forget_ports(state, name);
        snprintf(text, size, "lab node %s has exited, and %s%s", name,
                 strcmp(name, LAB_GATEWAY) == 0
                     ? "all forwarded ports are closed: severctl lab port creates it again"
                     : "so have all its processes: run severctl lab remove ",
                 strcmp(name, LAB_GATEWAY) == 0 ? "" : name);
        return;
    }
    state->lost = true;
    state->port_count = 0;
    snprintf(text, size,
             "the lab's supervisor has exited, and so has every node: run severctl lab down, then "
             "severctl lab up");
}

/* Queues the sockets of an exited node for lab_state_release. Its entry stays in the list. */
static void retire_port(struct lab_state *state, struct lab_entry *entry)
{
    struct lab_entry *remains = memory_allocate_zeroed(1, sizeof(*remains));
    remains->port = entry->port;
    remains->node.sock_diag_fd = entry->node.sock_diag_fd;
    remains->node.lookup_fd = entry->node.lookup_fd;
    state->gone[state->gone_count++] = remains;
    entry->lost = packet_port_lost(entry->port);
    entry->port = NULL;
    entry->node.lookup_fd = entry->node.sock_diag_fd = -1;
}

void lab_state_retire_ports(struct lab_state *state)
{
    for (size_t i = 0; i < state->count; i++)
        if (!state->entries[i]->running && state->entries[i]->port)
            retire_port(state, state->entries[i]);
}
