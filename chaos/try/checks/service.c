/* Describes the check of whether the cluster serves, and the loads that check nothing else. */
#include "chaos/try/checks/check.h"

static bool has_workload(const struct check_facts *facts)
{
    return check_find_key(facts, "workload", "kind") != NULL;
}

const struct try_check try_check_plain_load = {.fits = has_workload, .load.has_clients = true};

const struct try_check try_check_probes = {0};

const struct try_check try_check_service = {
    .expectations = {[FINDING_CRASH] = "no node crashes", [FINDING_OUTAGE] = "serves again"},
};
