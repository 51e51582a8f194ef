/* Describes the check of a store with compare-and-set. */
#include <string.h>

#include "chaos/draft/checks/check.h"

static bool has_registers(const struct cluster_facts *facts)
{
    return check_is_calibrated_for(facts, &try_check_register);
}

/* One key is for the contest, and the others are for chains (chaos/workload/register.c). A write
 * hides an update that was lost before it, so there are few. */
static void shape_workload(const struct operation_options *options, json_t *workload)
{
    json_object_set_new(workload, "keys", json_integer(strstr(options->cas, "{key}") ? 7 : 1));
    json_object_set_new(workload, "mix",
                        json_pack("{s:i, s:i, s:i}", "read", 20, "write", 15, "cas", 65));
}

static bool is_requested(const struct operation_options *options)
{
    return options->cas != NULL;
}

static void append_cell(const struct row_tally *tally, struct text *out)
{
    if (tally->findings[FINDING_ORDER].is_found)
        text_append(out, "some: no valid order");
    else
        check_append_outcome(tally, "none in", "some", out);
}

static const struct load_words words = {.changes = "writes",
                                        .checked = "requests",
                                        .harm = "acknowledged updates were lost",
                                        .no_harm = "no update was lost",
                                        .broken_claim =
                                            "a read or a comparison did not see the latest value"};

const struct try_check try_check_register = {
    .fits = has_registers,
    .is_requested = is_requested,
    .load = {.workload = "register",
             .has_clients = true,
             .allows_consensus = true,
             .checks_each_fault = true,
             .words = &words},
    .shape_workload = shape_workload,
    .expectations = {[FINDING_LOSS] = "no acknowledged write lost",
                     [FINDING_ORDER] = "writes are linearizable",
                     [FINDING_STALE_READ] = "linearizable",
                     [FINDING_MAJORITY_OUTAGE] = "majority serves"},
    .is_thorough = true,
    .column = "updates lost",
    .append_cell = append_cell,
};
