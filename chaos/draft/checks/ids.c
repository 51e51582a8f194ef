/* Describes the check of a generator of ids. */
#include "chaos/draft/checks/check.h"

static bool generates_ids(const struct cluster_facts *facts)
{
    return check_is_calibrated_for(facts, &try_check_ids);
}

static bool is_requested(const struct operation_options *options)
{
    return options->generate != NULL;
}

static void append_cell(const struct row_tally *tally, struct text *out)
{
    check_append_outcome(tally, "0 of", "some", out);
}

static const struct load_words words = {.changes = "requests",
                                        .checked = "ids",
                                        .harm = "an id appeared twice",
                                        .no_harm = "no id appeared twice"};

const struct try_check try_check_ids = {
    .fits = generates_ids,
    .is_requested = is_requested,
    .load = {.workload = "unique-ids",
             .has_clients = true,
             .allows_consensus = true,
             .checks_each_fault = true,
             .words = &words},
    .expectations = {[FINDING_LOSS] = "ids are unique",
                     [FINDING_MAJORITY_OUTAGE] = "majority serves"},
    .is_thorough = true,
    .column = "ids repeated",
    .append_cell = append_cell,
};
