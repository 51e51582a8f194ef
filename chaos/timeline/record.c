#include "chaos/timeline/record.h"

#include "chaos/experiment/type.h"
#include "proxy/base/monotonic.h"

#define LATE_NS (100 * NS_PER_MS)

const char *nemesis_proof_name(enum nemesis_proof proof)
{
    static const char *const names[] = {"not needed", "pending", "proved", "unproved"};
    return names[proof];
}

uint64_t nemesis_postponement(const struct experiment *experiment, size_t step, uint64_t late_ns)
{
    uint64_t at_ns = experiment->steps[step].at_ns;
    while (step < experiment->step_count && experiment->steps[step].at_ns == at_ns)
        step++;
    uint64_t next_ns =
        step < experiment->step_count ? experiment->steps[step].at_ns : experiment->duration_ns;
    bool shortens = next_ns > at_ns && late_ns >= (next_ns - at_ns) / 10;
    return late_ns >= LATE_NS || shortens ? late_ns : 0;
}

bool nemesis_excuses_status(const struct experiment_cluster *cluster, int exit_status)
{
    return exit_status == 0 || cluster->minority_exits[exit_status] ||
           exit_status == system_type_of(cluster->system)->leaves_with;
}
