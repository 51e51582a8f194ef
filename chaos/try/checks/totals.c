#include "chaos/try/checks/totals.h"

#include "chaos/audit/settling.h"
#include "chaos/check/data/interim.h"

static void count_wrong_reads(const struct tally_source *source, struct finding_tally *tally)
{
    tally->is_counted = source->inspected != nullptr;
    tally->passing = source->inspected ? source->inspected->wrong_reads : 0;
}

/* With --consensus, a wrong read is a finding. */
static const char *find_remark(const struct row_view *row)
{
    bool has_settled = row->tally->kinds[FINDING_WRONG_TOTAL].state == SETTLING_RIGHT;
    return has_settled && !row->claims_consensus ? "had a wrong total, which later became right"
                                                 : nullptr;
}

/* A total that stays wrong is the FINDING_LOSS of its load. */
const struct finding_type finding_type_wrong_total = {
    .may_be_repaired = true,
    .stage = &settling_totals,
    .count = count_wrong_reads,
    .members = {.passing = "wrong_reads", .state = "total"},
    .observation = {.unit = "read", .find_remark = find_remark, .name = "wrong totals for a while"},
};

void totals_append_cell(const struct row_view *row, struct text *out)
{
    if (row->tally->kinds[FINDING_LOSS].is_counted && !row->is_found[FINDING_LOSS])
        text_append(out, "right");
    else
        check_append_outcome(row, "", "wrong", out);
}
