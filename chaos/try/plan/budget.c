/* Limits the time by which the added rows lengthen a table. */
#include "chaos/try/plan/internal.h"
#include "proxy/base/minmax.h"

#define BUDGET_NS (120 * NS_PER_S)

/* A cluster that starts slowly also recovers slowly. */
static uint64_t estimate_ns(const struct plan_input *input, const struct plan_pace *pace,
                            const struct plan_row *row)
{
    return plan_estimate_ns(input, row->fault, text_get(&row->target)) + pace->start_ns / 2;
}

void plan_leave_out(struct plan_row *row, const char *reason)
{
    row->is_left_out = true;
    text_append(&row->reason, "%s; --only '", reason);
    plan_append_name(row->fault, text_get(&row->target), &row->reason);
    text_append(&row->reason, "' plays this row");
}

static void remove_ranked_rows(struct plan *plan)
{
    for (size_t i = plan->row_count; i-- > 0;)
        if (plan->rows[i].rank)
            plan_remove(plan, i);
}

bool plan_is_thorough(const struct cluster_facts *facts)
{
    return checks_are_thorough(checks_of(facts));
}

/* Each cluster of the pool has to start once more for these rows. */
void plan_apply_budget(const struct plan_input *input, const struct plan_pace *pace,
                       struct plan *plan)
{
    if (!pace) {
        remove_ranked_rows(plan);
        return;
    }
    if (plan_is_thorough(input->facts))
        return;
    uint64_t budget_ns = (BUDGET_NS - min_uint64(pace->start_ns, BUDGET_NS)) * pace->clusters;
    uint64_t sum_ns = 0;
    unsigned last_rank = 0;
    for (unsigned rank = 0; rank <= last_rank; rank++) {
        for (struct plan_row *row = plan->rows; row < plan->rows + plan->row_count; row++) {
            last_rank = row->rank > last_rank ? row->rank : last_rank;
            if (!row->is_added || row->rank != rank || row->reason.length)
                continue;
            sum_ns += estimate_ns(input, pace, row);
            if (rank && sum_ns > budget_ns)
                plan_leave_out(row, "the table would grow by over 120 s");
        }
    }
}
