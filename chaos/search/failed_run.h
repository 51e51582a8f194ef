/* Reads from the directory of a failed run what is needed to run it again. */
#ifndef SEVER_CHAOS_SEARCH_FAILED_RUN_H
#define SEVER_CHAOS_SEARCH_FAILED_RUN_H

#include <limits.h>

#include "chaos/experiment/experiment.h"
#include "chaos/nemesis/suspects.h"
#include "chaos/run/run.h"

struct failed_run {
    int directory_fd;
    char file[PATH_MAX];          /* the path of replay.yaml, or of a virtual run's timeline */
    struct text replay;           /* its text */
    struct experiment experiment; /* The expectation that was asked for is its first one. */
    struct run_options options;   /* Only `file`, `mode` and `virtual` are set. */
    struct text exact_text;       /* In virtual time, this is replay.yaml. */
    struct experiment exact;
    struct check_role *roles; /* Their times count from the start of the workload. */
    size_t role_count;
    bool has_violation;  /* Without one, a new run must show it. See upgrade_journal. */
    bool has_own_faults; /* The command has set faults itself, which shrinking cannot remove. */
    struct result_violation violation;
    struct suspect_clues clues;
};

/* `expectation` must have failed in the run. NULL selects the lead of the earliest cause. The
 * caller frees *run, also after an error. */
[[nodiscard]]
int failed_run_read(const char *directory, const char *expectation, struct failed_run *run,
                    struct error *error);
void failed_run_free(struct failed_run *run);

/* Takes the violation and its time from an expectation of a result, which may be NULL. */
void failed_run_set_violation(struct failed_run *run, const struct result_expectation *entry);
/* Returns whether such an entry shows a violation of the same kind as the run's. */
bool failed_run_has_same_cause(const struct failed_run *run,
                               const struct result_expectation *entry);
/* Returns whether the entry's run is as good a test, so that a correct system could pass it. */
bool failed_run_is_as_thorough(const struct failed_run *run,
                               const struct result_expectation *entry);

#endif
