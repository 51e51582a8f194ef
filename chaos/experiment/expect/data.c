/* The expectations about the values that clients read and write. */
#include <stdio.h>
#include <string.h>

#include "chaos/experiment/expect/sentence.h"
#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/type.h"

const struct expectation_type expectation_type_linearizable = {
    .beginnings = {{"linearizable", ""}},
    .only = "'linearizable' applies only to the workloads register and kv",
    .workloads = {[EXPERIMENT_REGISTER] = true, [EXPERIMENT_KV] = true},
    .input = INPUT_VALUES,
    .demand = DEMAND_SAFETY,
    .subject = SUBJECT_DATA,
    .fault_free = FAULT_FREE_NOT_NEEDED,
    .preview = PREVIEW_FROM_HISTORY,
    .concerns_data = EXPECTATION_YES,
    .survives_abort = EXPECTATION_YES,
    .needs_window = EXPECTATION_NO,
    .splits_by_key = true,
};

const struct expectation_type expectation_type_write_order = {
    .beginnings = {{"writes", " are linearizable"}},
    .only = "this expectation applies only to the workload register",
    .workloads = {[EXPERIMENT_REGISTER] = true},
    .input = INPUT_VALUES,
    .demand = DEMAND_SAFETY,
    .subject = SUBJECT_DATA,
    .fault_free = FAULT_FREE_NOT_NEEDED,
    .preview = PREVIEW_NONE,
    .concerns_data = EXPECTATION_YES,
    .survives_abort = EXPECTATION_YES,
    .needs_window = EXPECTATION_NO,
    .splits_by_key = true,
};

[[nodiscard]]
static int parse_transactions(struct sentence *sentence, struct experiment_expectation *expectation)
{
    if (!sentence_take(sentence, "fit"))
        return sentence_refuse(sentence, "'fit' and a consistency model");
    if (sentence->next == sentence->count)
        return sentence_refuse(sentence, "a consistency model such as serializable");
    snprintf(expectation->model, sizeof(expectation->model), "%s", sentence_peek(sentence));
    sentence->next++;
    return 0;
}

const struct expectation_type expectation_type_transactions = {
    .beginnings = {{"transactions", " fit serializable"}, {"operations", " fit causal"}},
    .only = "consistency models apply only to transactional workloads and to registers",
    .workloads = {[EXPERIMENT_LIST_APPEND] = true,
                  [EXPERIMENT_RW_REGISTER] = true,
                  [EXPERIMENT_LONG_FORK] = true,
                  [EXPERIMENT_REGISTER] = true},
    .parse = parse_transactions,
    .input = INPUT_VALUES,
    .demand = DEMAND_SAFETY,
    .subject = SUBJECT_DATA,
    .fault_free = FAULT_FREE_NOT_NEEDED,
    .preview = PREVIEW_NONE,
    .concerns_data = EXPECTATION_YES,
    .survives_abort = EXPECTATION_YES,
    .needs_window = EXPECTATION_NO,
};

[[nodiscard]]
static int parse_behind(struct sentence *sentence, struct experiment_expectation *expectation)
{
    if (!(sentence_take(sentence, "at") && sentence_take(sentence, "most")))
        return sentence_refuse(sentence, "'at most' and a duration");
    int result = sentence_take_duration(sentence, expectation);
    return result || sentence_take(sentence, "behind") ? result
                                                       : sentence_refuse(sentence, "'behind'");
}

const struct expectation_type expectation_type_behind = {
    .beginnings = {{"reads", " at most 1s behind"}},
    .only = "this expectation applies only to the workloads register and unique-keys",
    .workloads = {[EXPERIMENT_REGISTER] = true, [EXPERIMENT_UNIQUE_KEYS] = true},
    .parse = parse_behind,
    .input = INPUT_VALUES,
    .demand = DEMAND_SAFETY,
    .subject = SUBJECT_FRESHNESS,
    .fault_free = FAULT_FREE_NOT_NEEDED,
    .preview = PREVIEW_FROM_HISTORY,
    .concerns_data = EXPECTATION_YES,
    .survives_abort = EXPECTATION_YES,
    .needs_window = EXPECTATION_NO,
    .splits_by_key = true,
};

[[nodiscard]]
static int parse_lost(struct sentence *sentence, struct experiment_expectation *expectation)
{
    if (strcmp(sentence->words[0], "no") == 0) {
        expectation->at_most = true;
        return sentence_take(sentence, "acknowledged") && sentence_take(sentence, "write") &&
                       sentence_take(sentence, "lost")
                   ? 0
                   : sentence_refuse(sentence, "'no acknowledged write lost'");
    }
    if (!(sentence_take(sentence, "writes") && sentence_take(sentence, "lost")))
        return sentence_refuse(sentence, "'acknowledged writes lost at least|most' and a number");
    int result =
        sentence_take_bound(sentence, expectation) ?: sentence_take_count(sentence, expectation);
    if (!result &&
        workload_type_of(sentence->reader->experiment->workload.kind)->audits_latest_write)
        return reader_refuse(sentence->reader, sentence->node,
                             "overwritten writes cannot be counted: write 'no acknowledged write "
                             "lost', or use the workload unique-keys");
    return result;
}

