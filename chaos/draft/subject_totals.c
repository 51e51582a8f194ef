/* Describes the subjects whose reads must settle at a known total: a counter and a bank. */
#include "chaos/draft/subject.h"

static bool has_counter(const struct cluster_facts *facts)
{
    return subject_is_calibrated_for(facts, &subject_counter);
}

static bool has_bank(const struct cluster_facts *facts)
{
    return subject_is_calibrated_for(facts, &subject_bank);
}

static void append_cell(const struct subject_tally *tally, struct text *out)
{
    if (tally->is_counted && !tally->has_failed)
        text_append(out, "right");
    else
        subject_append_outcome(tally, "", "wrong", out);
}

static const struct subject_words counter_words = {.changes = "additions",
                                                   .checked = "requests",
                                                   .harm = "the counter settled at a wrong total",
                                                   .no_harm = "the total stayed right",
                                                   .broken_claim =
                                                       "a read returned an impossible total"};

const struct subject subject_counter = {
    .fits = has_counter,
    .workload = "counter",
    .has_clients = true,
    .expectation = "counter settles",
    .further = {[FINDING_STALE_READ] = "counter adds up",
                [FINDING_MAJORITY_OUTAGE] = "majority serves"},
    .allows_consensus = true,
    .allows_settle = true,
    .checks_each_fault = true,
    .column = "total",
    .append_cell = append_cell,
    .words = &counter_words,
};

static const struct subject_words bank_words = {.changes = "transfers",
                                                .checked = "requests",
                                                .harm = "the balances settled at another total",
                                                .no_harm = "the total stayed right",
                                                .broken_claim =
                                                    "a read returned an impossible total"};

const struct subject subject_bank = {
    .fits = has_bank,
    .workload = "bank",
    .has_clients = true,
    .expectation = "balances settle",
    .further = {[FINDING_STALE_READ] = "balances add up",
                [FINDING_MAJORITY_OUTAGE] = "majority serves"},
    .allows_consensus = true,
    .allows_settle = true,
    .checks_each_fault = true,
    .column = "total",
    .append_cell = append_cell,
    .words = &bank_words,
};
