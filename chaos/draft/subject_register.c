/* Describes the subject of a store with compare-and-set. */
#include <string.h>

#include "chaos/draft/subject.h"

static bool has_registers(const struct cluster_facts *facts)
{
    return subject_is_calibrated_for(facts, &subject_register);
}

/* One key is for the contest, and the others are for chains (chaos/workload/register.c). A write
 * hides an update that was lost before it, so there are few. */
static void shape_workload(const struct operation_options *options, json_t *workload)
{
    json_object_set_new(workload, "keys", json_integer(strstr(options->cas, "{key}") ? 7 : 1));
    json_object_set_new(workload, "mix",
                        json_pack("{s:i, s:i, s:i}", "read", 20, "write", 15, "cas", 65));
}

static void append_cell(const struct subject_tally *tally, struct text *out)
{
    if (tally->has_finding[FINDING_ORDER])
        text_append(out, "some: no valid order");
    else
        subject_append_outcome(tally, "none in", "some", out);
}

static const struct subject_words words = {
    .changes = "writes",
    .checked = "requests",
    .harm = "acknowledged updates were lost",
    .no_harm = "no update was lost",
    .broken_claim = "a read or a comparison did not see the latest value"};

const struct subject subject_register = {
    .fits = has_registers,
    .workload = "register",
    .has_clients = true,
    .shape_workload = shape_workload,
    .expectation = "no acknowledged write lost",
    .further = {[FINDING_ORDER] = "writes are linearizable",
                [FINDING_STALE_READ] = "linearizable",
                [FINDING_MAJORITY_OUTAGE] = "majority serves"},
    .allows_consensus = true,
    .checks_each_fault = true,
    .column = "updates lost",
    .append_cell = append_cell,
    .words = &words,
};