const struct expectation_type expectation_type_lost = {
    .beginnings = {{"no", " acknowledged write lost"}, {"acknowledged", " writes lost at most 5"}},
    .only = "lost writes are counted only for the workloads register, set, queue and unique-keys",
    .workloads = {[EXPERIMENT_REGISTER] = true,
                  [EXPERIMENT_SET] = true,
                  [EXPERIMENT_QUEUE] = true,
                  [EXPERIMENT_UNIQUE_KEYS] = true},
    .parse = parse_lost,
    .counts_losses = true,
    .input = INPUT_VALUES,
    .demand = DEMAND_SAFETY,
    .subject = SUBJECT_DATA,
    .fault_free = FAULT_FREE_NOT_NEEDED,
    .preview = PREVIEW_NONE,
    .concerns_data = EXPECTATION_YES,
    .survives_abort = EXPECTATION_NO,
    .needs_window = EXPECTATION_NO,
};

[[nodiscard]]
static int parse_seen(struct sentence *sentence, struct experiment_expectation *expectation)
{
    if (!sentence_take(sentence, "seen"))
        return sentence_refuse(sentence, "'seen within' and a duration");
    int result = sentence_take_within(sentence, expectation);
    return result ? result : sentence_take_phase(sentence, expectation);
}

const struct expectation_type expectation_type_seen = {
    .beginnings = {{"elements", " seen within 2s"}},
    .only = "this expectation applies only to the workload set",
    .workloads = {[EXPERIMENT_SET] = true},
    .parse = parse_seen,
    .input = INPUT_VALUES,
    .demand = DEMAND_SAFETY,
    .subject = SUBJECT_FRESHNESS,
    .fault_free = FAULT_FREE_NOT_NEEDED,
    .preview = PREVIEW_FROM_HISTORY,
    .concerns_data = EXPECTATION_YES,
    .survives_abort = EXPECTATION_YES,
    .needs_window = EXPECTATION_NO,
};

const struct expectation_type expectation_type_order = {
    .beginnings = {{"additions", " stand in order"}},
    .only = "this expectation applies only to the workload set",
    .workloads = {[EXPERIMENT_SET] = true},
    .needs_order = true,
    .input = INPUT_VALUES,
    .demand = DEMAND_SAFETY,
    .subject = SUBJECT_DATA,
    .fault_free = FAULT_FREE_NOT_NEEDED,
    .preview = PREVIEW_NONE,
    .concerns_data = EXPECTATION_YES,
    .survives_abort = EXPECTATION_NO,
    .needs_window = EXPECTATION_NO,
};

[[nodiscard]]
static int parse_adds_up(struct sentence *sentence, struct experiment_expectation *expectation)
{
    if (!(sentence_take(sentence, "adds") && sentence_take(sentence, "up")))
        return sentence_refuse(sentence, "'adds up'");
    int result = strcmp(sentence_peek(sentence), "within") == 0
                     ? sentence_take_within(sentence, expectation)
                     : 0;
    if (!result)
        result = sentence_take_phase(sentence, expectation);
    if (!result && expectation->within_ns && expectation->phase != EXPERIMENT_PHASE_AFTER)
        return sentence_refuse(sentence,
                               "'after faults' ('within' counts from the end of the faults)");
    return result;
}

const struct expectation_type expectation_type_adds_up = {
    .beginnings = {{"counter", " adds up"}},
    .only = "this expectation applies only to the workload counter",
    .workloads = {[EXPERIMENT_COUNTER] = true},
    .parse = parse_adds_up,
    .input = INPUT_VALUES,
    .demand = DEMAND_SAFETY,
    .subject = SUBJECT_DATA,
    .fault_free = FAULT_FREE_NOT_NEEDED,
    .preview = PREVIEW_FROM_HISTORY,
    .concerns_data = EXPECTATION_YES,
    .survives_abort = EXPECTATION_YES,
    .needs_window = EXPECTATION_NO,
};

