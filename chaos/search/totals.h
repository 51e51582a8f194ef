/* Adds up the results of a search: how many seeds had each outcome, what caused the outcomes other
 * than a pass, and what the runs covered. It also chooses the seed whose verdict is that of the
 * whole search. */
#ifndef SEVER_CHAOS_SEARCH_TOTALS_H
#define SEVER_CHAOS_SEARCH_TOTALS_H

#include "chaos/report/report.h"

enum {
    TOTALS_OUTCOMES = VERDICT_UNKNOWN + 1,
    TOTALS_CAUSES_MAX = 20, /* Beyond this limit, new reasons for "cannot run" are grouped. */
    TOTALS_EXAMPLES = 3,    /* the number of seeds that are named for each cause */
};

struct totals { /* It starts zeroed. */
    /* With random faults, a seed that has not exercised an expectation is normal. It then does not
     * decide the outcome, provided that another seed has passed. */
    bool random_faults;
    uint64_t seeds, counts[TOTALS_OUTCOMES];
    uint64_t excusable; /* These seeds did not pass only because of the drawn faults. */
    uint64_t operations, leader_changes, faults_without_effect;
    json_t *faults; /* the number of faults of each kind */
    json_t *causes, *warnings;
    json_t *first[TOTALS_OUTCOMES];    /* the verdict of the first seed with each outcome */
    json_t *decisive[TOTALS_OUTCOMES]; /* the same among the seeds that are not excusable */
};
void totals_free(struct totals *totals);

/* Adds the verdict of a seed, and may keep a reference to it. Seeds must come in ascending order.
 * Returns true if the seed has become an example of a cause. */
bool totals_add(struct totals *totals, uint64_t seed, enum verdict_outcome outcome,
                json_t *verdict);
/* Returns the borrowed verdict that stands for the search, and sets its outcome. It is that of the
 * lowest seed that failed, or else could not run, or else is unknown, or else passed. Returns NULL
 * if there are no seeds. */
json_t *totals_choose(const struct totals *totals, enum verdict_outcome *outcome);

/* Appends the numbers of seeds, such as "37 pass, 2 fail". */
void totals_append_counts(const struct totals *totals, struct text *out);
/* Appends lines that state the coverage, each cause and each warning. */
void totals_append_summary(const struct totals *totals, struct text *out);
/* Returns the same as a new JSON object. */
json_t *totals_json(const struct totals *totals);

#endif
