/* Describes --remove, which checks that a deleted key stays deleted. */
#include "chaos/draft/checks/check.h"

static bool fits(const struct cluster_facts *facts)
{
    return check_is_calibrated_for(facts, &try_check_unique_keys) &&
           json_object_get(facts_find_key(facts, "cluster", "client"), "remove");
}

static void append_cell(const struct row_tally *tally, struct text *out)
{
    check_append_share(tally, FINDING_UNDONE_DELETE, out);
}

const struct try_check try_check_deletes = {
    .fits = fits,
    .expectations = {[FINDING_UNDONE_DELETE] = "deletes are permanent"},
    .is_thorough = true,
    .column = "deletes undone",
    .append_cell = append_cell,
};
