/* Describes the check of a generator of ids. */
#include "chaos/try/checks/check.h"

/* ---- the options ----------------------------------------------------------------------------- */

static const struct check_option options[] = {{"--generate", "COMMAND",
                                               "A shell command that prints a new id.",
                                               CHECK_CHANGE, "generate", "next"},
                                              {0}};

[[nodiscard]]
static int validate(const struct check_options *given, struct error *error)
{
    return check_refuse_if(check_options_get(given, options) && given->read,
                           "--generate is judged by its own responses: remove --read", error);
}

static bool generates_ids(const struct check_facts *facts)
{
    return check_is_calibrated_for(facts, &try_check_ids);
}

/* ---- the findings ---------------------------------------------------------------------------- */

static void append_cell(const struct row_view *row, struct text *out)
{
    check_append_outcome(row, "0 of", "some", out);
}

static const struct load_words words = {.changes = "requests",
                                        .checked = "ids",
                                        .harm = "an id appeared twice",
                                        .no_harm = "no id appeared twice"};

const struct try_check try_check_ids = {
    .options = options,
    .validate = validate,
    .fits = generates_ids,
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
