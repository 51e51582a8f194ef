#include "chaos/try/checks/tally.h"

#include "chaos/audit/surplus.h"
#include "chaos/check/data/interim.h"

static_assert(FINDING_FIRST_ANOMALY + (unsigned)ANOMALY_KINDS == FINDING_CLASSES,
              "each anomaly is a kind of finding");

static void count_from(uint64_t start_ns, struct check_origins *origins)
{
    for (size_t i = 0; i < origins->count; i++)
        origins->items[i].fault_ns -= start_ns;
}

static struct finding_tally count_surplus(const struct check_surplus *found)
{
    return (struct finding_tally){.is_counted = found->checked > 0,
                                  .checked = found->checked,
                                  .lasting = found->lasting,
                                  .passing = found->passing,
                                  .lasting_origins = found->lasting_origins,
                                  .passing_origins = found->passing_origins};
}

struct tally tally_count(const struct tally_source *source)
{
    struct tally tally = {.kinds[FINDING_LOSS] = source->writes,
                          .has_split_brain = source->has_split_brain,
                          .was_inspected = source->inspected != nullptr,
                          .has_violation = source->has_violation,
                          .operations = source->inspected ? source->inspected->answered : 0};
    for (enum finding_class i = 0; i < FINDING_CLASSES; i++) {
        const struct finding_type *type = finding_type_of(i);
        if (i >= FINDING_FIRST_ANOMALY)
            tally.kinds[i] = source->anomalies[i - FINDING_FIRST_ANOMALY];
        else if (type->surplus && source->surplus)
            tally.kinds[i] = count_surplus(&source->surplus[type->surplus->kind]);
        else if (type->count)
            type->count(source, &tally.kinds[i]);
        if (source->states)
            tally.kinds[i].state = source->states[i];
        count_from(source->start_ns, &tally.kinds[i].lasting_origins);
        count_from(source->start_ns, &tally.kinds[i].passing_origins);
    }
    return tally;
}

bool tally_is_suspect(const struct tally *tally)
{
    for (enum finding_class i = 0; i < FINDING_CLASSES; i++)
        if (tally->kinds[i].lasting || tally->kinds[i].state > SETTLING_RIGHT)
            return true;
    return tally->has_violation;
}
