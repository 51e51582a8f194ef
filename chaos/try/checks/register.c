/* Describes the check of a store with compare-and-set. */
#include <string.h>

#include "chaos/try/checks/check.h"

/* ---- the options ----------------------------------------------------------------------------- */

static const struct check_option options[] = {
    {"--cas", "COMMAND",
     "With --write and --read, a shell command that sets {key} to {to} only if its value is "
     "{from}.",
     CHECK_OPERATION, "cas", "swap {key} {from} {to}"},
    {0}};

[[nodiscard]]
static int validate(const struct check_options *given, struct error *error)
{
    return check_refuse_if(check_options_get(given, options) && !(given->write && given->read),
                           "--cas needs --write and --read", error);
}

static const char *recognize_write(const char *write)
{
    if (!strstr(write, "{from}") || !strstr(write, "{to}") || strstr(write, "{value"))
        return nullptr;
    return "{from} and {to} belong to a compare-and-set: give the command to --cas of sever try, "
           "beside a plain --write";
}

static bool has_registers(const struct check_facts *facts)
{
    return check_is_calibrated_for(facts, &try_check_register);
}

/* One key is for the contest, and the others are for chains (chaos/workload/register.c). A write
 * hides an update that was lost before it, so there are few. */
static void shape_workload(const struct check_options *given, json_t *workload)
{
    bool has_keys = strstr(check_options_get(given, options), "{key}");
    json_object_set_new(workload, "keys", json_integer(has_keys ? 7 : 1));
    json_object_set_new(workload, "mix",
                        json_pack("{s:i, s:i, s:i}", "read", 20, "write", 15, "cas", 65));
}

/* ---- the findings ---------------------------------------------------------------------------- */

static void append_cell(const struct row_view *row, struct text *out)
{
    if (row->is_found[FINDING_ORDER])
        text_append(out, "some: no valid order");
    else
        check_append_outcome(row, "none in", "some", out);
}

static const struct load_words words = {.changes = "writes",
                                        .checked = "requests",
                                        .harm = "acknowledged updates were lost",
                                        .no_harm = "no update was lost",
                                        .broken_claim =
                                            "a read or a comparison did not see the latest value"};

const struct try_check try_check_register = {
    .options = options,
    .validate = validate,
    .recognize_write = recognize_write,
    .shape_workload = shape_workload,
    .fits = has_registers,
    .load = {.workload = "register",
             .has_clients = true,
             .allows_consensus = true,
             .checks_each_fault = true,
             .words = &words},
    .expectations = {[FINDING_LOSS] = "no acknowledged write lost",
                     [FINDING_ORDER] = "writes are linearizable",
                     [FINDING_STALE_READ] = "linearizable",
                     [FINDING_MAJORITY_OUTAGE] = "majority serves"},
    .is_thorough = true,
    .column = "updates lost",
    .append_cell = append_cell,
};
