/* The numbers in the comments refer to the rules in grouping.h. */
#include "chaos/localhost/grouping.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/limits.h"

enum relation {
    RAN_TOGETHER = 1, /* The two programs have had ports open at the same time. */
    HAD_SAME_PORT = 2,
    SHARE_OPEN_PORT = 4,
};

struct server {
    int port_count; /* This counts lasting ports, so it is 0 if the program is not a server. */
    int depth;
    bool has_open_port;
    bool is_group_open; /* It stands for a group in which some server has an open port. */
    const struct grouping_port *claim; /* the declared or pinned port that decides its node */
};

struct grouping {
    const struct grouping_facts *facts;
    int count;
    struct server *servers;
    uint8_t *relations; /* a matrix with a row and a column for each program */
    struct grouping_place *places;
};

bool grouping_ports_overlap(const struct host_port *a, const struct host_port *b)
{
    if (a->is_udp != b->is_udp || address_port(&a->address) != address_port(&b->address))
        return false;
    return address_is_any(&a->address) || address_is_any(&b->address) ||
           address_same_host(&a->address, &b->address);
}

static int parent_of(const struct grouping *self, int program)
{
    return self->facts->programs[program].parent;
}

/* A program is within itself and its ancestors. */
static bool is_within(const struct grouping *self, int program, int ancestor)
{
    while (program != GROUPING_NONE && program != ancestor)
        program = parent_of(self, program);
    return program != GROUPING_NONE;
}

static bool are_related(const struct grouping *self, int a, int b, enum relation relation)
{
    return self->relations[a * self->count + b] & relation;
}

static bool have_same_name(const struct grouping *self, int a, int b)
{
    return strcmp(self->facts->programs[a].name, self->facts->programs[b].name) == 0;
}

static bool is_declared(const struct grouping *self, int program)
{
    return self->servers[program].claim && self->servers[program].claim->tie == PORT_DECLARED;
}

/* ---- servers (1) ----------------------------------------------------------------------------- */

/* A launcher may reserve a port until it starts the server. */
static bool was_handed_down(const struct grouping *self, const struct grouping_port *port)
{
    for (int i = 0; port->closed_ns && i < self->facts->port_count; i++) {
        const struct grouping_port *other = &self->facts->ports[i];
        bool is_below = is_within(self, parent_of(self, other->program), port->program);
        if (is_below && other->lasts && grouping_ports_overlap(&port->port, &other->port))
            return true;
    }
    return false;
}

/* A server that takes over the port of another node stays in its own node. */
static bool is_stronger(const struct grouping_port *port, const struct grouping_port *other)
{
    if (!other)
        return true;
    return port->tie != other->tie ? port->tie > other->tie : port->opened_ns < other->opened_ns;
}

static void find_servers(struct grouping *self)
{
    for (int i = 0; i < self->facts->port_count; i++) {
        const struct grouping_port *port = &self->facts->ports[i];
        assert(port->program >= 0 && port->program < self->count);
        assert(port->tie == PORT_FREE || (port->node >= 0 && port->node < EXPERIMENT_NODES_MAX));
        struct server *server = &self->servers[port->program];
        if (!port->lasts)
            continue;
        server->port_count++;
        server->has_open_port |= !port->closed_ns;
        if (port->tie >= PORT_PINNED && is_stronger(port, server->claim) &&
            !was_handed_down(self, port))
            server->claim = port;
    }
}

static bool closed_before(const struct grouping_port *a, const struct grouping_port *b)
{
    return a->closed_ns && a->closed_ns <= b->opened_ns;
}

static unsigned relate_ports(const struct grouping *self, const struct grouping_port *a,
                             const struct grouping_port *b)
{
    unsigned relations = closed_before(a, b) || closed_before(b, a) ? 0 : RAN_TOGETHER;
    /* Separate servers may all bind one UDP port, on which they discover each other. */
    bool may_be_discovery = a->port.is_udp && self->servers[a->program].port_count > 1 &&
                            self->servers[b->program].port_count > 1;
    if (may_be_discovery || !grouping_ports_overlap(&a->port, &b->port))
        return relations;
    return relations | HAD_SAME_PORT | (a->closed_ns || b->closed_ns ? 0 : SHARE_OPEN_PORT);
}

