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
struct sim_system;
struct sim_world;

/* These callbacks let a caller watch the run (see world.h). Each may be NULL. */
struct sim_watch {
    void *context;
    /* This is called after each turn, start, kill, pause, resume and clock change of a node. */
    void (*node)(void *context, const struct sim_node *node);
    /* This is called after each step, and after the final heal. */
    void (*step)(void *context, const struct sim_world *world);
    sim_fate_fn *packet;
};

struct sim_setup {
    const struct experiment *experiment; /* must outlive the result */
    /* If this is set, it is the same experiment, and a crash adds "no node crashes" to it. */
    struct experiment *amendable;
    uint64_t seed;
    char *const *arguments; /* appended to each node's command, as by `-- ARGUMENTS` */
    size_t argument_count;
    const atomic_bool *stop; /* Setting it ends the run with -ECANCELED. It may be NULL. */
    /* This receives each line that a node logs. It may be NULL. */
    void (*log)(void *context, size_t node, uint64_t at_ns, const char *line);
    void *context;
    struct sim_watch watch;
    bool datagrams; /* This replaces TCP between the nodes: see struct sim_network. */
    /* If this is set, a custom system stands in for the user's own, which the experiment describes.
     * The run may then have probes, and needs no clients. It requires `amendable`. */
    const struct sim_system *system;
    void *system_context; /* Its nodes get this in their setup. */
};

/* Holds the same observations as a real run, so chaos/run checks and reports both alike. Times are
 * virtual, and 0 means that something never happened. The first roles predate the workload. */
struct sim_result {
    uint64_t start_ns, end_ns; /* when the workload started and ended */
    struct check_audit audit;
    struct history history, probes;
    struct error broken_probe; /* This is set if a probe has never succeeded. */
    struct nemesis *nemesis;   /* It owns the periods, the records and the exits. */
    struct periods periods;
    const struct nemesis_record *records; /* one for each step */
    size_t record_count;
    const struct nemesis_exit *exits;
    size_t exit_count;
    struct check_role_span *role_spans;
    size_t role_span_count;
    struct report_role_change *roles;
    size_t role_count;
    struct check_invariants invariants; /* They are checked only if the experiment expects them. */
};

/* Returns 0 if the experiment can be simulated, and otherwise an error that says what to do. */
[[nodiscard]]
int sim_check(const struct sim_setup *setup, struct error *error);
/* Adds power losses to the default faults of a random nemesis if the system has simulated files.
 * They cost nothing here, whereas real nodes would need FUSE. */
void sim_add_default_faults(struct experiment *experiment);
/* Returns 0, -ECANCELED, or another negative errno if a step failed or the cluster did not become
 * ready. After an error, *result holds the observations so far. */
[[nodiscard]]
int sim_run(const struct sim_setup *setup, struct sim_result *result, struct error *error);
/* Lets *observed borrow what the result has. `code` is what sim_run has returned. */
void sim_result_observe(const struct sim_result *result, int code, struct observations *observed);
void sim_result_free(struct sim_result *result);

#endif
