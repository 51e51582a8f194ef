/* Describes the checks whose reads must settle at a known total: a counter and a bank. */
#include "chaos/draft/checks/check.h"

static bool has_counter(const struct cluster_facts *facts)
{
    return check_is_calibrated_for(facts, &try_check_counter);
}

static bool has_bank(const struct cluster_facts *facts)
{
    return check_is_calibrated_for(facts, &try_check_bank);
}

static bool wants_counter(const struct operation_options *options)
{
    return options->add != NULL;
}

static bool wants_bank(const struct operation_options *options)
{
    return options->transfer != NULL;
}

static void append_cell(const struct row_tally *tally, struct text *out)
{
    if (tally->findings[FINDING_LOSS].is_counted && !tally->findings[FINDING_LOSS].is_found)
        text_append(out, "right");
    else
        check_append_outcome(tally, "", "wrong", out);
}

static const struct load_words counter_words = {.changes = "additions",
                                                .checked = "requests",
                                                .harm = "the counter settled at a wrong total",
                                                .no_harm = "the total stayed right",
                                                .broken_claim =
                                                    "a read returned an impossible total"};

const struct try_check try_check_counter = {
    .fits = has_counter,
    .is_requested = wants_counter,
    .load = {.workload = "counter",
             .has_clients = true,
             .allows_consensus = true,
             .checks_each_fault = true,
             .words = &counter_words},
    .expectations = {[FINDING_LOSS] = "counter settles",
                     [FINDING_STALE_READ] = "counter adds up",
                     [FINDING_MAJORITY_OUTAGE] = "majority serves"},
    .allows_settle = true,
    .is_thorough = true,
    .column = "total",
    .append_cell = append_cell,
};

static const struct load_words bank_words = {.changes = "transfers",
                                             .checked = "requests",
                                             .harm = "the balances settled at another total",
                                             .no_harm = "the total stayed right",
                                             .broken_claim = "a read returned an impossible total"};

const struct try_check try_check_bank = {
    .fits = has_bank,
    .is_requested = wants_bank,
    .load = {.workload = "bank",
             .has_clients = true,
             .allows_consensus = true,
             .checks_each_fault = true,
             .words = &bank_words},
    .expectations = {[FINDING_LOSS] = "balances settle",
                     [FINDING_STALE_READ] = "balances add up",
                     [FINDING_MAJORITY_OUTAGE] = "majority serves"},
    .allows_settle = true,
    .is_thorough = true,
    .column = "total",
    .append_cell = append_cell,
};