static void find_relations(struct grouping *self)
{
    const struct grouping_port *ports = self->facts->ports;
    for (int i = 0; i < self->facts->port_count; i++)
        for (int k = 0; ports[i].lasts && k < self->facts->port_count; k++)
            if (ports[k].lasts && ports[i].program != ports[k].program)
                self->relations[ports[i].program * self->count + ports[k].program] |=
                    (uint8_t)relate_ports(self, &ports[i], &ports[k]);
}

/* ---- launchers (2) --------------------------------------------------------------------------- */

static bool serves(const struct grouping *self, int program)
{
    return self->servers[program].port_count && !self->places[program].is_launcher;
}

/* Returns the nearest server above the program, or GROUPING_NONE. */
static int find_superior(const struct grouping *self, int program)
{
    do
        program = parent_of(self, program);
    while (program != GROUPING_NONE && !serves(self, program));
    return program;
}

static bool is_child(const struct grouping *self, int child, int program)
{
    return serves(self, child) && find_superior(self, child) == program;
}

/* Another life of the program, or of a server below it, is not unrelated. */
static bool is_unrelated_server(const struct grouping *self, int other, int program)
{
    if (!self->servers[other].port_count || is_within(self, other, program) ||
        is_within(self, program, other))
        return false;
    for (int i = 0; i < self->count; i++)
        if (are_related(self, other, i, HAD_SAME_PORT) && is_within(self, i, program))
            return false;
    return true;
}

struct children {
    bool are_several, have_twins, are_declared;
};

static struct children examine_children(const struct grouping *self, int program)
{
    struct children children = {0};
    for (int a = 0; a < self->count; a++) {
        if (!is_child(self, a, program))
            continue;
        children.are_declared |= is_declared(self, a);
        for (int b = 0; b < a; b++) {
            bool are_separate =
                are_related(self, a, b, RAN_TOGETHER) && !are_related(self, a, b, HAD_SAME_PORT);
            if (!are_separate || !is_child(self, b, program))
                continue;
            children.are_several = true;
            children.have_twins |= have_same_name(self, a, b);
        }
    }
    return children;
}

static bool is_launcher(const struct grouping *self, int program)
{
    struct children children = examine_children(self, program);
    bool is_alone = true;
    if (!children.are_several || is_declared(self, program))
        return false;
    for (int other = 0; other < self->count; other++) {
        if (!is_unrelated_server(self, other, program))
            continue;
        if (have_same_name(self, other, program))
            return false;
        is_alone = false;
    }
    if (children.have_twins || children.are_declared || !self->servers[program].has_open_port)
        return true;
    /* A server with different components can be one of the nodes that the user has counted. */
    return is_alone || !self->facts->expects_several_nodes;
}

/* The deepest programs come first, because the servers of a launcher count for its parent too. */
static void find_launchers(struct grouping *self)
{
    int deepest = 0;
    for (int i = 0; i < self->count; i++) {
        for (int at = parent_of(self, i); at != GROUPING_NONE; at = parent_of(self, at))
            self->servers[i].depth++;
        if (self->servers[i].depth > deepest)
            deepest = self->servers[i].depth;
    }
    for (int depth = deepest - 1; depth >= 0; depth--)
        for (int i = 0; i < self->count; i++)
            if (self->servers[i].depth == depth)
                self->places[i].is_launcher = is_launcher(self, i);
}

/* ---- groups (3 and 4) ------------------------------------------------------------------------ */

static bool is_unclaimed(const struct grouping *self, int group)
{
    return group != GROUPING_NONE && !self->servers[group].claim;
}

static void merge_groups(struct grouping *self, int kept, int merged)
{
    if (!is_unclaimed(self, kept) || !is_unclaimed(self, merged))
        return;
    for (int i = 0; i < self->count; i++)
        if (self->places[i].group == merged)
            self->places[i].group = kept;
}

static void form_groups(struct grouping *self)
{
    for (int i = 0; i < self->count; i++) {
        int top = i;
        while (!self->servers[top].claim && find_superior(self, top) != GROUPING_NONE)
            top = find_superior(self, top);
        if (serves(self, top) || self->servers[top].claim)
            self->places[i].group = top;
    }
    for (int a = 0; a < self->count; a++)
        for (int b = a + 1; b < self->count; b++)
            if (are_related(self, a, b, SHARE_OPEN_PORT))
                merge_groups(self, self->places[a].group, self->places[b].group);
    for (int i = 0; i < self->count; i++)
        if (self->servers[i].has_open_port && self->places[i].group != GROUPING_NONE)
            self->servers[self->places[i].group].is_group_open = true;
}

