/* The expectations about when a cluster serves, stops serving and elects. */
#include <string.h>

#include "chaos/experiment/expect/sentence.h"
#include "chaos/experiment/expect/type.h"
#include "proxy/base/units.h"

#define AFTER_MINORITY "'stops within' or 'shuts down within' and a duration"

[[nodiscard]]
static int parse_minority_stops(struct sentence *sentence,
                                struct experiment_expectation *expectation)
{
    return sentence_take(sentence, "stops") ? sentence_take_within(sentence, expectation)
                                            : sentence_refuse(sentence, AFTER_MINORITY);
}

const struct expectation_type expectation_type_minority_stops = {
    .beginnings = {{"minority", " stops within 2s"}},
    .parse = parse_minority_stops,
    .input = INPUT_REQUESTS,
    .demand = DEMAND_SILENCE,
    .subject = SUBJECT_SPLIT_BRAIN,
    .fault_free = FAULT_FREE_FOR_DEADLINE,
    .preview = PREVIEW_FROM_HISTORY,
    .concerns_data = EXPECTATION_NO,
    .survives_abort = EXPECTATION_NO,
    .needs_window = EXPECTATION_YES,
};

[[nodiscard]]
static int parse_shuts_down(struct sentence *sentence, struct experiment_expectation *expectation)
{
    return sentence_take(sentence, "shuts") && sentence_take(sentence, "down")
               ? sentence_take_within(sentence, expectation)
               : sentence_refuse(sentence, AFTER_MINORITY);
}

const struct expectation_type expectation_type_shuts_down = {
    .beginnings = {{"minority", " shuts down within 2s"}},
    .parse = parse_shuts_down,
    .input = INPUT_REQUESTS,
    .demand = DEMAND_WITHDRAWAL,
    .subject = SUBJECT_SPLIT_BRAIN,
    .fault_free = FAULT_FREE_FOR_DEADLINE,
    .preview = PREVIEW_FROM_PERIODS,
    .concerns_data = EXPECTATION_NO,
    .survives_abort = EXPECTATION_NO,
    .needs_window = EXPECTATION_NO,
};

[[nodiscard]]
static int parse_writes_wait(struct sentence *sentence, struct experiment_expectation *expectation)
{
    return sentence_take(sentence, "wait")
               ? sentence_take_within(sentence, expectation)
               : sentence_refuse(sentence, "'wait within' and a duration");
}

const struct expectation_type expectation_type_writes_wait = {
    .beginnings = {{"writes", " wait within 1s"}},
    .parse = parse_writes_wait,
    .input = INPUT_WRITES,
    .demand = DEMAND_SILENCE,
    .subject = SUBJECT_SPLIT_BRAIN,
    .fault_free = FAULT_FREE_NOT_NEEDED,
    .preview = PREVIEW_NONE,
    .concerns_data = EXPECTATION_NO,
    .survives_abort = EXPECTATION_NO,
    .needs_window = EXPECTATION_NO,
};

[[nodiscard]]
static int parse_recovers(struct sentence *sentence, struct experiment_expectation *expectation)
{
    expectation->of_probes = strcmp(sentence->words[0], "probes") == 0;
    if (expectation->of_probes && !sentence_take(sentence, "recover"))
        return sentence_refuse(sentence, "'recover within' and a duration");
    return sentence_take_within(sentence, expectation);
}

const struct expectation_type expectation_type_recovers = {
    .beginnings = {{"recovers", " within 5s"}, {"probes", " recover within 5s"}},
    .parse = parse_recovers,
    .input = INPUT_REQUESTS,
    .demand = DEMAND_RECOVERY,
    .subject = SUBJECT_AVAILABILITY,
    .fault_free = FAULT_FREE_FOR_DEADLINE,
    .preview = PREVIEW_NONE,
    .concerns_data = EXPECTATION_NO,
    .survives_abort = EXPECTATION_NO,
    .needs_window = EXPECTATION_NO,
};

