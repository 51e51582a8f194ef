/* Runs an experiment from its file to its verdict, on real nodes or in the simulator. */
#ifndef SEVER_CHAOS_RUN_RUN_H
#define SEVER_CHAOS_RUN_RUN_H

#include "chaos/check/shortfall.h"
#include "chaos/experiment/overrides.h"
#include "chaos/experiment/paths.h"
#include "chaos/nemesis/branch.h"
#include "chaos/report/report.h"

struct run_context;
struct run_wrap;
struct experiment;
struct real_cluster;

/* A run in a pod or in a guest gets this from the sever that has started it (request.h). */
struct run_origin {
    /* Reports name these directories of the user's machine instead of the local ones. */
    const char *directory, *paths[PATHS_COUNT];
    /* The experiment's relative paths start here. The second may be NULL. */
    const char *file_directory, *program_directory;
    FILE *events; /* It receives the coloured event log, for event_log_relay. */
    /* If these are set, they are called once the file is read, and once the cluster is down. */
    void (*prepare_run)(struct run_context *context);
    void (*prepare_report)(struct run_context *context);
    /* If this is set, it is called at least once before the nodes are stopped. */
    void (*before_shutdown)(const struct real_cluster *cluster);
    struct nemesis_branch branch;
    const char *namespace, *ruleset; /* These name a pod's Ruleset resource. */
};

struct run_options { /* The strings are borrowed. */
    const char *file;
    const char *text; /* This takes the place of the file's contents, unless it is NULL. */
    const char *out;  /* NULL selects the default */
    /* This is the absolute path of the whole command's directory, once that exists. */
    const char *results;
    bool has_seed;
    uint64_t seed;
    enum cluster_mode mode;
    /* A search ends after this number of seeds or this time. If both are 0, one seed is run. */
    uint64_t search, time_ns;
    uint64_t timeout_ns; /* for each seed of a search; 0 selects the default */
    unsigned jobs;       /* the number of seeds at a time; 0 selects the default */
    bool keep_going;     /* A failure does not end the search. */
    bool shrinks;        /* A simulated search shrinks the run that it finds. */
    bool is_child;       /* Another run, a search or a suite has started this one. */
    bool ends_at_lag;    /* With `each_fault`, a node that stays behind ends the timeline too. */
    bool protects_files; /* A lab gets a private view too, as a cluster on localhost does. */
    bool hold;           /* The cluster of a failed run stays up until the user ends it. */
    unsigned page_port;  /* the web UI's port, or 0 */
    bool has_variations;
    unsigned variations; /* This many may follow a replay of a failure. */
    struct experiment_overrides overrides;
    bool has_network;
    enum experiment_network network;
    bool json, quiet, verbose;
    bool keeps_progress; /* On a terminal, the counts of operations are not overwritten. */
    char **extra; /* These are appended to each node's command. NULL selects those of the file. */
    size_t extra_count;
    const struct run_origin *origin; /* This is NULL outside a pod or guest. */
    struct run_wrap *wrap;           /* This is NULL unless the cluster is wrapped (wrap.h). */
    struct run_lessons *lessons;     /* Only `sever try` sets these (lessons.h and watch.h). */
    struct run_watch *watch;
    struct virtual_options virtual;
    struct check_silent_links silent; /* Only a control run has any. */
};

static inline bool run_is_search(const struct run_options *options)
{
    return options->search || options->time_ns;
}

/* Returns whether the output takes the short form for terminals (chaos/report/brief.h). */
bool run_is_brief(const struct run_options *options);

/* Returns the time after which a run counts as hung: that of --timeout, or a generous default. */
uint64_t run_timeout_ns(const struct experiment *experiment, const struct run_options *options);

/* Does the run of a started context (context.h) in its mode, and sets the context's result. */
void run_perform(struct run_context *context);
void run_simulate(struct run_context *context); /* This is the part for the simulator. */
/* Refuses an experiment that cannot be simulated, and adds the simulator's default faults. */
[[nodiscard]]
int run_prepare_simulation(struct run_context *context, struct error *error);
/* Simulates one seed of a search in a child process, without printing or writing anything. */
struct run_result run_simulate_seed(struct run_context *context, uint64_t seed);

/* Does exactly one run in a child process, and writes its reports. It prints and frees nothing. */
struct run_result run_once(const struct run_options *options);

/* Does a whole run in a guest or pod. It leaves the result in journal.json, from which the sever
 * that has started it renders the reports. */
enum verdict_outcome run_for_origin(const struct run_options *options);

#endif
