#include "chaos/audit/workloads.h"

#include "chaos/audit/internal.h"
#include "chaos/experiment/type.h"

static const struct audit_workload plain = {};
static const struct audit_workload unique_keys = {.read_data = audit_keys,
                                                  .find_surplus = audit_surplus};

static const struct audit_workload *const workloads[WORKLOAD_DATA_KINDS] = {
    [WORKLOAD_DATA_ACCOUNTS] = &audit_workload_totals,
    [WORKLOAD_DATA_COUNTER] = &audit_workload_totals,
    [WORKLOAD_DATA_LOCKS] = &audit_workload_locks,
    [WORKLOAD_DATA_UNIQUE_KEYS] = &unique_keys,
};

const struct audit_workload *audit_workload_of(const struct experiment_workload *workload)
{
    return workloads[workload_type_of(workload->kind)->data] ?: &plain;
}
