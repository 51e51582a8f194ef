/* Runs an experiment from its file to its verdict, on real nodes or in the simulator. */
#ifndef SEVER_CHAOS_RUN_RUN_H
#define SEVER_CHAOS_RUN_RUN_H

#include "chaos/experiment/experiment.h"
#include "chaos/report/report.h"

struct run_options { /* The strings are borrowed. */
    const char *file;
    const char *out; /* NULL selects the default */
    bool has_seed;
    uint64_t seed;
    bool simulated;  /* true for run_simulation */
    uint64_t search; /* the number of seeds to try; 0 runs one seed without a search */
    bool has_network;
    enum experiment_network network;
    bool json, quiet;
    char **extra; /* the arguments that are appended to each node's command */
    size_t extra_count;
};

/* Both print the event log and the verdict, or the reason why the experiment cannot run. */
enum report_outcome run_experiment(const struct run_options *options);
enum report_outcome run_simulation(const struct run_options *options);

#endif
