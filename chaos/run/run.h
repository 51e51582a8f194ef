/* Runs an experiment from its file to its verdict, on real nodes or in the simulator. */
#ifndef SEVER_CHAOS_RUN_RUN_H
#define SEVER_CHAOS_RUN_RUN_H

#include "chaos/experiment/overrides.h"
#include "chaos/experiment/paths.h"
#include "chaos/report/report.h"

struct run_context;
struct experiment;

/* Simulates a seed in a child process, and returns the result of details_describe_run. */
typedef json_t *run_simulate_fn(void *argument, uint64_t seed);

enum { RUN_REPLAY_SEED = -1 };

/* A run in a pod or in a guest gets this from the sever that has started it (request.h). */
struct run_origin {
    /* Reports name these directories of the user's machine instead of the local ones. */
    const char *directory, *paths[PATHS_COUNT];
    /* The experiment's relative paths start here. The second may be NULL. */
    const char *file_directory, *program_directory;
    bool colour;
    FILE *events; /* If this is set, it receives the event log. */
    /* If these are set, they are called once the file is read, and once the cluster is down. */
    void (*prepare_run)(struct run_context *context);
    void (*prepare_report)(struct run_context *context);
    const char *namespace, *ruleset; /* These name a pod's Ruleset resource. */
};

struct run_options { /* The strings are borrowed. */
    const char *file;
    const char *text; /* This takes the place of the file's contents, unless it is NULL. */
    const char *out;  /* NULL selects the default */
    bool has_seed;
    uint64_t seed;
    enum cluster_mode mode;
    /* A search ends after this number of seeds or this time. If both are 0, one seed is run. */
    uint64_t search, time_ns;
    uint64_t timeout_ns;    /* for each seed of a search; 0 selects the default */
    unsigned jobs;          /* the number of seeds at a time; 0 selects the default */
    bool keep_going;        /* A failure does not end the search. */
    bool shrinks;           /* A simulated search shrinks the run that it finds. */
    bool is_seed_of_search; /* The JSON verdict has the details that a search needs. */
    bool hold;              /* The cluster of a failed run stays up until the user ends it. */
    /* A search needs this to be search_run, because chaos/search is a layer above this module. */
    int (*search_with)(struct run_context *context, run_simulate_fn *simulate, void *argument);
    struct experiment_overrides overrides;
    bool has_network;
    enum experiment_network network;
    bool json, quiet;
    char **extra; /* These are appended to each node's command. NULL selects those of the file. */
    size_t extra_count;
    const struct run_origin *origin; /* This is NULL outside a pod or guest. */
    struct virtual_options virtual;
};

static inline bool run_is_search(const struct run_options *options)
{
    return options->search || options->time_ns;
}

/* Returns the time after which a run counts as hung: that of --timeout, or a generous default. */
uint64_t run_timeout_ns(const struct experiment *experiment, const struct run_options *options);

/* Both print the event log and the verdict, or the reason why the experiment cannot run. */
enum verdict_outcome run_experiment(const struct run_options *options);
enum verdict_outcome run_simulation(const struct run_options *options);

static inline enum verdict_outcome run_in_mode(const struct run_options *options)
{
    return cluster_mode_of(options->mode)->runs_in_process ? run_simulation(options)
                                                           : run_experiment(options);
}

#endif