const struct expectation_type expectation_type_balances = {
    .beginnings = {{"balances", " add up"}},
    .only = "this expectation applies only to the workload bank",
    .workloads = {[EXPERIMENT_BANK] = true},
    .input = INPUT_VALUES,
    .demand = DEMAND_SAFETY,
    .subject = SUBJECT_DATA,
    .fault_free = FAULT_FREE_NOT_NEEDED,
    .preview = PREVIEW_FROM_HISTORY,
    .concerns_data = EXPECTATION_YES,
    .survives_abort = EXPECTATION_YES,
    .needs_window = EXPECTATION_NO,
};

const struct expectation_type expectation_type_once = {
    .beginnings = {{"messages", " arrive once"}},
    .only = "this expectation applies only to the workload queue",
    .workloads = {[EXPERIMENT_QUEUE] = true},
    .input = INPUT_VALUES,
    .demand = DEMAND_SAFETY,
    .subject = SUBJECT_DATA,
    .fault_free = FAULT_FREE_NOT_NEEDED,
    .preview = PREVIEW_NONE,
    .concerns_data = EXPECTATION_YES,
    .survives_abort = EXPECTATION_YES,
    .needs_window = EXPECTATION_NO,
};

const struct expectation_type expectation_type_counter_settles = {
    .beginnings = {{"counter", " settles"}},
    .only = "this expectation applies only to the workload counter",
    .workloads = {[EXPERIMENT_COUNTER] = true},
    .input = INPUT_VALUES,
    .demand = DEMAND_SAFETY,
    .subject = SUBJECT_DATA,
    .fault_free = FAULT_FREE_NOT_NEEDED,
    .preview = PREVIEW_NONE,
    .concerns_data = EXPECTATION_YES,
    .survives_abort = EXPECTATION_NO,
    .needs_window = EXPECTATION_NO,
};

const struct expectation_type expectation_type_balances_settle = {
    .beginnings = {{"balances", " settle"}},
    .only = "this expectation applies only to the workload bank",
    .workloads = {[EXPERIMENT_BANK] = true},
    .input = INPUT_VALUES,
    .demand = DEMAND_SAFETY,
    .subject = SUBJECT_DATA,
    .fault_free = FAULT_FREE_NOT_NEEDED,
    .preview = PREVIEW_NONE,
    .concerns_data = EXPECTATION_YES,
    .survives_abort = EXPECTATION_NO,
    .needs_window = EXPECTATION_NO,
};

const struct expectation_type expectation_type_restored = {
    .beginnings = {{"invariant", " is restored"}},
    .input = INPUT_INVARIANT,
    .demand = DEMAND_SAFETY,
    .subject = SUBJECT_DATA,
    .fault_free = FAULT_FREE_NOT_NEEDED,
    .preview = PREVIEW_NONE,
    .concerns_data = EXPECTATION_NO,
    .survives_abort = EXPECTATION_NO,
    .needs_window = EXPECTATION_NO,
};

const struct expectation_type expectation_type_offsets = {
    .beginnings = {{"offsets", " agree"}},
    .only = "this expectation applies only to the workload log",
    .workloads = {[EXPERIMENT_LOG] = true},
    .input = INPUT_VALUES,
    .demand = DEMAND_SAFETY,
    .subject = SUBJECT_DATA,
    .fault_free = FAULT_FREE_NOT_NEEDED,
    .preview = PREVIEW_NONE,
    .concerns_data = EXPECTATION_YES,
    .survives_abort = EXPECTATION_YES,
    .needs_window = EXPECTATION_NO,
};

const struct expectation_type expectation_type_unique = {
    .beginnings = {{"ids", " are unique"}},
    .only = "this expectation applies only to the workload unique-ids",
    .workloads = {[EXPERIMENT_UNIQUE_IDS] = true},
    .input = INPUT_VALUES,
    .demand = DEMAND_SAFETY,
    .subject = SUBJECT_DATA,
    .fault_free = FAULT_FREE_NOT_NEEDED,
    .preview = PREVIEW_NONE,
    .concerns_data = EXPECTATION_YES,
    .survives_abort = EXPECTATION_YES,
    .needs_window = EXPECTATION_NO,
};

const struct expectation_type expectation_type_echoes = {
    .beginnings = {{"echoes", " match"}},
    .only = "this expectation applies only to the workload echo",
    .workloads = {[EXPERIMENT_ECHO] = true},
    .input = INPUT_VALUES,
    .demand = DEMAND_SAFETY,
    .subject = SUBJECT_DATA,
    .fault_free = FAULT_FREE_NOT_NEEDED,
    .preview = PREVIEW_NONE,
    .concerns_data = EXPECTATION_NO,
    .survives_abort = EXPECTATION_YES,
    .needs_window = EXPECTATION_NO,
};

[[nodiscard]]
static int parse_exclusion(struct sentence *sentence, struct experiment_expectation *expectation)
{
    if (!sentence_take(sentence, "exclusion"))
        return sentence_refuse(sentence, "'exclusion'");
    expectation->within_leases = sentence_take(sentence, "within");
    if (!expectation->within_leases)
        return 0;
    if (!sentence_take(sentence, "leases"))
        return sentence_refuse(sentence, "'leases'");
    return 0;
}

