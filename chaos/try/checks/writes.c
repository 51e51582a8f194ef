/* Describes the checks of whether acknowledged writes survive. */
#include <inttypes.h>
#include <string.h>

#include "chaos/try/checks/check.h"
#include "proxy/base/json_text.h"

static bool can_lose_writes(const struct check_facts *facts)
{
    return check_find_key(facts, "workload", "kind") && facts->checks_writes;
}

static bool has_unique_keys(const struct check_facts *facts)
{
    const char *kind = json_text(check_find_key(facts, "workload", "kind"));
    return can_lose_writes(facts) && strcmp(kind, try_check_unique_keys.load.workload) == 0;
}

static void append_losses(const struct row_view *row, struct text *out)
{
    const struct finding_tally *losses = &row->tally->kinds[FINDING_LOSS];
    if (row->tally->has_split_brain)
        text_append(out, "split brain");
    else if (losses->is_counted)
        text_append(out, "%" PRIu64 " of %" PRIu64, losses->lasting, losses->checked);
    else if (row->is_found[FINDING_LOSS])
        text_append(out, "some");
    else
        text_append(out, "%s", row->has_passed ? "see below" : "unknown");
}

#define CONSENSUS_CLAIMS                                                                           \
    [FINDING_STALE_READ] = "no stale reads", [FINDING_LEADER_GAP] = "leader has all writes",       \
    [FINDING_DIVERGENCE] = "replicas agree", [FINDING_MAJORITY_OUTAGE] = "majority serves"

const struct try_check try_check_unique_keys = {
    .fits = has_unique_keys,
    .load = {.workload = "unique-keys",
             .has_clients = true,
             .allows_consensus = true,
             .checks_each_fault = true,
             .reads_back = true,
             .gains_readers = true},
    .expectations = {[FINDING_LOSS] = "no acknowledged write lost", CONSENSUS_CLAIMS},
    .awaits_effects = true,
    .column = "writes lost",
    .append_cell = append_losses,
};

const struct try_check try_check_collection = {
    .fits = can_lose_writes,
    .load = {.has_clients = true, .allows_consensus = true},
    .expectations = {[FINDING_LOSS] = "no acknowledged write lost", CONSENSUS_CLAIMS},
    .column = "writes lost",
    .append_cell = append_losses,
};
