/* Theory of operation
 *
 * The timeline is played in real time by one loop that wakes for the next step and, in between,
 * every 20 ms: it notices nodes that ended, asks severd for signs that what is in force has an
 * effect, and waits for restarted nodes to answer.
 *
 * A run whose faults did nothing and that passes is the worst result there is, so each step that
 * should do something has to prove it: a cut by traffic that it held back or dropped on its links,
 * a delay, loss or rate by the units it touched, a clock by the page in each process's memory map,
 * a kill by the wait status, a pause by the state in /proc (and both by silence), a restart by an
 * answer. A cut also needs that nobody goes around severd, which the connections of the namespace
 * show.
 *
 * Every change of what is in force begins a new period. A cut counts from the answer of severd
 * (then it is in force on every worker), a heal from the request (from then on the link may be
 * open): a period never claims more fault than there was. */
#include "chaos/player/nemesis.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/player/nemesis_internal.h"
#include "proxy/base/monotonic.h"

#define TICK_NS (20 * NS_PER_MS)
#define PROOF_INTERVAL_NS (200 * NS_PER_MS)
#define BYPASS_INTERVAL_NS NS_PER_S
#define CLOCKS_INTERVAL_NS NS_PER_S
#define RESPONSE_TIMEOUT_NS (100 * NS_PER_MS)

struct nemesis *nemesis_create(const struct nemesis_setup *setup)
{
    struct nemesis *nemesis = memory_allocate_zeroed(1, sizeof(*nemesis));
    nemesis->setup = *setup;
    nemesis->record_count = setup->experiment->step_count;
    nemesis->records = memory_allocate_zeroed(nemesis->record_count, sizeof(*nemesis->records));
    for (size_t i = 0; i < nemesis->record_count; i++)
        nemesis->records[i].step = &setup->experiment->steps[i];
    nemesis->last = (struct select_last){SELECT_NO_LEADER, SELECT_NO_LEADER};
    nemesis->state.count = cluster_node_count(setup->lab);
    for (size_t i = 0; i < nemesis->state.count; i++)
        nemesis->state.alive[i] = true;
    nemesis_state_changed(nemesis, setup->start_ns);
    nemesis_note_logs(nemesis);
    return nemesis;
}

void nemesis_destroy(struct nemesis *nemesis)
{
    for (size_t i = 0; i < nemesis->record_count; i++) {
        free(nemesis->records[i].became);
        free(nemesis->records[i].evidence);
    }
    for (size_t i = 0; i < nemesis->active_count; i++)
        free(nemesis->actives[i].links);
    free(nemesis->records);
    free(nemesis->actives);
    free(nemesis->exits);
    periods_free(&nemesis->periods);
    nemesis_free_logs(nemesis);
    free(nemesis);
}

const struct nemesis_record *nemesis_records(const struct nemesis *nemesis, size_t *count)
{
    *count = nemesis->record_count;
    return nemesis->records;
}

const struct nemesis_exit *nemesis_exits(const struct nemesis *nemesis, size_t *count)
{
    *count = nemesis->exit_count;
    return nemesis->exits;
}

const struct periods *nemesis_periods(const struct nemesis *nemesis)
{
    return &nemesis->periods;
}

/* ---- the loop -------------------------------------------------------------------------------- */

static void note_restarted(struct nemesis *nemesis)
{
    for (size_t i = 0; i < nemesis->state.count; i++) {
        if (!nemesis->state.restarting[i] ||
            cluster_node_state(nemesis->setup.lab, i) != CLUSTER_RUNNING ||
            !cluster_node_answers(nemesis->setup.lab, i, RESPONSE_TIMEOUT_NS))
            continue;
        nemesis->state.restarting[i] = false;
        nemesis->state.alive[i] = true;
        nemesis_state_changed(nemesis, monotonic_now_ns());
        nemesis_set_proof(nemesis, nemesis->restart_record[i], NEMESIS_PROVED,
                          "the node responds again");
    }
}

/* A process that has begun since a clock was shifted has to read it, too. */
static void check_clocks(struct nemesis *nemesis)
{
    for (size_t i = 0; i < nemesis->state.count; i++) {
        size_t index = nemesis->clock_record[i];
        struct text evidence = {0};
        if (nemesis->state.shifted[i] && nemesis->records[index].proof == NEMESIS_PROVED &&
            cluster_node_state(nemesis->setup.lab, i) == CLUSTER_RUNNING &&
            !cluster_reads_clock(nemesis->setup.lab, i, &nemesis->records[index].step->except,
                                 &evidence))
            nemesis_set_proof(nemesis, index, NEMESIS_UNPROVED, text_get(&evidence));
        text_free(&evidence);
    }
}

static bool is_partitioned(const struct nemesis *nemesis)
{
    for (size_t i = 0; i < nemesis->active_count; i++) {
        if (nemesis->actives[i].kind == ACTIVE_PARTITION)
            return true;
    }
    return false;
}

