/* Describes the check of a counter, whose reads must settle at the sum of its additions. */
#include "chaos/try/checks/totals.h"

/* ---- the options ----------------------------------------------------------------------------- */

static const struct check_option options[] = {
    {"--add", "COMMAND",
     "A shell command that adds {value}, or else 1, to the counter that --read prints.",
     CHECK_CHANGE, "add", "add {value}"},
    {0}};

[[nodiscard]]
static int validate(const struct check_options *given, struct error *error)
{
    return check_refuse_if(check_options_get(given, options) && !given->read,
                           "--add needs --read, with a command that prints the total", error);
}

static bool has_counter(const struct check_facts *facts)
{
    return check_is_calibrated_for(facts, &try_check_counter);
}

/* ---- the findings ---------------------------------------------------------------------------- */

static const struct load_words words = {.changes = "additions",
                                        .checked = "requests",
                                        .harm = "the counter settled at a wrong total",
                                        .no_harm = "the total stayed right",
                                        .broken_claim = "a read returned an impossible total"};

const struct try_check try_check_counter = {
    .options = options,
    .validate = validate,
    .fits = has_counter,
    .load = {.workload = "counter",
             .has_clients = true,
             .allows_consensus = true,
             .checks_each_fault = true,
             .read_example = "get",
             .words = &words},
    .expectations = {[FINDING_LOSS] = "counter settles",
                     [FINDING_STALE_READ] = "counter adds up",
                     [FINDING_MAJORITY_OUTAGE] = "majority serves"},
    .allows_settle = true,
    .is_thorough = true,
    .column = "total",
    .append_cell = totals_append_cell,
};
