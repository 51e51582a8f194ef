#include "chaos/draft/checks/check.h"

#include <inttypes.h>
#include <string.h>

#include "proxy/base/json_text.h"

bool check_is_calibrated_for(const struct cluster_facts *facts, const struct try_check *check)
{
    const json_t *client = facts_find_key(facts, "cluster", "client");
    const json_t *calibrates = json_object_get(client, "calibrate");
    return (json_is_true(calibrates) || strcmp(json_text(calibrates), "true") == 0) &&
           strcmp(json_text(facts_find_key(facts, "workload", "kind")), check->load.workload) == 0;
}

void check_append_outcome(const struct row_tally *tally, const char *right, const char *wrong,
                          struct text *out)
{
    if (tally->findings[FINDING_LOSS].is_found)
        text_append(out, "%s", wrong);
    else if (tally->findings[FINDING_LOSS].is_counted)
        text_append(out, "%s %" PRIu64, right, tally->findings[FINDING_LOSS].checked);
    else
        text_append(out, "%s", tally->has_passed ? "see below" : "unknown");
}

void check_append_share(const struct row_tally *tally, enum finding_class finding, struct text *out)
{
    const struct finding_tally *counts = &tally->findings[finding];
    if (counts->is_found && !counts->wrong)
        text_append(out, "some");
    else if (counts->is_counted)
        text_append(out, "%" PRIu64 " of %" PRIu64, counts->wrong, counts->checked);
    else
        text_append(out, "%s", tally->has_passed ? "none read" : "unknown");
}
