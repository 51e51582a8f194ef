/* Describes the subjects that check no data, but only whether the cluster serves. */
#include "chaos/draft/subject.h"

static bool has_workload(const struct cluster_facts *facts)
{
    return facts_find_key(facts, "workload", "kind") != NULL;
}

static bool has_no_workload(const struct cluster_facts *facts)
{
    return !has_workload(facts);
}

const struct subject subject_plain_load = {.fits = has_workload, .has_clients = true};

const struct subject subject_checks = {.fits = has_no_workload};
