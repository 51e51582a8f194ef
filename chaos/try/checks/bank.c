/* Describes the check of a bank, whose balances must settle at their opening total. */
#include <string.h>

#include "chaos/try/checks/totals.h"

/* ---- the options ----------------------------------------------------------------------------- */

static const struct check_option options[] = {
    {"--transfer", "COMMAND",
     "A shell command that moves the amount {value} from the account {from} to the account {to}. "
     "--read prints the balances.",
     CHECK_CHANGE, "transfer", "move {from} {to} {value}"},
    {0}};

[[nodiscard]]
static int validate(const struct check_options *given, struct error *error)
{
    return check_refuse_if(check_options_get(given, options) && !given->read,
                           "--transfer needs --read, with a command that prints the balances",
                           error);
}

static const char *recognize_write(const char *write)
{
    if (!strstr(write, "{from}") || !strstr(write, "{to}") || !strstr(write, "{value"))
        return nullptr;
    return "{from} and {to} are accounts: give the command to --transfer of sever try";
}

static bool has_bank(const struct check_facts *facts)
{
    return check_is_calibrated_for(facts, &try_check_bank);
}

/* ---- the findings ---------------------------------------------------------------------------- */

static const struct load_words words = {.changes = "transfers",
                                        .checked = "requests",
                                        .harm = "the balances settled at another total",
                                        .no_harm = "the total stayed right",
                                        .broken_claim = "a read returned an impossible total"};

const struct try_check try_check_bank = {
    .options = options,
    .validate = validate,
    .recognize_write = recognize_write,
    .fits = has_bank,
    .load = {.workload = "bank",
             .has_clients = true,
             .allows_consensus = true,
             .checks_each_fault = true,
             .words = &words},
    .expectations = {[FINDING_LOSS] = "balances settle",
                     [FINDING_STALE_READ] = "balances add up",
                     [FINDING_MAJORITY_OUTAGE] = "majority serves"},
    .allows_settle = true,
    .is_thorough = true,
    .column = "total",
    .append_cell = totals_append_cell,
};
