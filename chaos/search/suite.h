/* `sever test` runs all experiments in some files and directories, and gives them one verdict. */
#ifndef SEVER_CHAOS_SEARCH_SUITE_H
#define SEVER_CHAOS_SEARCH_SUITE_H

#include "chaos/report/suite.h"
#include "chaos/run/run.h"

struct experiment;

enum { SUITE_SEEDS_MAX = 1000, SUITE_SEARCH_SEEDS = 30 };

struct suite_options {      /* The strings are borrowed. */
    struct run_options run; /* Every run starts from these. `out` is the suite's directory. */
    char **paths;
    size_t path_count;
    uint64_t seeds; /* It is 0 unless the user has chosen a number. */
    bool forbids_skips;
    bool only_validates;    /* The plan executes nothing, and a missing program is an error. */
    bool allows_kubernetes; /* Otherwise an experiment on Kubernetes is skipped. */
};

/* Runs the suite, writes its files, and prints its results. */
enum verdict_outcome suite_run(const struct suite_options *options);

/* Finds the tests, and decides which of them will be run. A file that can't be read becomes a test
 * with that result. Returns -EINVAL if --set names a variable that no file has. */
[[nodiscard]]
int suite_plan(const struct suite_options *options, struct suite *suite, struct error *error);

/* Returns -ENOENT with the reason if this machine does not meet the experiment's `requires`.
 * Returns another code if a program is missing, or if either could not be determined. */
[[nodiscard]]
int suite_check_requirements(const struct experiment *experiment, const char *file,
                             struct error *error);

#endif
