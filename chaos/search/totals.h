/* Adds up the results of a search: how many seeds had each outcome, what caused the outcomes other
 * than a pass, and what the runs covered. It also keeps the seed whose verdict is that of the
 * whole search. */
#ifndef SEVER_CHAOS_SEARCH_TOTALS_H
#define SEVER_CHAOS_SEARCH_TOTALS_H

#include "chaos/report/report.h"
#include "chaos/report/values.h"

enum {
    TOTALS_CAUSES_MAX = 20,    /* Beyond this limit, new reasons for "cannot run" are grouped. */
    TOTALS_DISTINCT_MAX = 100, /* Beyond this limit, so are new causes of failures. */
    TOTALS_EXAMPLES = 3,       /* the number of seeds that are named for each cause */
};

struct totals { /* It starts zeroed. */
    struct verdict_seeds seeds;
    uint64_t counts[VERDICT_OUTCOMES];
    uint64_t operations, leader_changes, faults_without_effect;
    json_t *faults; /* the number of faults of each kind */
    json_t *causes;
    json_t *warnings;
    json_t *untested; /* This maps each expectation to a reason, or to null once it was tested. */
    struct values values;
    json_t *candidates; /* This maps the place of each seed that may be reported to its result. */
    bool shows_last;    /* The summary or the verdict may quote the seed that was added last. */
};
void totals_free(struct totals *totals);

/* Adds the result of a seed. Seeds must come in ascending order. Returns true if the seed has
 * become an example of a cause. Otherwise the result forgets its directory. */
bool totals_add(struct totals *totals, struct run_result *result);
/* Returns a copy of the result that stands for the search. It is zeroed if there are no seeds. */
struct run_result totals_choose(const struct totals *totals);

/* Appends the numbers of seeds, such as "37 pass, 2 fail". */
void totals_append_counts(const struct totals *totals, struct text *out);
/* Appends lines that state the coverage, each cause and each warning. */
void totals_append_summary(const struct totals *totals, struct text *out);
/* Returns the same as a new JSON object. */
json_t *totals_json(const struct totals *totals);

#endif