const struct expectation_type expectation_type_exclusion = {
    .forbids_overlaps = true,
    .beginnings = {{"mutual", " exclusion"}},
    .only = "this expectation applies only to the workload lock",
    .workloads = {[EXPERIMENT_LOCK] = true},
    .parse = parse_exclusion,
    .input = INPUT_VALUES,
    .demand = DEMAND_SAFETY,
    .subject = SUBJECT_DATA,
    .fault_free = FAULT_FREE_NOT_NEEDED,
    .preview = PREVIEW_NONE,
    .concerns_data = EXPECTATION_YES,
    .survives_abort = EXPECTATION_YES,
    .needs_window = EXPECTATION_NO,
};

const struct expectation_type expectation_type_tokens = {
    .beginnings = {{"tokens", " rise"}},
    .only = "this expectation applies only to the workload lock",
    .workloads = {[EXPERIMENT_LOCK] = true},
    .input = INPUT_VALUES,
    .demand = DEMAND_SAFETY,
    .subject = SUBJECT_DATA,
    .fault_free = FAULT_FREE_NOT_NEEDED,
    .preview = PREVIEW_NONE,
    .concerns_data = EXPECTATION_YES,
    .survives_abort = EXPECTATION_YES,
    .needs_window = EXPECTATION_NO,
};

const struct expectation_type expectation_type_fresh_reads = {
    .beginnings = {{"no", " stale reads"}},
    .only = "this expectation applies only to the workload unique-keys",
    .workloads = {[EXPERIMENT_UNIQUE_KEYS] = true},
    .input = INPUT_VALUES,
    .demand = DEMAND_SAFETY,
    .subject = SUBJECT_DATA,
    .fault_free = FAULT_FREE_NOT_NEEDED,
    .preview = PREVIEW_NONE,
    .concerns_data = EXPECTATION_YES,
    .survives_abort = EXPECTATION_NO,
    .needs_window = EXPECTATION_NO,
};

const struct expectation_type expectation_type_appear_once = {
    .beginnings = {{"values", " appear once"}},
    .only = "this expectation applies only to the workload unique-keys",
    .workloads = {[EXPERIMENT_UNIQUE_KEYS] = true},
    .input = INPUT_VALUES,
    .demand = DEMAND_SAFETY,
    .subject = SUBJECT_DATA,
    .fault_free = FAULT_FREE_NOT_NEEDED,
    .preview = PREVIEW_NONE,
    .concerns_data = EXPECTATION_YES,
    .survives_abort = EXPECTATION_NO,
    .needs_window = EXPECTATION_NO,
};

const struct expectation_type expectation_type_deletes_last = {
    .beginnings = {{"deletes", " are permanent"}},
    .only = "this expectation applies only to the workload unique-keys",
    .workloads = {[EXPERIMENT_UNIQUE_KEYS] = true},
    .input = INPUT_VALUES,
    .demand = DEMAND_SAFETY,
    .subject = SUBJECT_DATA,
    .fault_free = FAULT_FREE_NOT_NEEDED,
    .preview = PREVIEW_NONE,
    .concerns_data = EXPECTATION_YES,
    .survives_abort = EXPECTATION_NO,
    .needs_window = EXPECTATION_NO,
};

const struct expectation_type expectation_type_complete_leader = {
    .beginnings = {{"leader", " has all writes"}},
    .only = "this expectation applies only to the workload unique-keys",
    .workloads = {[EXPERIMENT_UNIQUE_KEYS] = true},
    .input = INPUT_VALUES,
    .demand = DEMAND_SAFETY,
    .subject = SUBJECT_DATA,
    .fault_free = FAULT_FREE_NOT_NEEDED,
    .preview = PREVIEW_NONE,
    .concerns_data = EXPECTATION_YES,
    .survives_abort = EXPECTATION_NO,
    .needs_window = EXPECTATION_NO,
};

const struct expectation_type expectation_type_agreement = {
    .beginnings = {{"replicas", " agree"}},
    .only = "this expectation applies only to the workload unique-keys",
    .workloads = {[EXPERIMENT_UNIQUE_KEYS] = true},
    .input = INPUT_VALUES,
    .demand = DEMAND_SAFETY,
    .subject = SUBJECT_DATA,
    .fault_free = FAULT_FREE_NOT_NEEDED,
    .preview = PREVIEW_NONE,
    .concerns_data = EXPECTATION_YES,
    .survives_abort = EXPECTATION_NO,
    .needs_window = EXPECTATION_NO,
};
