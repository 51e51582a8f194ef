/* Once the members serve the client, this finds out whether their users would rather talk to
 * another group, or to only some of the members (front.h). Many servers connect only when they get
 * a request, so the calls are examined after the writes. It also checks whether a port that the
 * user has named may stand for its whole group. */
#include <errno.h>
#include <stdlib.h>

#include "chaos/calibration/front.h"
#include "chaos/calibration/internal.h"
#include "proxy/base/monotonic.h"

#define READ_BACK_NS (500 * NS_PER_MS)
#define REPLICATION_NS (2 * NS_PER_S)
enum { PAUSE_MS = 100 };

static node_set find_writers(const struct calibration *self)
{
    node_set nodes = 0;
    for (size_t i = 0; i < self->write_count; i++)
        if (self->writes[i].is_stored)
            nodes |= node_set_of(self->writes[i].node);
    return nodes;
}

/* A group accepts the requests only if it returns a write of its own. */
static node_set find_accepting_members(struct calibration *self)
{
    node_set left = self->members & ~self->learned->clientless, accepting = 0;
    for (size_t i = 0; i < self->write_count; i++) {
        const struct calibrate_write write = self->writes[i];
        node_set group = self->setup->memory->groups[write.node] & left;
        if (!write.is_stored || !group)
            continue;
        accepting |= calibrate_find_readers(self, group, &write.request);
        left &= ~group;
    }
    return accepting;
}

/* Sends one write to each port of the nodes, and returns those that have stored one. A copy of the
 * state keeps their responses out of what the members have taught. */
static node_set try_candidates(struct calibration *self, node_set nodes)
{
    const struct success_model model = self->learned->model;
    struct calibration copy = *self;
    node_set accepting = 0;
    copy.writes = NULL;
    for (size_t round = 1; (copy.members = calibrate_advance_ports(&copy, nodes, UINT64_MAX));
         round++) {
        copy.write_count = 0;
        calibrate_write_new_keys(&copy, copy.members);
        calibrate_read_back(&copy, READ_BACK_NS);
        accepting |= find_writers(&copy);
        nodes = copy.members & ~accepting;
        for (size_t i = 0; i < self->node_count; i++)
            if (self->nodes[i].search.count <= round)
                node_set_put(&nodes, i, false);
    }
    free(copy.writes);
    self->key_count = copy.key_count;
    self->random = copy.random;
    self->learned->model = model;
    return accepting;
}

/* Returns whether the readers get a write that one of the writers has stored. */
static bool passes_writes_on(struct calibration *self, node_set writers, node_set readers)
{
    uint64_t until_ns = calibrate_now_ns(self) + REPLICATION_NS;
    for (size_t i = 0; i < self->write_count; i++) {
        const struct calibrate_write write = self->writes[i];
        if (!write.is_stored || !node_set_has(writers, write.node))
            continue;
        while (!calibrate_find_readers(self, readers, &write.request))
            if (calibrate_now_ns(self) >= until_ns || !calibrate_pause(self, PAUSE_MS))
                return false;
        return true;
    }
    return false;
}

static node_set find_standbys(const struct calibration *self, node_set writers)
{
    node_set standbys = 0;
    for (node_set left = self->members & ~self->learned->clientless; left; left &= left - 1) {
        const struct calibrate_node *node = &self->nodes[node_set_first(left)];
        const struct calibrated_response *write = &node->latest[node->search.current].write;
        if (!write->is_complete ||
            front_may_be_standby(write->http_status, write->output, node_set_count(writers)))
            standbys |= node_set_of(node_set_first(left));
    }
    return standbys;
}

/* The writers may keep their data on servers that have requests of their own. Those would reject
 * the whole load. A group that returns a write is a group of replicas instead. */
[[nodiscard]]
static int leave_out_dependencies(struct calibration *self, const struct front_map *map,
                                  struct error *error)
{
    struct calibrate_memory *memory = self->setup->memory;
    node_set writers = find_writers(self);
    node_set idle = front_find_dependencies(map, writers, find_standbys(self, writers));
    for (node_set left = idle & ~self->learned->clientless, group; left; left &= ~group) {
        group = memory->groups[node_set_first(left)];
        if (passes_writes_on(self, writers, group & left))
            idle &= ~group;
    }
    if (!(idle & ~self->learned->clientless))
        return 0;
    memory->seeks_front = false;
    memory->front = self->members & ~idle;
    return error_set(error, -ERESTART,
                     "%s neither stores nor returns a write: list it in 'without_clients'",
                     self->setup->driver->nodes[node_set_first(idle)]);
}

int calibrate_seek_front(struct calibration *self, struct error *error)
{
    const struct calibrate_setup *setup = self->setup;
    struct calibrate_memory *memory = setup->memory;
    node_set calls[EXPERIMENT_NODES_MAX] = {0};
    if (!memory || !memory->seeks_front || memory->is_calibrated)
        return 0;
    const struct front_map map = {memory->groups, calls, self->node_count, self->members};
    setup->find_calls(setup->context, calls);
    node_set candidates = front_find_candidates(&map);
    calibrate_find_ports(self, candidates);
    for (size_t i = 0; i < self->node_count; i++)
        if (self->nodes[i].search.count == 0)
            node_set_put(&candidates, i, false);
    if (!candidates && !(self->members & ~memory->groups[node_set_first(self->members)]))
        return 0;
    int code = calibrate_open_nodes(self, candidates, error);
    if (code < 0)
        return code;
    node_set accepting = find_accepting_members(self);
    accepting |= try_candidates(self, candidates);
    code = calibrate_check_nodes(self, error);
    if (code < 0)
        return code;
    setup->find_calls(setup->context, calls);
    node_set front = front_choose(&map, accepting);
    if (!front)
        return leave_out_dependencies(self, &map, error);
    memory->seeks_front = false;
    memory->front = front;
    memory->behind = accepting & ~front;
    return error_set(error, -ERESTART,
                     "%s passes the requests on: list the nodes behind it in 'without_clients'",
                     setup->driver->nodes[node_set_first(front)]);
}

/* A backup or an unrelated server may accept writes that never reach the node which the user has
 * named. The user has not asked for such writes, so they must not decide the verdict. */
int calibrate_check_spread(struct calibration *self, struct error *error)
{
    struct calibrate_memory *memory = self->setup->memory;
    if (!memory || !memory->spread_from || memory->is_calibrated)
        return 0;
    node_set owners = memory->spread_from, writers = find_writers(self), others = writers & ~owners;
    if (!others || others == writers || passes_writes_on(self, others, owners))
        return 0;
    memory->spread_from = 0;
    memory->front = owners;
    return error_set(error, -ERESTART,
                     "%s keeps its writes to itself: list it in 'without_clients'",
                     self->setup->driver->nodes[node_set_first(others)]);
}
