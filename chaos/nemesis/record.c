/* Rules about the records of a run that need no other state. */
#include "chaos/nemesis/record.h"

#include "chaos/experiment/type.h"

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

bool nemesis_excuses_status(const struct experiment_cluster *cluster, int exit_status)
{
    if (exit_status < 0)
        return false;
    return exit_status == 0 || cluster->minority_exits[exit_status] ||
           exit_status == system_type_of(cluster->system)->leaves_with;
}
