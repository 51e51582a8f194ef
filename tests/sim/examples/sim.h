/* Helpers for tests that put a system of their own into the simulator, or that play many seeds.
 *
 * The faults come from the random nemesis, as they do in `sever sim`. These tests can also replace
 * the simulator's TCP with datagrams, so that nodes see lost, duplicated and reordered messages. */
#ifndef SEVER_TESTS_SIM_H
#define SEVER_TESTS_SIM_H

#include "tests/lib/test.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "chaos/experiment/experiment.h"
#include "chaos/sim/world.h"

#define MS UINT64_C(1000000)

/* These parts of an experiment give three seconds of dense faults, and two seconds without any. */
#define SIM_CHAOS(faults)                                                                          \
    "duration: 5s\nnemesis: {interval: 200ms, quiet: 2s, faults: [" faults "]}\n"
#define SIM_FAULTS "partition, kill, pause, delay, loss"
#define SIM_UNRELIABLE                                                                             \
    "timeline:\n"                                                                                  \
    "- {at: 0s, for: 3s, fault: {type: duplicate, link: all<->all, probability: 10%}}\n"           \
    "- {at: 0s, for: 3s, fault: {type: reorder, link: all<->all, probability: 5%, delay: "         \
    "400ms}}\n"

/* `command` has the words of each node's command, and `rest` the keys that follow, of which those
 * that are indented still belong to the cluster. */
void sim_describe(struct experiment *experiment, unsigned count, const char *command,
                  const char *rest);

/* ---- a system of the test's own -------------------------------------------------------------- */

/* The test's own state begins with this structure. */
struct sim {
    struct sim_world core; /* This comes first, for sim_of. */
    struct experiment experiment;
    struct sim_setup setup;
    struct sim_result result;
};

struct sim *sim_of(const struct sim_node *node);

/* Creates a world whose nodes are down and exchange datagrams. The test supplies the clients. */
void sim_begin(struct sim *sim, const struct sim_system *system, const char *command,
               unsigned count, uint64_t seed);

void sim_end(struct sim *sim);
void sim_bring_back(struct sim_node *node);
void sim_add_fault(struct sim *sim, struct ruleset_fault fault);
void sim_apply_faults(struct sim *sim);
void sim_play_for(struct sim *sim, uint64_t ns);

/* ---- the command line ------------------------------------------------------------------------ */

uint64_t sim_seeds(uint64_t usual);

extern bool trace;

/* Prints one line of the trace. */
void __attribute__((format(printf, 2, 3))) sim_trace(uint64_t at_ns, const char *format, ...);

void sim_trace_step(void *context, const struct sim_world *world);

/* Returns the value of an option, or `otherwise` if the command line lacks it. */
const char *sim_option(char **argv, const char *name, const char *otherwise);

#endif
