/* A test goes through Maelstrom's phases, driven by one event queue. It sets up every node, sends
 * requests and injects faults until the time limit, and waits for the open requests. If the
 * workload has final reads, it then heals all faults, lets the nodes recover, and reads. */
#include "chaos/maelstrom/world.h"

#define PROGRESS_NS (2 * NS_PER_S)

/* ---- phases ---------------------------------------------------------------------------------- */

static void next_phase(struct maelstrom *test)
{
    test->phase++;
    test->phase_ns = test->events.now_ns;
}

static void end_phase(void *object, uint64_t phase)
{
    struct maelstrom *test = object;
    if (test->phase == phase)
        next_phase(test);
}

static void next_phase_for(struct maelstrom *test, uint64_t duration_ns)
{
    next_phase(test);
    sim_events_add(&test->events, test->phase_ns + duration_ns, end_phase, test, test->phase);
}

static bool all_are_up(const struct maelstrom *test)
{
    for (size_t i = 0; i < test->node_count; i++)
        if (test->nodes[i].state != MAELSTROM_UP)
            return false;
    return true;
}

/* Moves to the next phase if the current one is complete. */
static void proceed(struct maelstrom *test)
{
    const struct maelstrom_options *options = test->options;
    if (test->phase == MAELSTROM_SETUP && all_are_up(test)) {
        maelstrom_log(test, "all nodes are up: sending requests for %g s",
                      maelstrom_seconds(options->time_limit_ns));
        next_phase_for(test, options->time_limit_ns);
        maelstrom_nemesis_begin(test);
        maelstrom_clients_begin(test);
    } else if (test->phase == MAELSTROM_DRAIN && test->busy == 0 && test->workload->send_final) {
        maelstrom_nemesis_heal(test);
        maelstrom_log(test, "waiting %g s for recovery before the final reads",
                      maelstrom_seconds(options->recovery_ns));
        next_phase_for(test, options->recovery_ns);
    } else if (test->phase == MAELSTROM_RECOVERED && all_are_up(test)) {
        next_phase(test);
        maelstrom_clients_begin_last(test);
    }
    if ((test->phase == MAELSTROM_DRAIN || test->phase == MAELSTROM_LAST) && test->busy == 0) {
        test->phase = MAELSTROM_OVER;
    }
}

static void print_progress(void *object, uint64_t number)
{
    struct maelstrom *test = object;
    if (test->phase == MAELSTROM_SETUP)
        maelstrom_log(test, "waiting for the nodes to initialize");
    else if (test->phase != MAELSTROM_RECOVERY)
        maelstrom_log(test, "%zu requests, %zu messages between servers", test->operation_count,
                      test->of_servers.sent);
    sim_events_add(&test->events, test->events.now_ns + PROGRESS_NS, print_progress, test, number);
}

/* ---- public interface ------------------------------------------------------------------------ */

uint64_t maelstrom_advance(struct maelstrom *test, uint64_t now_ns)
{
    while (!maelstrom_is_over(test) && sim_events_step(&test->events, now_ns))
        proceed(test);
    return sim_events_first(&test->events)->at_ns; /* A progress event is always queued. */
}

struct maelstrom *maelstrom_create(const struct maelstrom_options *options,
                                   const struct maelstrom_hooks *hooks)
{
    struct maelstrom *test = memory_allocate_zeroed(1, sizeof(*test));
    test->options = options;
    test->workload = options->workload;
    test->hooks = *hooks;
    test->node_count = options->ruleset.node_count;
    test->services = maelstrom_services_create(options->seed);
    maelstrom_network_create(test, maelstrom_client_take);
    maelstrom_clients_create(test);
    if (test->workload->begin)
        test->workload->begin(test);
    maelstrom_nodes_begin(test);
    sim_events_add(&test->events, PROGRESS_NS, print_progress, test, 0);
    return test;
}

void maelstrom_destroy(struct maelstrom *test)
{
    sim_network_free(&test->network);
    text_free(&test->line);
    free(test->records);
    maelstrom_clients_destroy(test);
    maelstrom_services_destroy(test->services);
    if (test->state)
        test->workload->free_state(test->state);
    nemesis_destroy(test->nemesis);
    for (size_t i = 0; i < test->change_count; i++)
        free(test->changes[i].what);
    free(test->changes);
    for (size_t i = 0; i < test->results.warning_count; i++)
        text_free(&test->results.warnings[i].first);
    text_free(&test->results.sentence);
    text_free(&test->results.explanation);
    history_free(&test->results.history);
    sim_events_free(&test->events);
    free(test);
}
