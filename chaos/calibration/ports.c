/* Selects the ports of a calibration, and finds those on which a request kills its node.
 *
 * A port is taken for the cause of an exit if all of this is true:
 *
 *  1. It is the node's latest port that was open before a request, and gave no response.
 *  2. It has never responded, and is closed now.
 *  3. The node has another port, which may be the one for clients. */
#include <errno.h>
#include <string.h>

#include "chaos/calibration/internal.h"
#include "proxy/base/monotonic.h"

#define EXIT_NS NS_PER_S /* An exit is noticed within this time after its ports have closed. */
#define LATE_PORT_NS (10 * NS_PER_S)
enum { PAUSE_MS = 50 };

void calibrate_find_ports(struct calibration *self, node_set nodes)
{
    for (; nodes; nodes &= nodes - 1) {
        size_t node = node_set_first(nodes);
        struct port_search *search = &self->nodes[node].search;
        if (self->known)
            port_search_add(search, self->known->ports[node], false);
        else if (self->uses_port)
            self->setup->find_ports(self->setup->context, node, search);
        else
            port_search_add(search, 0, false);
    }
}

node_set calibrate_advance_ports(struct calibration *self, node_set nodes, uint64_t elapsed_ns)
{
    calibrate_find_ports(self, nodes);
    for (size_t i = 0; i < self->node_count; i++) {
        if (!node_set_has(nodes, i))
            continue;
        port_search_advance(&self->nodes[i].search, elapsed_ns);
        node_set_put(&nodes, i, self->nodes[i].search.count > 0);
    }
    return nodes;
}

/* If the port that serves has opened late, similar nodes are probably about to open theirs. */
static void await_late_ports(struct calibration *self, const struct calibrate_node *known)
{
    uint64_t until_ns = calibrate_now_ns(self) + LATE_PORT_NS;
    if (!self->uses_port || known->search.current < known->first_port_count)
        return;
    for (node_set rest = self->members; rest; rest &= rest - 1) {
        size_t index = node_set_first(rest);
        const struct calibrate_node *node = &self->nodes[index];
        while (node->first_port_count == known->first_port_count &&
               node->search.count <= known->search.current && calibrate_now_ns(self) < until_ns &&
               calibrate_pause(self, PAUSE_MS))
            calibrate_find_ports(self, node_set_of(index));
    }
}

void calibrate_settle_ports(struct calibration *self, const struct calibrate_write *proof)
{
    const struct port_search known = self->nodes[proof->node].search;
    await_late_ports(self, &self->nodes[proof->node]);
    for (node_set open = self->members; open;) {
        calibrate_find_ports(self, open);
        for (size_t i = 0; i < self->node_count; i++)
            if (node_set_has(open, i) && port_search_settle(&self->nodes[i].search, &known))
                open &= ~node_set_of(i);
        bool is_queue = self->learned->access == ACCESS_QUEUE; /* It returns the proof only once. */
        node_set readers = is_queue || self->has_fixed_read || self->calibrator
                               ? 0
                               : calibrate_find_readers(self, open, &proof->request);
        calibrate_write_new_keys(self, open & ~readers);
        if (is_queue)
            calibrate_read_back(self, 0);
    }
    self->learned->clientless = 0;
    for (size_t i = 0; i < self->node_count; i++)
        if (node_set_has(self->members, i) &&
            port_search_has_failed(&self->nodes[i].search, &known))
            self->learned->clientless |= node_set_of(i);
}

/* Returns the first node that a request may have killed, or the number of nodes. */
static size_t find_victim(struct calibration *self)
{
    for (size_t i = 0; i < self->node_count; i++) {
        const struct calibrate_node *node = &self->nodes[i];
        bool needs_port = node_set_has(self->members, i) && !self->helpers;
        if (!node->suspect || (needs_port && node->search.count == 1))
            continue;
        calibrate_find_ports(self, node_set_of(i));
        const struct port_candidate *port =
            &node->search.ports[port_search_find(&node->search, node->suspect)];
        if (!port->is_open && port->evidence < PORT_RESPONDS)
            return i;
    }
    return self->node_count;
}

/* Lists the victim's port and its counterparts on similar nodes. */
static void list_fatal_ports(const struct calibration *self, size_t victim,
                             struct port_search *fatal)
{
    struct port_search known = self->nodes[victim].search;
    node_set similar = node_set_has(self->members, victim) ? self->members : node_set_of(victim);
    known.current = port_search_find(&known, self->nodes[victim].suspect);
    for (; similar; similar &= similar - 1) {
        const struct port_search *search = &self->nodes[node_set_first(similar)].search;
        size_t index = port_search_find_counterpart(search, &known);
        if (index < search->count && search->ports[index].evidence < PORT_RESPONDS)
            port_search_add(fatal, search->ports[index].number, false);
    }
}

/* Returns false if no new cluster could avoid the ports. */
static bool remember_fatal_ports(const struct calibration *self, const struct port_search *fatal)
{
    const struct experiment_client *client = &self->setup->driver->cluster->client;
    struct calibrate_memory *memory = self->setup->memory;
    if (!memory || client->avoided_count + fatal->count > CLIENT_AVOIDED_PORTS_MAX)
        return false;
    memcpy(memory->avoided_ports, client->avoided_ports, sizeof(memory->avoided_ports));
    memory->avoided_count = client->avoided_count;
    for (size_t i = 0; i < fatal->count; i++)
        memory->avoided_ports[memory->avoided_count++] = fatal->ports[i].number;
    return true;
}

/* On entry, the error describes the exit. */
[[nodiscard]]
static int report_victim(const struct calibration *self, size_t victim, struct error *error)
{
    const struct error cause = *error;
    struct port_search fatal = {0};
    struct text event = {0}, ports = {0};
    list_fatal_ports(self, victim, &fatal);
    for (size_t i = 0; i < fatal.count; i++)
        text_append(&ports, "%s%u", i ? ", " : "", fatal.ports[i].number);
    text_append(&event, "%s exited after the search for {port} had sent a request to its port %u",
                self->setup->driver->nodes[victim], self->nodes[victim].suspect);
    bool restarts = remember_fatal_ports(self, &fatal);
    if (restarts)
        text_append(self->setup->warnings,
                    "%s, so Sever started the cluster again, and sends no request to %s (%s)\n",
                    text_get(&event), text_get(&ports), error_without_details(&cause).message);
    int code =
        error_set(error, restarts ? -ERESTART : cause.code,
                  "%s: give the client 'avoid_ports: [%s]'", text_get(&event), text_get(&ports));
    error_append_details(error, "; %s", cause.message);
    text_free(&event);
    text_free(&ports);
    return code;
}

int calibrate_check_nodes(struct calibration *self, struct error *error)
{
    const struct driver_setup *driver = self->setup->driver;
    int code = driver->check_nodes(driver->waiting_context, error);
    size_t victim = find_victim(self);
    bool has_victim = victim < self->node_count;
    uint64_t until_ns = has_victim ? calibrate_now_ns(self) + EXIT_NS : 0;
    while (code == 0 && calibrate_now_ns(self) < until_ns && calibrate_pause(self, PAUSE_MS))
        code = driver->check_nodes(driver->waiting_context, error);
    if (code == 0) {
        if (has_victim) /* The node has only closed the port. */
            self->nodes[victim].suspect = 0;
        return 0;
    }
    calibrate_print_responses(self);
    if (code == -ECHILD && has_victim)
        return report_victim(self, victim, error);
    error_append_details(error, "; this happened during the calibration of the client");
    return code;
}
