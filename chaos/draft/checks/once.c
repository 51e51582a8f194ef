/* Describes --exactly-once, which checks that no write takes effect twice. */
#include <string.h>

#include "chaos/draft/checks/check.h"
#include "proxy/base/json_text.h"

static bool fits(const struct cluster_facts *facts)
{
    const json_t *flag = facts_find_key(facts, "workload", "exactly_once");
    return try_check_unique_keys.fits(facts) &&
           (json_is_true(flag) || strcmp(json_text(flag), "true") == 0);
}

static bool is_requested(const struct operation_options *options)
{
    return options->claims_once;
}

static void shape_workload(const struct operation_options *, json_t *workload)
{
    json_object_set_new(workload, "exactly_once", json_true());
}

static void append_cell(const struct row_tally *tally, struct text *out)
{
    check_append_share(tally, FINDING_DUPLICATE, out);
}

const struct try_check try_check_once = {
    .fits = fits,
    .is_requested = is_requested,
    .shape_workload = shape_workload,
    .expectations = {[FINDING_DUPLICATE] = "values appear once"},
    .is_thorough = true,
    .column = "duplicates",
    .append_cell = append_cell,
};
