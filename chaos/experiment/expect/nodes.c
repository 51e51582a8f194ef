/* The expectations about the nodes' processes and the user's own commands. */
#include <stdio.h>
#include <string.h>

#include "chaos/experiment/expect/sentence.h"
#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/experiment.h"

const struct expectation_type expectation_type_no_crash = {
    .beginnings = {{"no", " node crashes"}},
    .input = INPUT_PROCESSES,
    .demand = DEMAND_SURVIVAL,
    .subject = SUBJECT_CRASH,
    .fault_free = FAULT_FREE_NOT_NEEDED,
    .preview = PREVIEW_NONE,
    .concerns_data = EXPECTATION_NO,
    .survives_abort = EXPECTATION_YES,
    .needs_window = EXPECTATION_NO,
};

[[nodiscard]]
static int parse_come_back(struct sentence *sentence, struct experiment_expectation *expectation)
{
    if (!(sentence_take(sentence, "nodes") && sentence_take(sentence, "come") &&
          sentence_take(sentence, "back")))
        return sentence_refuse(sentence, "'nodes come back'");
    return sentence_take(sentence, "within") ? sentence_take_duration(sentence, expectation) : 0;
}

const struct expectation_type expectation_type_come_back = {
    .beginnings = {{"all", " nodes come back"}},
    .parse = parse_come_back,
    .input = INPUT_PROCESSES,
    .demand = DEMAND_PROGRESS,
    .subject = SUBJECT_SERVICE,
    .fault_free = FAULT_FREE_NOT_NEEDED,
    .preview = PREVIEW_NONE,
    .concerns_data = EXPECTATION_NO,
    .survives_abort = EXPECTATION_NO,
    .needs_window = EXPECTATION_NO,
};

[[nodiscard]]
static int take_node(struct sentence *sentence, char name[RULESET_NAME_MAX])
{
    if (reader_is_node(sentence->reader, sentence_peek(sentence))) {
        snprintf(name, RULESET_NAME_MAX, "%s", sentence->words[sentence->next++]);
        return 0;
    }
    char list[READER_LIST_MAX];
    struct text wanted = {0};
    text_append(&wanted, "a node (%s)", reader_node_list(sentence->reader, list));
    int result = sentence_refuse(sentence, text_get(&wanted));
    text_free(&wanted);
    return result;
}

[[nodiscard]]
static int parse_traffic(struct sentence *sentence, struct experiment_expectation *expectation)
{
    if (cluster_type_of(sentence->reader->experiment->cluster.network)->runs_in_pod)
        return reader_refuse(sentence->reader, sentence->node,
                             "Sever does not count the data between pods: add a probe instead");
    if (!sentence_take(sentence, "resumes") || !sentence_take(sentence, "from"))
        return sentence_refuse(sentence, "'resumes from' and a node");
    int result = take_node(sentence, expectation->node);
    if (!result && sentence_take(sentence, "to"))
        result = take_node(sentence, expectation->receiver);
    if (result)
        return result;
    if (strcmp(expectation->node, expectation->receiver) == 0)
        return reader_refuse(sentence->reader, sentence->node,
                             "traffic within %s crosses no link: name two different nodes",
                             expectation->node);
    return sentence_take_within(sentence, expectation);
}

const struct expectation_type expectation_type_traffic = {
    .beginnings = {{"traffic", " resumes from n1 to n2 within 30s"}},
    .parse = parse_traffic,
    .input = INPUT_TRAFFIC,
    .demand = DEMAND_PROGRESS,
    .subject = SUBJECT_SERVICE,
    .fault_free = FAULT_FREE_FOR_DEADLINE,
    .preview = PREVIEW_NONE,
    .concerns_data = EXPECTATION_NO,
    .survives_abort = EXPECTATION_NO,
    .needs_window = EXPECTATION_NO,
};

[[nodiscard]]
static int parse_logs(struct sentence *sentence, struct experiment_expectation *expectation)
{
    (void)expectation;
    return sentence_take(sentence, "never") && sentence_take(sentence, "match") && sentence->quoted
               ? 0
               : sentence_refuse(sentence, "'never match' and a regular expression in quotes");
}

const struct expectation_type expectation_type_logs = {
    .beginnings = {{"logs", " never match \"panic\""}},
    .parse = parse_logs,
    .input = INPUT_LOGS,
    .demand = DEMAND_SAFETY,
    .subject = SUBJECT_LOG,
    .fault_free = FAULT_FREE_NOT_NEEDED,
    .preview = PREVIEW_NONE,
    .concerns_data = EXPECTATION_NO,
    .survives_abort = EXPECTATION_YES,
    .needs_window = EXPECTATION_NO,
};

[[nodiscard]]
static int parse_invariants(struct sentence *sentence, struct experiment_expectation *expectation)
{
    if (!sentence_take(sentence, "hold"))
        return sentence_refuse(sentence, "'hold' or 'hold in simulation'");
    expectation->in_simulation = sentence_take(sentence, "in");
    return !expectation->in_simulation || sentence_take(sentence, "simulation")
               ? 0
               : sentence_refuse(sentence, "'simulation'");
}

const struct expectation_type expectation_type_invariants = {
    .beginnings = {{"invariants", " hold"}},
    .parse = parse_invariants,
    .input = INPUT_NODE_STATE,
    .demand = DEMAND_SAFETY,
    .subject = SUBJECT_DATA,
    .fault_free = FAULT_FREE_NOT_NEEDED,
    .preview = PREVIEW_NONE,
    .concerns_data = EXPECTATION_NO,
    .survives_abort = EXPECTATION_YES,
    .needs_window = EXPECTATION_NO,
};

const struct expectation_type expectation_type_command = {
    .beginnings = {{"command", " succeeds"}},
    .only = "this expectation applies only to a workload with a 'command'",
    .workloads = {[EXPERIMENT_COMMAND] = true},
    .input = INPUT_COMMAND,
    .demand = DEMAND_SAFETY,
    .subject = SUBJECT_COMMAND,
    .fault_free = FAULT_FREE_NOT_NEEDED,
    .preview = PREVIEW_NONE,
    .concerns_data = EXPECTATION_YES,
    .survives_abort = EXPECTATION_YES,
    .needs_window = EXPECTATION_NO,
};

const struct expectation_type expectation_type_checks = {
    .beginnings = {{"checks", " pass"}},
    .input = INPUT_CHECKS,
    .demand = DEMAND_SAFETY,
    .subject = SUBJECT_DATA,
    .fault_free = FAULT_FREE_NOT_NEEDED,
    .preview = PREVIEW_NONE,
    .concerns_data = EXPECTATION_YES,
    .survives_abort = EXPECTATION_YES,
    .needs_window = EXPECTATION_NO,
};
