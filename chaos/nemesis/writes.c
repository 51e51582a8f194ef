#include "chaos/nemesis/writes.h"

#include <assert.h>

#include "chaos/experiment/experiment.h"
#include "chaos/nemesis/external.h"
#include "chaos/nemesis/internal.h"
#include "proxy/base/minmax.h"
#include "proxy/base/monotonic.h"

#define PROOF_WAIT_NS (10 * NS_PER_S) /* TCP may still be backing off from an earlier cut. */
enum { LEADER_CHANGES_MAX = 3 };      /* A new cluster may elect a few leaders in a row. */

/* A kill that is not yet confirmed may still let a write through. */
static bool follows_steps(const struct nemesis *nemesis, size_t first, uint64_t invoke_ns)
{
    for (size_t i = first; i < nemesis->played; i++) {
        const struct nemesis_record *record = &nemesis->records[i];
        if (!record->is_automatic && (!record->done_ns || invoke_ns < record->done_ns))
            return false;
    }
    return true;
}

void writes_note(struct nemesis *nemesis, size_t node, uint64_t invoke_ns)
{
    struct nemesis_writes *writes = &nemesis->writes;
    assert(node < nemesis->state.count);
    if (invoke_ns >= writes->latest_ns && !node_set_has(nemesis->minority, node)) {
        writes->changes += !nemesis->played && writes->latest != node_set_of(node);
        writes->latest = node_set_of(node);
        writes->latest_ns = invoke_ns;
    }
    for (size_t i = 0; writes->open_count && i < nemesis->played; i++) {
        struct nemesis_write_wait *wait = &nemesis->records[i].writes;
        if (wait->state != WRITES_AWAITED || node_set_has(wait->affected | nemesis->minority, node))
            continue;
        if (!follows_steps(nemesis, i, invoke_ns))
            continue;
        wait->count++;
        wait->writers |= node_set_of(node);
        wait->first_ns = wait->first_ns ?: nemesis_now(nemesis);
    }
}

unsigned writes_count_wanted(const struct nemesis *nemesis)
{
    unsigned wanted = nemesis->writes.open_count > 0;
    for (size_t i = 0; wanted && i < nemesis->played; i++) {
        const struct nemesis_record *record = &nemesis->records[i];
        if (record->writes.state == WRITES_AWAITED &&
            record->step->awaited_writes > record->writes.count + wanted)
            wanted = record->step->awaited_writes - record->writes.count;
    }
    return wanted;
}

/* A router acknowledges every write, whichever voter behind it leads. */
static bool has_router(const struct experiment_cluster *cluster)
{
    node_set asked = node_set_all(cluster->node_count) & ~cluster->clientless;
    return node_set_count(asked) == 1 && cluster->clientless & ~cluster->non_voters;
}

bool writes_can_find_leader(const struct nemesis *nemesis)
{
    const struct experiment_cluster *cluster = &nemesis->setup.experiment->cluster;
    if (cluster->leader_line)
        return true;
    return nemesis->writes.changes <= LEADER_CHANGES_MAX && !has_router(cluster) &&
           nemesis->writes.latest & ~cluster->non_voters;
}

int writes_find_leader(const struct nemesis *nemesis)
{
    if (nemesis->setup.experiment->cluster.leader_line)
        return nemesis_find_leader(nemesis);
    if (!writes_can_find_leader(nemesis))
        return SELECT_NO_LEADER;
    size_t node = node_set_first(nemesis->writes.latest);
    return nemesis->cluster->state(nemesis->context, node) == CLUSTER_RUNNING ? (int)node
                                                                              : SELECT_NO_LEADER;
}

const struct nemesis_record *writes_find_adjoining(const struct nemesis_record *records,
                                                   size_t index)
{
    for (size_t i = index; i-- > 0 && records[i].step->at_ns == records[index].step->at_ns;)
        if (records[i].is_automatic && records[records[i].fault].step->awaited_writes)
            return &records[records[i].fault];
    return NULL;
}

/* ---- the wait -------------------------------------------------------------------------------- */

void writes_expect(struct nemesis *nemesis, size_t index, node_set affected)
{
    const struct nemesis_record *previous = writes_find_adjoining(nemesis->records, index);
    assert(nemesis->records[index].step->for_ns && nemesis->records[index].step->limit_ns);
    nemesis->records[index].writes = (struct nemesis_write_wait){
        .state = WRITES_AWAITED,
        .affected = affected,
        .is_abandoned = previous && previous->writes.state == WRITES_MISSED};
    nemesis->writes.open_count++;
}