[[nodiscard]]
static int parse_availability(struct sentence *sentence, struct experiment_expectation *expectation)
{
    struct error cause = {0};
    sentence_take_part(sentence, expectation);
    int result = sentence_take_side(sentence, expectation);
    if (!result)
        result = sentence_take_phase(sentence, expectation);
    if (result)
        return result;
    if (!sentence_take(sentence, "at"))
        return sentence_refuse(sentence,
                               expectation->phase == EXPERIMENT_PHASE_ALL
                                   ? "'of ...', 'before|during|after faults' or 'at least|most'"
                                   : "'at least' or 'at most'");
    if (sentence_take(sentence, "most"))
        expectation->at_most = true;
    else if (!sentence_take(sentence, "least"))
        return sentence_refuse(sentence, "'least' or 'most'");
    if (sentence->next == sentence->count)
        return sentence_refuse(sentence, "a percentage such as 80%");
    if (units_parse_share(sentence_peek(sentence), &expectation->share_ppb, &cause))
        return reader_refuse_as(sentence->reader, sentence->node, &cause);
    sentence->next++;
    return 0;
}

const struct expectation_type expectation_type_availability = {
    .beginnings = {{"availability", " at least 80%"}},
    .parse = parse_availability,
    .input = INPUT_REQUESTS,
    .demand = DEMAND_PROGRESS,
    .subject = SUBJECT_AVAILABILITY,
    .fault_free = FAULT_FREE_TO_SETTLE,
    .preview = PREVIEW_NONE,
    .concerns_data = EXPECTATION_NO,
    .survives_abort = EXPECTATION_NO,
    .needs_window = EXPECTATION_YES,
};

[[nodiscard]]
static int parse_latency(struct sentence *sentence, struct experiment_expectation *expectation)
{
    struct error cause = {0};
    size_t begin = sentence->next;
    if (units_parse_share(sentence->words[0], &expectation->share_ppb, &cause))
        return reader_refuse_as(sentence->reader, sentence->node, &cause);
    sentence_take_part(sentence, expectation);
    if (sentence->next == begin &&
        !(sentence_take(sentence, "of") && sentence_take(sentence, "operations")))
        return sentence_refuse(sentence, "'of reads', 'of writes' or 'of operations'");
    int result = sentence_take_side(sentence, expectation);
    if (!result)
        result = sentence_take_within(sentence, expectation);
    return result ? result : sentence_take_phase(sentence, expectation);
}

const struct expectation_type expectation_type_latency = {
    .beginnings = {{"99%", " of reads within 50ms"}},
    .begins_with_share = true,
    .parse = parse_latency,
    .input = INPUT_REQUESTS,
    .demand = DEMAND_PROGRESS,
    .subject = SUBJECT_AVAILABILITY,
    .fault_free = FAULT_FREE_TO_SETTLE,
    .preview = PREVIEW_NONE,
    .concerns_data = EXPECTATION_NO,
    .survives_abort = EXPECTATION_NO,
    .needs_window = EXPECTATION_YES,
};

[[nodiscard]]
static int parse_steps_down(struct sentence *sentence, struct experiment_expectation *expectation)
{
    return sentence_take(sentence, "steps") && sentence_take(sentence, "down")
               ? sentence_take_within(sentence, expectation)
               : sentence_refuse(sentence, "'steps down within' and a duration");
}

const struct expectation_type expectation_type_steps_down = {
    .beginnings = {{"leader", " steps down within 3s"}},
    .needs_leader = true,
    .parse = parse_steps_down,
    .input = INPUT_ROLES,
    .demand = DEMAND_WITHDRAWAL,
    .subject = SUBJECT_SPLIT_BRAIN,
    .fault_free = FAULT_FREE_FOR_DEADLINE,
    .preview = PREVIEW_NONE,
    .concerns_data = EXPECTATION_NO,
    .survives_abort = EXPECTATION_NO,
    .needs_window = EXPECTATION_YES,
};

[[nodiscard]]
static int parse_new_leader(struct sentence *sentence, struct experiment_expectation *expectation)
{
    return sentence_take(sentence, "leader")
               ? sentence_take_within(sentence, expectation)
               : sentence_refuse(sentence, "'leader within' and a duration");
}

const struct expectation_type expectation_type_new_leader = {
    .beginnings = {{"new", " leader within 3s"}},
    .needs_leader = true,
    .parse = parse_new_leader,
    .input = INPUT_ROLES,
    .demand = DEMAND_PROGRESS,
    .subject = SUBJECT_AVAILABILITY,
    .fault_free = FAULT_FREE_FOR_DEADLINE,
    .preview = PREVIEW_NONE,
    .concerns_data = EXPECTATION_NO,
    .survives_abort = EXPECTATION_NO,
    .needs_window = EXPECTATION_YES,
};

