#include "chaos/verdict/open_ports.h"

#include "chaos/experiment/expect/optional.h"
#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/probes.h"
#include "chaos/nemesis/cluster.h"

static const struct check_period *find_last_period(const struct judge *judge)
{
    return &judge->observed->periods->items[judge->observed->periods->count - 1];
}

/* Returns the nodes that have responded to a successful check after the last fault. A `run` step
 * may be a fault too. A network fault that no step ends lasts until the final checks. */
static node_set find_responders(const struct judge *judge)
{
    const struct check_period *last = find_last_period(judge);
    node_set nodes = 0;
    for (size_t i = 0; i < judge->observed->record_count; i++) {
        const struct nemesis_record *record = &judge->observed->records[i];
        if (!record->step->is_final &&
            (!step_is_check(record->step->action) || last->partitioned || last->degraded))
            nodes = 0;
        else if (judge_command_has_succeeded(record))
            nodes |= record->responders;
    }
    return nodes;
}

/* A fault that selects no single group of nodes, such as a split, may have harmed any of them. */
static node_set find_targets(const struct judge *judge)
{
    node_set nodes = 0;
    for (size_t i = 0; i < judge->observed->record_count; i++) {
        const struct nemesis_record *record = &judge->observed->records[i];
        const struct experiment_step *step = record->step;
        if (step_type_of(step->action)->family != STEP_COMMAND &&
            (!step_ends_fault(step) || step_starts_nodes(step->action)))
            nodes |= record->nodes ?: node_set_all(judge->experiment->cluster.node_count);
    }
    return nodes;
}

static node_set find_servers(const struct judge *judge)
{
    const struct experiment_cluster *cluster = &judge->experiment->cluster;
    node_set nodes = cluster->port_count ? 0 : node_set_all(cluster->node_count);
    for (size_t i = 0; i < cluster->node_count; i++)
        for (size_t k = 0; k < cluster->port_count; k++)
            nodes |= experiment_node_has_port(cluster, i, k) ? node_set_of(i) : 0;
    return nodes & (find_last_period(judge)->alive | find_last_period(judge)->restarting);
}

static void credit_checks(const struct judge *judge,
                          const struct experiment_expectation *expectation, node_set responders,
                          struct check_result *result)
{
    node_set silent = find_servers(judge) & ~responders;
    bool is_tested = !(silent & find_targets(judge));
    struct text names = {0}, others = {0};
    nemesis_append_names(&judge->experiment->cluster, responders, &names);
    nemesis_append_names(&judge->experiment->cluster, silent, &others);
    result->is_waived = !is_tested && expectation_is_optional(expectation);
    if (is_tested || result->is_waived)
        check_result_set(result, CAUSE_NONE, "%s responded to a check after the last fault",
                         text_get(&names));
    else
        check_result_set(result, CAUSE_EXPERIMENT,
                         "not tested: no check got a response from %s after the last fault; add a "
                         "check or a probe; if open ports are enough, write '" OPTIONAL_PREFIX
                         "%s'",
                         text_get(&others), expectation->text);
    if (silent && result->verdict == CHECK_PASS)
        text_append(
            &judge->findings->warnings,
            "no check got a response from %s, so a server that hangs is not noticed there\n",
            text_get(&others));
    text_free(&names);
    text_free(&others);
}

/* The responses to a failed check may all have been errors. */
static const char *explain_missing_evidence(const struct judge *judge)
{
    for (size_t i = 0; i < judge->observed->record_count; i++) {
        const struct nemesis_record *record = &judge->observed->records[i];
        if (step_is_check(record->step->action) && record->proof == NEMESIS_VIOLATED)
            return "a failed check does not show that a server works";
    }
    return expectation_any_examines(judge->experiment, INPUT_CHECKS)
               ? "no check got a response over TCP or UDP after the last fault"
               : "no request was sent";
}

static void doubt_ports(const struct judge *judge, const struct experiment_expectation *expectation,
                        struct check_result *result)
{
    const struct experiment *experiment = judge->experiment;
    struct text advice = {0};
    text_append(&advice, "add a workload or a probe");
    if (experiment->cluster.localhost)
        text_append(&advice, ", as in probes: {home: {get: \"http://localhost:{port}/\"}}");
    else if (experiment->cluster.port_count)
        text_append(&advice, ", as in probes: {home: {get: \"http://{address}:%u/\"}}",
                    experiment->cluster.ports[0].port);
    result->is_waived = expectation_is_optional(expectation);
    if (!result->is_waived) {
        check_result_set(result, CAUSE_EXPERIMENT,
                         "not tested: %s, and a server that hangs keeps its ports "
                         "open; %s; if open ports are enough, write '" OPTIONAL_PREFIX "%s'",
                         explain_missing_evidence(judge), text_get(&advice), expectation->text);
    } else {
        check_result_set(result, CAUSE_NONE,
                         "the nodes were running after the last fault, but only their ports were "
                         "checked, and no request was sent");
        text_append(&judge->findings->warnings, "'%s' cannot notice a server that hangs: %s\n",
                    optional_skip_prefix(expectation->text), text_get(&advice));
    }
    text_free(&advice);
}

void open_ports_qualify(const struct judge *judge, const struct experiment_expectation *expectation,
                        struct check_result *result)
{
    const struct periods *periods = judge->observed->periods;
    if (expectation_type_of(expectation->kind)->demand != DEMAND_EVENTUAL_SERVICE ||
        result->verdict != CHECK_PASS || result->is_waived ||
        !experiment_asks_nothing(judge->experiment))
        return;
    node_set responders = periods && periods->count ? find_responders(judge) : 0;
    if (responders)
        credit_checks(judge, expectation, responders, result);
    else
        doubt_ports(judge, expectation, result);
}

void open_ports_warn(const struct judge *judge)
{
    const struct experiment *experiment = judge->experiment;
    bool accepts_ports = experiment->probe_count > 0 || experiment->cluster.is_stack ||
                         experiment->cluster.leader_line;
    for (size_t i = 0; i < experiment->expectation_count; i++) {
        const struct experiment_expectation *expectation = &experiment->expectations[i];
        accepts_ports |= expectation_is_optional(expectation) &&
                         expectation_type_of(expectation->kind)->demand == DEMAND_EVENTUAL_SERVICE;
    }
    bool has_checked_writes = judge->observed->audit && judge->observed->audit->keys.checked;
    if (!accepts_ports || has_checked_writes || !experiment_lacks_requests(experiment) ||
        expectation_any_examines(experiment, INPUT_LOGS))
        return;
    text_append(
        &judge->findings->warnings,
        "only crashes were checked%s, because the test sent no request for data: record it with "
        "sever wrap and --check COMMAND, or --write and --read\n",
        experiment_name_other_checks(experiment,
                                     expectation_any_examines(experiment, INPUT_TRAFFIC)));
}
