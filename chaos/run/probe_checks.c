#include "chaos/run/probe_checks.h"

#include <errno.h>

#include "chaos/driver/external/answer.h"
#include "chaos/driver/external/check_status.h"
#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/experiment.h"

static struct check_statuses *find_statuses(const struct load *load, size_t probe)
{
    return load->operations->find_statuses(load->cluster, probe);
}

void probe_checks_begin(const struct load *load)
{
    for (size_t i = 0; i < load->experiment->probe_count; i++)
        if (find_statuses(load, i))
            find_statuses(load, i)->lacks_rehearsal = !load->experiment->cluster.rehearses;
}

[[nodiscard]]
static int refuse(const struct check_statuses *statuses, const char *name, bool is_examined,
                  struct error *error)
{
    if (statuses->cannot_fail && is_examined)
        return error_set(error, -EINVAL,
                         "the probe %s cannot fail, because it exits with 0 even if no server is "
                         "reachable: make it send a request, and exit with another status if that "
                         "fails",
                         name);
    if (statuses->obstacle)
        return error_set(error, -EINVAL,
                         "the probe %s could hide an error, because Sever cannot read %s: make it "
                         "exit with an error after a bad reply, as curl -f does, and then "
                         "put " ANSWER_TRUST_VARIABLE "=1 before its command",
                         name, check_status_describe_obstacle(statuses->obstacle));
    return 0;
}

int probe_checks_refuse_unreliable(const struct load *load, struct error *error)
{
    const struct experiment *experiment = load->experiment;
    bool is_examined = expectation_any_examines(experiment, INPUT_REQUESTS);
    int code = 0;
    for (size_t i = 0; code == 0 && i < experiment->probe_count; i++)
        if (find_statuses(load, i))
            code = refuse(find_statuses(load, i), experiment->probes[i].workload.probe, is_examined,
                          error);
    return code;
}