[[nodiscard]]
static int parse_terms(struct sentence *sentence, struct experiment_expectation *expectation)
{
    expectation->at_most = true;
    if (!(sentence_take(sentence, "rise") && sentence_take(sentence, "by") &&
          sentence_take(sentence, "at") && sentence_take(sentence, "most")))
        return sentence_refuse(sentence, "'rise by at most' and a number");
    int result = sentence_take_count(sentence, expectation);
    return result ? result : sentence_take_phase(sentence, expectation);
}

const struct expectation_type expectation_type_terms = {
    .beginnings = {{"terms", " rise by at most 2"}},
    .needs_terms = true,
    .parse = parse_terms,
    .input = INPUT_ROLES,
    .demand = DEMAND_SAFETY,
    .subject = SUBJECT_AVAILABILITY,
    .fault_free = FAULT_FREE_TO_SETTLE,
    .preview = PREVIEW_NONE,
    .concerns_data = EXPECTATION_NO,
    .survives_abort = EXPECTATION_NO,
    .needs_window = EXPECTATION_NO,
};

const struct expectation_type expectation_type_one_leader = {
    .beginnings = {{"one", " leader per term"}},
    .needs_leader = true,
    .needs_terms = true,
    .input = INPUT_ROLES,
    .demand = DEMAND_SAFETY,
    .subject = SUBJECT_SPLIT_BRAIN,
    .fault_free = FAULT_FREE_NOT_NEEDED,
    .preview = PREVIEW_NONE,
    .concerns_data = EXPECTATION_NO,
    .survives_abort = EXPECTATION_YES,
    .needs_window = EXPECTATION_NO,
};

[[nodiscard]]
static int parse_single_leader(struct sentence *sentence,
                               struct experiment_expectation *expectation)
{
    if (!(sentence_take(sentence, "most") && sentence_take(sentence, "one") &&
          sentence_take(sentence, "leader")))
        return sentence_refuse(sentence, "'at most one leader'");
    int result =
        sentence_take(sentence, "within") ? sentence_take_duration(sentence, expectation) : 0;
    return result ? result : sentence_take_phase(sentence, expectation);
}

const struct expectation_type expectation_type_single_leader = {
    .beginnings = {{"at", " most one leader"}},
    .needs_leader = true,
    .parse = parse_single_leader,
    .input = INPUT_ROLES,
    .demand = DEMAND_SAFETY,
    .subject = SUBJECT_SPLIT_BRAIN,
    .fault_free = FAULT_FREE_FOR_DEADLINE,
    .preview = PREVIEW_NONE,
    .concerns_data = EXPECTATION_NO,
    .survives_abort = EXPECTATION_NO,
    .needs_window = EXPECTATION_NO,
};

const struct expectation_type expectation_type_serves_again = {
    .beginnings = {{"serves", " again"}},
    .input = INPUT_REQUESTS,
    .demand = DEMAND_EVENTUAL_SERVICE,
    .subject = SUBJECT_SERVICE,
    .fault_free = FAULT_FREE_NOT_NEEDED,
    .preview = PREVIEW_NONE,
    .concerns_data = EXPECTATION_NO,
    .survives_abort = EXPECTATION_NO,
    .needs_window = EXPECTATION_NO,
};

const struct expectation_type expectation_type_majority_serves = {
    .beginnings = {{"majority", " serves"}},
    .only = "this expectation applies only to the workloads unique-keys, register, counter, bank, "
            "lock and unique-ids",
    .workloads = {[EXPERIMENT_UNIQUE_KEYS] = true,
                  [EXPERIMENT_REGISTER] = true,
                  [EXPERIMENT_COUNTER] = true,
                  [EXPERIMENT_BANK] = true,
                  [EXPERIMENT_LOCK] = true,
                  [EXPERIMENT_UNIQUE_IDS] = true},
    .input = INPUT_WRITES,
    .demand = DEMAND_PROGRESS,
    .subject = SUBJECT_AVAILABILITY,
    .fault_free = FAULT_FREE_NOT_NEEDED,
    .preview = PREVIEW_NONE,
    .concerns_data = EXPECTATION_NO,
    .survives_abort = EXPECTATION_NO,
    .needs_window = EXPECTATION_NO,
};
