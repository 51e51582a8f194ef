/* Runs an experiment in virtual time. The nodes are the cores of raftkv and apkv, the network is
 * the fault engine, and the clients behave like those of a real run. The module is pure, so the
 * seed determines every bit of the result. */
#ifndef SEVER_CHAOS_SIM_H
#define SEVER_CHAOS_SIM_H

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

#include "chaos/check/invariants.h"
#include "chaos/history/history.h"
#include "chaos/nemesis/nemesis.h"
#include "chaos/nemesis/observations.h"
#include "chaos/sim/network.h"
#include "proxy/base/error.h"

struct experiment;

struct sim_node;
struct sim_world;

/* For who looks on (world.h): each may be NULL. */
struct sim_watch {
    void *context;
    /* After each turn, and when it was started, killed, paused, resumed or its clock set. */
    void (*node)(void *context, const struct sim_node *node);
    /* After each step of the timeline, and when all is healed at its end. */
    void (*step)(void *context, const struct sim_world *world);
    sim_fate_fn *packet;
};

struct sim_setup {
    const struct experiment *experiment; /* must outlive the result */
    uint64_t seed;
    char *const *arguments; /* behind each node's command, as `sever run FILE -- ARGUMENTS` */
    size_t argument_count;
    const atomic_bool *stop; /* becomes true: the run ends with -ECANCELED; may be NULL */
    /* Lines of the nodes' logs, as they come; may be NULL. */
    void (*log)(void *context, size_t node, uint64_t at_ns, const char *line);
    void *context;
    struct sim_watch watch;
    bool datagrams; /* This replaces TCP between the nodes: see struct sim_network. */
};

/* As a real run leaves it: chaos/run tells, judges and reports both alike. Times are virtual, and
 * 0 is before all of them: what has this time never happened. The first roles are those of before
 * the workload; records have their proofs. */
struct sim_result {
    uint64_t start_ns, end_ns; /* of the workload */
    struct check_audit audit;
    struct history history;
    struct nemesis *nemesis; /* It owns the periods, the records and the exits. */
    struct periods periods;
    const struct nemesis_record *records; /* one for each step */
    size_t record_count;
    const struct nemesis_exit *exits;
    size_t exit_count;
    struct report_role_change *roles;
    size_t role_count;
    struct check_invariants invariants; /* They are checked only if the experiment expects them. */
};

/* Whether this experiment can be played: what can't is refused with what to do instead. */
int sim_check(const struct sim_setup *setup, struct error *error);
/* Adds power losses to the default faults of a random nemesis if the system has simulated files.
 * They cost nothing here, whereas real nodes would need FUSE. */
void sim_add_default_faults(struct experiment *experiment);
/* 0; -ECANCELED; another negative errno when a step could not be played, or the cluster did not get
 * ready: what is known by then is in *result. */
int sim_run(const struct sim_setup *setup, struct sim_result *result, struct error *error);
/* Lets *observed borrow what the result has. `code` is what sim_run has returned. */
void sim_result_observe(const struct sim_result *result, int code, struct observations *observed);
void sim_result_free(struct sim_result *result);

#endif
