#include "chaos/run/probe_checks.h"

#include <errno.h>

#include "chaos/cluster/load.h"
#include "chaos/driver/external/check_status.h"
#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/experiment.h"

/* Returns NULL for a probe that Sever sends itself. */
static struct check_statuses *find_statuses(const struct load *load, size_t probe)
{
    struct driver_setup setup = {0};
    cluster_set_up_probe(load->cluster, probe, &setup);
    return setup.programs ? programs_check_statuses(setup.programs) : NULL;
}

void probe_checks_begin(const struct load *load)
{
    for (size_t i = 0; i < load->experiment->probe_count; i++)
        if (find_statuses(load, i))
            find_statuses(load, i)->lacks_rehearsal = !load->experiment->cluster.rehearses;
}

int probe_checks_refuse_infallible(const struct load *load, struct error *error)
{
    const struct experiment *experiment = load->experiment;
    if (!expectation_any_examines(experiment, INPUT_REQUESTS))
        return 0;
    for (size_t i = 0; i < experiment->probe_count; i++)
        if (find_statuses(load, i) && find_statuses(load, i)->cannot_fail)
            return error_set(error, -EINVAL,
                             "the probe %s cannot fail, because it exits with 0 even if no server "
                             "is reachable: make it send a request, and exit with another status "
                             "if that fails",
                             experiment->probes[i].workload.probe);
    return 0;
}
