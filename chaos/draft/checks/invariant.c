/* Describes --invariant, the user's own command that must succeed once the data has settled. */
#include "chaos/draft/checks/check.h"

static void append_cell(const struct row_tally *tally, struct text *out)
{
    const struct finding_tally *invariant = &tally->findings[FINDING_INVARIANT];
    if (invariant->is_found)
        text_append(out, "broken");
    else
        text_append(out, "%s", invariant->is_counted || tally->has_passed ? "holds" : "unknown");
}

const struct try_check try_check_invariant = {
    .fits = facts_have_invariant,
    .expectations = {[FINDING_INVARIANT] = "invariant is restored"},
    .allows_settle = true,
    .is_thorough = true,
    .column = "invariant",
    .append_cell = append_cell,
};