/* ---- nodes (5 and 6) ------------------------------------------------------------------------- */

/* A group above several pinned nodes joins none, because a recorded step would then hit it too. */
static int find_node_below(const struct grouping *self, int group)
{
    int lowest = GROUPING_NONE;
    bool are_several = false, has_declared = false;
    for (int i = 0; i < self->count; i++) {
        const struct grouping_port *claim = self->servers[i].claim;
        int superior = claim ? find_superior(self, i) : GROUPING_NONE;
        if (superior == GROUPING_NONE || self->places[superior].group != group)
            continue;
        are_several |= lowest != GROUPING_NONE && claim->node != lowest;
        has_declared |= is_declared(self, i);
        if (lowest == GROUPING_NONE || claim->node < lowest)
            lowest = claim->node;
    }
    return are_several && !has_declared ? GROUPING_NONE : lowest;
}

/* Two groups with open ports are the same node only while one of them replaces the other. */
static bool is_node_taken(const struct grouping *self, int node, int group)
{
    for (int i = 0; self->servers[group].is_group_open && i < self->count; i++)
        if (self->places[i].node == node && self->servers[i].is_group_open &&
            !are_related(self, i, group, HAD_SAME_PORT))
            return true;
    return false;
}

static bool names_first(const struct grouping_port *port, const struct grouping_port *other)
{
    if (!other)
        return true;
    if (port->node != other->node)
        return port->node < other->node;
    return address_port(&port->port.address) < address_port(&other->port.address);
}

/* Merged nodes keep the first name, and the name of a split node stays with its lowest port.
 * Returns false if no further group has a known port. */
static bool name_next_group(struct grouping *self)
{
    const struct grouping_port *best = NULL;
    for (int i = 0; i < self->facts->port_count; i++) {
        const struct grouping_port *port = &self->facts->ports[i];
        int group = self->places[port->program].group;
        bool is_nameless = group != GROUPING_NONE && self->places[group].node == GROUPING_NONE;
        if (!is_nameless || !port->lasts || port->tie != PORT_KNOWN)
            continue;
        if (names_first(port, best) && !is_node_taken(self, port->node, group))
            best = port;
    }
    if (best)
        self->places[self->places[best->program].group].node = best->node;
    return best != NULL;
}

static void name_groups(struct grouping *self)
{
    for (int i = 0; i < self->count; i++)
        if (self->places[i].group == i)
            self->places[i].node =
                self->servers[i].claim ? self->servers[i].claim->node : find_node_below(self, i);
    while (name_next_group(self))
        continue;
    for (int i = 0; i < self->count; i++)
        if (self->places[i].group != GROUPING_NONE)
            self->places[i].node = self->places[self->places[i].group].node;
}

/* Such a program probably only tests the port before it starts that server again. */
static bool has_started_owner(const struct grouping *self, const struct grouping_port *port)
{
    struct grouping_port closed = *port;
    closed.closed_ns = UINT64_MAX;
    return was_handed_down(self, &closed);
}

static void place_newcomers(struct grouping *self)
{
    for (int i = 0; i < self->facts->port_count; i++) {
        const struct grouping_port *port = &self->facts->ports[i];
        struct grouping_place *place = &self->places[port->program];
        bool is_new = !port->lasts && !port->closed_ns;
        if (!is_new || port->tie == PORT_FREE)
            continue;
        if (place->is_launcher || has_started_owner(self, port))
            continue;
        bool overrides = port->tie >= PORT_PINNED && !self->servers[port->program].port_count;
        if (place->node == GROUPING_NONE || overrides)
            place->node = port->node;
    }
}

void grouping_compute(const struct grouping_facts *facts, struct grouping_place *places)
{
    size_t room = (size_t)facts->program_count + 1;
    struct grouping self = {.facts = facts,
                            .count = facts->program_count,
                            .servers = memory_allocate_zeroed(room, sizeof(*self.servers)),
                            .relations = memory_allocate_zeroed(room, room),
                            .places = places};
    for (int i = 0; i < self.count; i++)
        places[i] = (struct grouping_place){.group = GROUPING_NONE, .node = GROUPING_NONE};
    find_servers(&self);
    find_relations(&self);
    find_launchers(&self);
    form_groups(&self);
    name_groups(&self);
    place_newcomers(&self);
    free(self.servers);
    free(self.relations);
}
