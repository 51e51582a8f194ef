#include "chaos/try/checks/check.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "proxy/base/json_text.h"

const json_t *check_find_key(const struct check_facts *facts, const char *section, const char *key)
{
    return json_object_get(json_object_get(facts->sections, section), key);
}

bool check_is_true(const json_t *flag)
{
    return json_is_true(flag) || strcmp(json_text(flag), "true") == 0;
}

bool check_is_calibrated_for(const struct check_facts *facts, const struct try_check *check)
{
    const json_t *client = check_find_key(facts, "cluster", "client");
    return check_is_true(json_object_get(client, "calibrate")) &&
           strcmp(json_text(check_find_key(facts, "workload", "kind")), check->load.workload) == 0;
}

int check_refuse_if(bool is_wrong, const char *message, struct error *error)
{
    return is_wrong ? error_set(error, -EINVAL, "%s", message) : 0;
}

void check_append_outcome(const struct row_view *row, const char *right, const char *wrong,
                          struct text *out)
{
    const struct finding_tally *own = &row->tally->kinds[FINDING_LOSS];
    if (row->is_found[FINDING_LOSS])
        text_append(out, "%s", wrong);
    else if (own->is_counted)
        text_append(out, "%s %" PRIu64, right, own->checked);
    else
        text_append(out, "%s", row->has_passed ? "see below" : "unknown");
}

void check_append_share(const struct row_view *row, enum finding_class finding, struct text *out)
{
    const struct finding_tally *counts = &row->tally->kinds[finding];
    if (row->is_found[finding] && !counts->lasting)
        text_append(out, "some");
    else if (counts->is_counted)
        text_append(out, "%" PRIu64 " of %" PRIu64, counts->lasting, counts->checked);
    else
        text_append(out, "%s", row->has_passed ? "none read" : "unknown");
}