/* Also after each step: so no fault comes and goes between two calls. */
static int check_hold(struct nemesis *nemesis, struct error *error)
{
    bool faulty = nemesis->was_faulty || nemesis->active_count > 0;
    nemesis->was_faulty = nemesis->active_count > 0;
    return cluster_check_hold(nemesis->setup.lab, faulty, error);
}

static int tick(struct nemesis *nemesis, struct error *error)
{
    uint64_t now = monotonic_now_ns();
    nemesis_note_exits(nemesis);
    nemesis_note_logs(nemesis);
    note_restarted(nemesis);
    if (now >= nemesis->next_clocks_ns) {
        nemesis->next_clocks_ns = now + CLOCKS_INTERVAL_NS;
        check_clocks(nemesis);
    }
    int code = cluster_check_severd(nemesis->setup.lab, error);
    if (code == 0 && now >= nemesis->next_proof_ns) {
        nemesis->next_proof_ns = now + PROOF_INTERVAL_NS;
        code = nemesis_look_for_proof(nemesis, false, ACTIVE_PARTITION, NULL, error);
        if (code == 0)
            code = check_hold(nemesis, error);
    }
    if (code == 0 && is_partitioned(nemesis) && now >= nemesis->next_bypass_ns) {
        nemesis->next_bypass_ns = now + BYPASS_INTERVAL_NS;
        code = cluster_check_bypass(nemesis->setup.lab, error);
    }
    if (nemesis->setup.events.on_tick)
        nemesis->setup.events.on_tick(nemesis->setup.events.context, monotonic_now_ns(),
                                      nemesis->side);
    return code;
}

static int wait_until(struct nemesis *nemesis, uint64_t due_ns, struct error *error)
{
    for (;;) {
        int code = tick(nemesis, error);
        uint64_t now = monotonic_now_ns();
        if (code < 0 || now >= due_ns)
            return code;
        uint64_t left = due_ns - now < TICK_NS ? due_ns - now : TICK_NS;
        struct timespec timeout = {.tv_nsec = (long)left};
        struct pollfd abort = {.fd = nemesis->setup.abort_fd, .events = POLLIN};
        if (ppoll(&abort, 1, &timeout, NULL) == 1)
            return error_set(error, -ECANCELED, "interrupted");
    }
}

int nemesis_play(struct nemesis *nemesis, struct error *error)
{
    const struct experiment *experiment = nemesis->setup.experiment;
    uint64_t start_ns = nemesis->setup.start_ns; /* It moves when a step is late. */
    for (size_t i = 0; i < experiment->step_count; i++) {
        struct nemesis_record *record = &nemesis->records[i];
        uint64_t due_ns = start_ns + experiment->steps[i].at_ns;
        int code = wait_until(nemesis, due_ns, error);
        while (code == 0 && nemesis_clear_waits(nemesis->records, i, monotonic_now_ns() - due_ns)) {
            nemesis->next_proof_ns = 0;
            code = wait_until(nemesis, monotonic_now_ns() + TICK_NS, error);
        }
        if (code < 0)
            return code;
        code = nemesis_run_step(nemesis, i, error);
        if (code < 0) {
            char place[ERROR_PLACE_MAX];
            snprintf(place, sizeof(place), "line %u, %s", experiment->steps[i].line,
                     experiment->steps[i].text);
            snprintf(error->place, sizeof(error->place), "%s", place);
            return code;
        }
        record->postponed_ns = nemesis_postponement(experiment, i, record->done_ns - due_ns);
        start_ns += record->postponed_ns;
        if (nemesis->setup.events.on_step)
            nemesis->setup.events.on_step(nemesis->setup.events.context, record);
        code = check_hold(nemesis, error);
        if (code < 0)
            return code;
    }
    return wait_until(nemesis, start_ns + experiment->duration_ns, error);
}

int nemesis_finish(struct nemesis *nemesis, struct error *error)
{
    struct wire_client *client = cluster_client(nemesis->setup.lab);
    nemesis_note_exits(nemesis);
    nemesis_note_logs(nemesis);
    int code = nemesis_look_for_proof(nemesis, true, ACTIVE_PARTITION, NULL, error);
    if (code == 0)
        code = nemesis_look_for_proof(nemesis, true, ACTIVE_FAULT, NULL, error);
    if (code == 0)
        code = check_hold(nemesis, error);
    for (size_t i = 0; i < nemesis->state.count; i++) {
        nemesis_note_clock(nemesis, i, &(struct clock_rule){0});
        if (nemesis->state.restarting[i])
            nemesis_set_proof(nemesis, nemesis->restart_record[i], NEMESIS_UNPROVED,
                              "the node did not respond before the run ended");
    }
    for (size_t i = 0; i < nemesis->record_count; i++) {
        if (nemesis->records[i].proof == NEMESIS_PENDING)
            nemesis_set_proof(nemesis, i, NEMESIS_UNPROVED, "no effect was observed");
    }
    periods_end(&nemesis->periods, monotonic_now_ns());
    nemesis->finished = true;
    if (code == 0)
        code = wire_client_request(client, "DELETE", "/v1/partitions", NULL, NULL, error);
    if (code == 0)
        code = wire_client_request(client, "DELETE", "/v1/faults", NULL, NULL, error);
    return code;
}
