/* Describes --invariant, the user's own command that must succeed once the data has settled. */
#include "chaos/try/checks/check.h"

/* ---- the options ----------------------------------------------------------------------------- */

static const struct check_option options[] = {
    {"--invariant", "COMMAND",
     "A shell command that must succeed after each fault, once the load has stopped and the "
     "cluster has settled.",
     CHECK_AUDIT, .key = "invariant"},
    {0}};

static bool fits(const struct check_facts *facts)
{
    return check_find_key(facts, "audit", options->key) != nullptr;
}

/* ---- the findings ---------------------------------------------------------------------------- */

static void take_state(const struct tally_source *source, struct finding_tally *tally)
{
    tally->state = source->invariant;
}

const struct finding_type finding_type_invariant = {
    .expectation = "invariant is restored",
    .is_certain = true,
    .may_be_repaired = true,
    .names_no_request = true,
    .count = take_state,
    .members.state = "invariant",
};

static void append_cell(const struct row_view *row, struct text *out)
{
    bool holds = row->tally->kinds[FINDING_INVARIANT].state == SETTLING_RIGHT || row->has_passed;
    if (row->is_found[FINDING_INVARIANT])
        text_append(out, "broken");
    else
        text_append(out, "%s", holds ? "holds" : "unknown");
}

const struct try_check try_check_invariant = {
    .options = options,
    .fits = fits,
    .expectations = {[FINDING_INVARIANT] = "invariant is restored"},
    .allows_settle = true,
    .sees_workers = true,
    .is_thorough = true,
    .column = "invariant",
    .append_cell = append_cell,
};