static bool find_due_wait(const struct nemesis *nemesis, uint64_t at_ns, size_t *index)
{
    for (size_t i = nemesis->played; nemesis->writes.open_count && i < nemesis->record_count; i++) {
        const struct nemesis_record *end = &nemesis->records[i];
        *index = end->fault;
        if (end->is_automatic && end->step->at_ns <= at_ns &&
            nemesis->records[*index].writes.state == WRITES_AWAITED)
            return true;
    }
    return false;
}

bool writes_halt_at(struct nemesis *nemesis, uint64_t at_ns)
{
    bool is_ending = nemesis->finished || (nemesis->setup.stop && *nemesis->setup.stop);
    if (is_ending || !find_due_wait(nemesis, at_ns, &(size_t){0}))
        return false;
    takeover_set_halt(nemesis, &nemesis->takeover.awaits_writes, true);
    nemesis->writes.poll_ns = nemesis_now(nemesis) + NEMESIS_TICK_NS;
    return true;
}

static bool has_crashed_node(const struct nemesis *nemesis)
{
    for (size_t node = 0; node < nemesis->state.count; node++)
        if (nemesis->state.exit[node] == CHECK_EXIT_UNEXPECTED)
            return true;
    return false;
}

static bool has_writes(const struct nemesis_record *record)
{
    return !record->writes.is_abandoned && record->writes.count >= record->step->awaited_writes;
}

static bool is_over(const struct nemesis *nemesis, size_t index)
{
    const struct nemesis_record *record = &nemesis->records[index];
    uint64_t waited_ns = nemesis_now(nemesis) - (record->done_ns ?: record->played_ns);
    if (waited_ns >= record->step->limit_ns || has_crashed_node(nemesis))
        return true;
    if (record->proof == NEMESIS_PENDING && step_changes_network(record->step->action) &&
        waited_ns < PROOF_WAIT_NS)
        return false;
    return has_writes(record) || record->writes.is_abandoned;
}

[[nodiscard]]
static int end_wait(struct nemesis *nemesis, struct nemesis_record *record, struct error *error)
{
    const struct nemesis_events *events = &nemesis->setup.events;
    int leader = writes_find_leader(nemesis);
    assert(nemesis->writes.open_count > 0);
    nemesis->writes.open_count--;
    record->writes.state = has_writes(record) ? WRITES_ARRIVED : WRITES_MISSED;
    record->writes.leader = leader == SELECT_NO_LEADER ? 0 : node_set_of((size_t)leader);
    return events->on_writes ? events->on_writes(events->context, record, error) : 0;
}

static void restart_returned_nodes(struct nemesis *nemesis, node_set affected)
{
    for (size_t node = 0; affected && node < nemesis->state.count; node++)
        if (nemesis->state.exit[node] == CHECK_EXIT_SHUTDOWN && !node_set_has(affected, node))
            external_note_return(nemesis, node);
}

[[nodiscard]]
static int poll_waits(struct nemesis *nemesis, struct error *error)
{
    size_t index;
    while (find_due_wait(nemesis, nemesis->records[nemesis->played].step->at_ns, &index)) {
        int code = nemesis_look_for_proof(nemesis, error);
        if (code < 0)
            return code;
        if (!is_over(nemesis, index)) {
            restart_returned_nodes(nemesis, nemesis->records[index].writes.affected);
            return 0;
        }
        code = end_wait(nemesis, &nemesis->records[index], error);
        if (code < 0)
            return code;
    }
    takeover_set_halt(nemesis, &nemesis->takeover.awaits_writes, false);
    return 0;
}

/* The random nemesis takes extra turns. The polls have their own times, so that a simulated replay
 * ends each wait at the same instant. */
int writes_follow(struct nemesis *nemesis, uint64_t *next_ns, struct error *error)
{
    struct nemesis_writes *writes = &nemesis->writes;
    if (!nemesis->takeover.awaits_writes)
        return 0;
    if (nemesis_now(nemesis) < writes->poll_ns) {
        *next_ns = min_uint64(*next_ns, writes->poll_ns);
        return 0;
    }
    writes->poll_ns = nemesis_now(nemesis) + NEMESIS_TICK_NS;
    return poll_waits(nemesis, error);
}
