/* Writes a candidate of shrinking as an experiment. */
#ifndef SEVER_CHAOS_SEARCH_CANDIDATE_H
#define SEVER_CHAOS_SEARCH_CANDIDATE_H

#include "chaos/search/failed_run.h"

struct candidate {
    const struct experiment *experiment;
    /* For a branch (chaos/nemesis/branch.h), this has all the steps of the run. Else it is NULL. */
    const struct experiment *whole;
    /* Only the saved result has these. They do not affect its history. */
    struct experiment_failure failure;
    json_t *record;
};

[[nodiscard]]
int candidate_write(const struct failed_run *run, const struct candidate *candidate,
                    struct text *out, struct error *error);

#endif
