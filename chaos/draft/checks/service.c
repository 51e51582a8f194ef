/* Describes the check of whether the cluster serves, and the loads that check nothing else. */
#include "chaos/draft/checks/check.h"

static bool has_workload(const struct cluster_facts *facts)
{
    return facts_find_key(facts, "workload", "kind") != NULL;
}

static bool always_fits(const struct cluster_facts *)
{
    return true;
}

const struct try_check try_check_plain_load = {.fits = has_workload, .load.has_clients = true};

const struct try_check try_check_probes = {.fits = always_fits};

const struct try_check try_check_service = {
    .fits = always_fits,
    .expectations = {[FINDING_CRASH] = "no node crashes", [FINDING_OUTAGE] = "serves again"},
};
