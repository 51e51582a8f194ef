/* Rules about the records of a run that need no other state. */
#include "chaos/nemesis/record.h"

#include <string.h>

#include "chaos/experiment/type.h"
#include "proxy/base/monotonic.h"

#define LATE_NS (100 * NS_PER_MS)
#define CLEAR_WAIT_NS (5 * NS_PER_S) /* TCP may have backed off for seconds during the cut. */

const char *nemesis_proof_name(enum nemesis_proof proof)
{
    static const char *const names[] = {"not needed", "pending", "proved", "unproved"};
    return names[proof];
}

const char *nemesis_proof_word(const struct nemesis_record *record)
{
    enum experiment_action action = record->step->action;
    if (record->proof != NEMESIS_UNPROVED)
        return action == EXPERIMENT_RUN ? "succeeded" : "took effect";
    return action == EXPERIMENT_RUN || action == EXPERIMENT_STOP ? "FAILED" : "NO EFFECT";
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

bool nemesis_clear_waits(const struct nemesis_record *records, size_t step, uint64_t late_ns)
{
    const struct experiment_step *clear = records[step].step;
    bool healed = false, pending = false;
    if (clear->action != EXPERIMENT_CLEAR || late_ns >= CLEAR_WAIT_NS)
        return false;
    for (size_t i = 0; i < step; i++) {
        const struct experiment_step *earlier = records[i].step;
        healed |= earlier->action == EXPERIMENT_HEAL && earlier->at_ns == clear->at_ns;
        pending |= earlier->action == EXPERIMENT_FAULT && records[i].proof == NEMESIS_PENDING &&
                   (!clear->name[0] || strcmp(clear->name, earlier->name) == 0);
    }
    return healed && pending;
}

bool nemesis_excuses_status(const struct experiment_cluster *cluster, int exit_status)
{
    if (exit_status < 0)
        return false;
    return exit_status == 0 || cluster->minority_exits[exit_status] ||
           exit_status == system_type_of(cluster->system)->leaves_with;
}
