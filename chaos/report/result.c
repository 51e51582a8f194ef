/* Condenses the report of a run into its result. */
#include <inttypes.h>
#include <string.h>

#include "chaos/check/log_search.h"
#include "chaos/check/violation.h"
#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/step/disk.h"
#include "chaos/experiment/type.h"
#include "chaos/experiment/variables.h"
#include "chaos/nemesis/cluster.h"
#include "chaos/report/blame.h"
#include "chaos/report/json_fields.h"
#include "chaos/report/loss_interval.h"
#include "chaos/report/power_losses.h"
#include "chaos/report/report.h"
#include "chaos/report/warnings.h"
#include "chaos/try/checks/tally.h"
#include "chaos/verdict/causes.h"
#include "chaos/verdict/failover.h"
#include "chaos/verdict/input.h"
#include "chaos/verdict/shortfalls.h"
#include "chaos/verdict/signature.h"
#include "chaos/verdict/stalls.h"
#include "proxy/base/array.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/plain.h"

/* A program may take this long to exit after one of its processes has crashed. */
#define WIND_DOWN_NS (2 * NS_PER_S)

static void append_counts(const struct report *report, struct text *out)
{
    struct workload_counts counts = {0};
    size_t watchdogs = 0;
    const struct history *history = report->observed.history;
    if (!history || history->count == 0)
        return;
    for (size_t i = 0; i < history->count; i++) {
        workload_count(&counts, &history->operations[i]);
        watchdogs += experiment_workload_has_clients(&report->experiment->workload) &&
                     history->operations[i].client >= report->experiment->workload.clients;
    }
    text_append(out, "%zu operations: %" PRIu64 " ok, %" PRIu64 " refused, %" PRIu64 " unknown",
                history->count, counts.ok, counts.refused, counts.unknown);
    if (counts.timed_out)
        text_append(out, ", %" PRIu64 " timed out without effect", counts.timed_out);
    text_append(out, "\n");
    if (watchdogs)
        text_append(
            out, "%zu of them were sent by extra clients, to a node whose own clients were %s\n",
            watchdogs, report->experiment->workload.fails_over ? "waiting or gone" : "all waiting");
    if (history_count_blocked(history))
        text_append(out,
                    "%zu more were due but never started, because their client was still waiting\n",
                    history_count_blocked(history));
}

static void append_probe_counts(const struct report *report, struct text *out)
{
    size_t ok = 0;
    if (!report->observed.probes || report->observed.probes == report->observed.history)
        return;
    for (size_t i = 0; i < report->observed.probes->count; i++)
        ok += report->observed.probes->operations[i].outcome == HISTORY_OK;
    text_append(out, "%zu probes: %zu ok, %zu failed (see probes.html)\n",
                report->observed.probes->count, ok, report->observed.probes->count - ok);
}

static void append_unproved(const struct report *report, struct text *out)
{
    for (size_t i = 0; i < report->observed.record_count; i++) {
        const struct nemesis_record *record = &report->observed.records[i];
        if (report_step_obstructs(report, record))
            plain_append_line(out, "%s  line %u, %s: %s", nemesis_proof_word(record),
                              record->step->line, record->step->text,
                              record->evidence ? record->evidence : "no effect was observed");
    }
}

static void append_harmless(const struct report *report, struct text *out)
{
    size_t steps = 0, harmless = 0;
    bool has_external = false;
    for (size_t i = 0; i < report->observed.record_count; i++) {
        const struct nemesis_record *record = &report->observed.records[i];
        steps += record->proof != NEMESIS_NOT_NEEDED;
        has_external |= record->is_external && record->proof == NEMESIS_UNPROVED;
        harmless += record->proof == NEMESIS_UNPROVED && !report_step_obstructs(report, record);
    }
    bool is_bypassed = report->observed.bypass && report->observed.bypass->length;
    if (harmless)
        text_append(out, "%zu of %zu steps had no effect%s\n", harmless, steps,
                    has_external || is_bypassed ? "" : ", which is normal for random faults");
}

/* A node has joined or left when its membership is certain again, and differs from before. */
static void append_membership(const struct report *report, struct text *out)
{
    const struct experiment_cluster *cluster = &report->experiment->cluster;
    const struct periods *periods = report->observed.periods;
    size_t changes = 0;
    if (!cluster->membership.is_described || !periods || periods->count == 0)
        return;
    node_set first = node_set_all(cluster->node_count - cluster->membership.spares);
    node_set members = first, uncertain = 0;
    for (size_t i = 0; i < periods->count; i++) {
        uncertain = 0;
        for (size_t node = 0; node < cluster->node_count; node++) {
            uint8_t now = periods->items[i].membership[node];
            bool differs = now == (node_set_has(members, node) ? CHECK_NO_MEMBER : CHECK_MEMBER);
            uncertain |= (now == CHECK_MAYBE_MEMBER) ? node_set_of(node) : 0;
            members ^= differs ? node_set_of(node) : 0;
            changes += differs;
        }
    }
    if (changes) {
        text_append(out, "the membership changed %zu time%s, from ", changes,
                    changes == 1 ? "" : "s");
        nemesis_append_names(cluster, first, out);
    }
    text_append(out, changes ? " to " : "the membership remained ");
    nemesis_append_names(cluster, members, out);
    text_append(out, "%s", uncertain ? "; a change was unfinished for " : "");
    nemesis_append_names(cluster, uncertain, out);
    text_append(out, "\n");
}

static uint64_t count_leader_changes(const struct report *report)
{
    uint64_t changes = 0;
    size_t leader = SIZE_MAX;
    for (size_t i = 0; i < report->observed.role_count; i++) {
        const struct report_role_change *change = &report->observed.roles[i];
        if (!verdict_is_leader(&report->experiment->cluster, change->role))
            continue;
        changes += leader != SIZE_MAX && change->node != leader &&
                   change->at_ns > report->observed.start_ns;
        leader = change->node;
    }
    return changes;
}

/* Returns the fault's name in a random nemesis, or else its name in a timeline. A timeline's
 * reset_peer keeps that name, which scripts may read. */
static const char *kind_name(const struct nemesis_record *record)
{
    const struct experiment_step *step = record->step;
    if (experiment_nemesis_kind_of(step) != NEMESIS_KINDS &&
        (record->owned_step || step->fault.type != RULESET_RESET_PEER))
        return experiment_nemesis_kind_name(experiment_nemesis_kind_of(step));
    return step_has_link_fault(step->action) ? ruleset_fault_type_name(step->fault.type)
                                             : step_action_name(step->action);
}

static json_t *count_faults(const struct report *report)
{
    json_t *faults = json_object();
    for (size_t i = 0; i < report->observed.record_count; i++) {
        const struct experiment_step *step = report->observed.records[i].step;
        if (!report->observed.records[i].done_ns ||
            (step_ends_fault(step) && !step->changes_address) || step_is_check(step->action))
            continue;
        const char *name = kind_name(&report->observed.records[i]);
        json_int_t count = json_integer_value(json_object_get(faults, name));
        json_object_set_new(faults, name, json_integer(count + 1));
    }
    return faults;
}

static json_t *encode_names(const struct report *report, node_set nodes)
{
    json_t *names = json_array();
    for (size_t i = 0; i < report->experiment->cluster.node_count; i++)
        if (node_set_has(nodes, i))
            json_array_append_new(names, json_string(report->experiment->cluster.nodes[i]));
    return names;
}

static struct tally count_findings(const struct observations *observed,
                                   const struct check_keys *keys)
{
    struct tally_source source = {
        .start_ns = observed->start_ns,
        .writes = {.is_counted = keys->is_audited, .checked = keys->checked, .lasting = keys->lost},
        .surplus = keys->is_audited ? keys->surplus : nullptr,
        .has_split_brain = keys->split_off != 0};
    if (observed->history->final.read) {
        struct check_set set = {0};
        check_set(observed->history, &set);
        source.writes = (struct finding_tally){
            .is_counted = true, .checked = set.acknowledged, .lasting = set.lost};
    }
    for (enum check_anomaly_kind kind = 0; kind < ANOMALY_KINDS; kind++)
        source.anomalies[kind] =
            (struct finding_tally){.passing = keys->anomalies[kind].count,
                                   .passing_origins = keys->anomalies[kind].origins};
    return tally_count(&source);
}

static json_t *encode_audit(const struct report *report, const struct check_audit *audit)
{
    json_t *object = json_pack("{s:b, s:o, s:o}", "serves", audit->service == CHECK_SERVICE_RESUMED,
                               "read", encode_names(report, audit->read), "lacking",
                               encode_names(report, audit->lacking));
    if (report->observed.closed)
        json_object_set_new(object, "closed", encode_names(report, report->observed.closed));
    if (audit->keys.is_audited)
        json_object_set_new(
            object, "writes_acknowledged",
            json_integer((json_int_t)audit->keys.acknowledged + (json_int_t)audit->keys.unsampled));
    const struct tally tally = count_findings(&report->observed, &audit->keys);
    tally_encode(&tally, TALLY_AT_END, object);
    return object;
}

static struct result_violation describe_violation(const struct report *report,
                                                  const struct check_violation *found)
{
    struct result_violation violation = {
        .status = found->status,
        .time_ns = found->at_ns ? (int64_t)(found->at_ns - report->observed.start_ns) ?: 1 : 0,
        .signature = signature_of(found->message, &report->experiment->cluster),
        .sample = found->sample,
        .other_checks = found->other_checks,
        .is_covered = found->is_covered};
    text_append(&violation.kind, "%s", found->kind ?: "");
    text_append(&violation.node, "%s", found->node);
    text_append(&violation.message, "%s", found->message);
    if (found->line)
        text_append(&violation.signature, "%s(the check on line %u)", *found->message ? " " : "",
                    found->line);
    for (size_t i = 0; i < report->observed.record_count; i++)
        violation.blocking_steps += report_step_obstructs(report, &report->observed.records[i]);
    return violation;
}

static void quote_responses(const struct text *responses, struct text *out)
{
    size_t end = 0;
    for (size_t lines = 0; end < responses->length && lines < LOG_SEARCH_QUOTED_LINES; end++)
        lines += responses->data[end] == '\n';
    if (end)
        text_append(out, "  The first lines of responses.log are:\n");
    log_search_quote(text_get(responses), end, LOG_SEARCH_QUOTED_LINES, out);
}

/* Such an expectation fails because the faults did too little, so none of them is guilty. */
static bool demands_harm(const struct experiment_expectation *expectation)
{
    if (expectation->at_most)
        return expectation_is_share(expectation);
    return expectation_type_of(expectation->kind)->counts_losses && expectation->count;
}

/* A control run may confirm any of the shortfalls, and each has its own time and suspects. */
static void blame_shortfalls(const struct report *report, const struct check_shortfalls *all,
                             const struct result_expectation *item)
{
    for (size_t i = 0; i < all->count && all->items[i].from_ns; i++) {
        struct result_expectation own = *item;
        own.violation = (struct result_violation){
            .time_ns = (int64_t)(all->items[i].from_ns - report->observed.start_ns) ?: 1};
        text_append(&own.violation.node, "%s",
                    report->experiment->cluster.nodes[all->items[i].node]);
        blame_find_faults(report, NULL, &own);
        json_object_set_new(json_array_get(json_object_get(item->shortfalls, "items"), i),
                            "violation", result_violation_encode(&own.violation));
        result_violation_free(&own.violation);
    }
}

static struct result_expectation describe_expectation(const struct report *report, size_t index)
{
    struct result_expectation item = {.cause = CAUSE_ABORTED};
    text_append(&item.text, "%s", report->experiment->expectations[index].text);
    if (!report->verdicts.results)
        return item;
    const struct check_result *found = &report->verdicts.results[index];
    item.is_checked = true;
    item.is_implied = report->experiment->expectations[index].is_implied &&
                      !fault_policy_of(report->experiment)->demands_full_recovery;
    item.subject = judge_subject(&report->experiment->expectations[index], &report->observed);
    item.dependencies = judge_dependencies(&report->experiment->expectations[index]);
    if (strcmp(found->violation.kind ?: "", "crash") == 0)
        item.dependencies |= TEST_JOB; /* The node may be a job that the file does not declare. */
    item.may_be_race = found->may_be_race;
    item.needs_baseline = found->shortfalls.count > 0;
    item.shortfalls = item.needs_baseline ? shortfalls_encode(report->experiment, found) : NULL;
    item.is_waived = found->is_waived;
    item.doubts_client = found->doubts_client;
    item.verdict = found->verdict;
    item.cause = found->cause;
    item.is_explained = found->explained;
    item.has_violation = found->verdict == CHECK_FAIL;
    if (item.has_violation || item.doubts_client || item.needs_baseline)
        item.violation = describe_violation(report, &found->violation);
    if (!demands_harm(&report->experiment->expectations[index]))
        blame_find_faults(report, NULL, &item);
    blame_shortfalls(report, &found->shortfalls, &item);
    text_append(&item.summary, "%s", found->summary);
    if (found->headline[0])
        text_append(&item.headline, "%s", found->headline);
    text_append(&item.log, "%s", text_get(&found->log));
    if (item.has_violation && strcmp(found->violation.kind ?: "", "corrupt-value") == 0)
        quote_responses(&report->observed.responses, &item.log);
    item.evidence = found->evidence_count ? json_array() : NULL;
    for (size_t k = 0; k < found->evidence_count; k++)
        json_array_append_new(item.evidence, json_integer((json_int_t)found->evidence[k]));
    return item;
}

/* Returns whether a process of the node crashed just before, and the node has not exited since. */
static bool ends_earlier_crash(const struct check_timeline *timeline, size_t index)
{
    const struct check_crash *crash = &timeline->crashes[index], *earlier = NULL;
    for (size_t i = 0; i < index; i++)
        earlier = timeline->crashes[i].node == crash->node ? &timeline->crashes[i] : earlier;
    for (size_t i = 0; earlier && i < timeline->count; i++) {
        const struct check_period *period = &timeline->periods[i];
        if (period->end_ns > earlier->at_ns && period->begin_ns < crash->at_ns &&
            period->exit[crash->node] != CHECK_EXIT_NONE)
            return false;
    }
    return earlier && crash->at_ns <= earlier->at_ns + WIND_DOWN_NS;
}

static void add_other_crashes(const struct report *report, const struct result_expectation *first,
                              struct run_result *result)
{
    struct verdict_input input =
        verdict_input_create(&report->experiment->cluster, &report->observed);
    for (size_t i = 1; i < input.timeline.crash_count; i++) {
        const struct check_crash *crash = &input.crashes[i];
        if (ends_earlier_crash(&input.timeline, i))
            continue;
        struct check_result found = {0};
        violation_set_crash(&(struct checker){.timeline = &input.timeline, .result = &found},
                            crash);
        struct result_expectation item = {.verdict = CHECK_FAIL,
                                          .cause = CAUSE_VIOLATION,
                                          .has_violation = true,
                                          .violation =
                                              describe_violation(report, &found.violation)};
        text_append(&item.text, "%s", text_get(&first->text));
        text_append(&item.summary, "%s crashed at %.2f s, after another crash: %s",
                    found.violation.node,
                    (double)(int64_t)(crash->at_ns - report->observed.start_ns) / 1e9, crash->what);
        blame_find_faults(report, NULL, &item);
        causes_add_crash(result, item);
    }
    verdict_input_free(&input);
}

static json_t *encode_baseline(const struct report *report, const struct check_baseline *baseline)
{
    const struct experiment *experiment = report->experiment;
    json_t *nodes = json_object();
    for (size_t i = 0; i < experiment->cluster.node_count; i++) {
        json_t *probes = json_array();
        for (size_t k = 0; k < experiment->probe_count; k++)
            if (node_set_has(baseline->probes[k], i))
                json_array_append_new(probes, json_string(experiment->probes[k].workload.probe));
        json_t *node = json_pack(
            "{s:I, s:b, s:b, s:o, s:o, s:o*}", "start_ns", (json_int_t)baseline->start_ns[i],
            "reads", node_set_has(baseline->reads, i), "writes", node_set_has(baseline->writes, i),
            "probes", probes, "requests", shortfalls_encode_rates(experiment, baseline, i),
            "finished", node_set_has(report->observed.finished, i) ? json_true() : NULL);
        json_object_update_new(node, shortfalls_encode_links(experiment, baseline, i));
        json_object_set_new(nodes, experiment->cluster.nodes[i], node);
    }
    return json_pack(
        "{s:b, s:b, s:o, s:o*}", "leader", baseline->has_leader, "reads_own_write",
        baseline->reads_own_write, "nodes", nodes, "repeatable_commands",
        shortfalls_encode_commands(report->observed.records, report->observed.record_count));
}

/* Such a failure already tells the user that no node took over. */
static bool has_failed_without_leader(const struct report *report)
{
    const struct periods *periods = report->observed.periods;
    node_set all = node_set_all(report->experiment->cluster.node_count);
    bool is_node_down = all & ~periods->items[periods->count - 1].alive;
    for (size_t i = 0; is_node_down && i < report->verdicts.result_count; i++) {
        const struct expectation_type *type =
            expectation_type_of(report->experiment->expectations[i].kind);
        bool demands_service =
            type->demand == DEMAND_RECOVERY || type->demand == DEMAND_EVENTUAL_SERVICE;
        if (demands_service && report->verdicts.results[i].verdict == CHECK_FAIL)
            return true;
    }
    return false;
}

/* Adds what the rules for control runs, searches and suites need to know. */
static void add_facts(const struct report *report, struct run_result *result)
{
    const struct observations *observed = &report->observed;
    const struct verdict_findings *findings = &report->verdicts;
    enum failover failover = failover_find(&report->experiment->cluster, observed);
    result->failover = failover;
    if (failover_warning(failover) && !has_failed_without_leader(report))
        text_append(&result->warnings, "%s\n", failover_warning(failover));
    result->is_complete = observed->periods && findings->results;
    result->ends_in_outage = observed->audit && (observed->audit->serves_in_part ||
                                                 observed->audit->service == CHECK_SERVICE_LOST ||
                                                 observed->audit->service == CHECK_SERVICE_NEVER);
    result->has_lost_data = observed->audit && observed->audit->violation[0];
    if (observed->audit && !report->experiment->startup_ns)
        result->baseline = encode_baseline(report, &observed->audit->baseline);
    for (size_t i = 0; i < observed->exit_count; i++)
        result->crashes += !observed->exits[i].excused;
    verdict_note_overload(report->experiment, observed, result);
    for (size_t i = 0; findings->results && i < findings->result_count; i++) {
        result->conditions.met |= findings->results[i].conditions.met;
        result->conditions.missed |= findings->results[i].conditions.missed;
    }
    for (size_t i = 0; i < findings->suspect_count; i++) {
        struct test_suspect copy = findings->suspects[i];
        copy.log = NULL;
        copy.reason = copy.message = (struct text){0};
        text_append(&copy.message, "%s", text_get(&findings->suspects[i].message));
        text_append(&copy.reason, "%s", text_get(&findings->suspects[i].reason));
        ARRAY_APPEND(result->suspects, result->suspect_count, copy);
    }
    for (size_t i = 0; i < observed->record_count; i++) {
        const struct nemesis_record *record = &observed->records[i];
        if (!judge_command_has_succeeded(record))
            continue;
        result->succeeded_steps = result->succeeded_steps ?: json_array();
        json_array_append_new(result->succeeded_steps,
                              json_integer((json_int_t)judge_step_id(observed, record)));
    }
}

json_t *report_drawn_values(const struct experiment *experiment, uint64_t seed)
{
    json_t *places = experiment->draw_count ? json_array() : NULL;
    for (size_t i = 0; places && i < experiment->draw_count; i++)
        json_array_append_new(
            places, json_integer((json_int_t)variables_draw_index(&experiment->draws[i], seed)));
    return places;
}

/* Each cause of a failure gets a few lines about the power loss that may explain it. */
static void describe_power_losses(const struct report *report, const json_t *interval,
                                  struct run_result *result)
{
    if (!report->directory || !causes_find_first(result))
        return;
    json_t *losses = power_losses_read(report->directory_fd, report->observed.start_ns);
    for (size_t i = 0; i < result->expectation_count; i++) {
        struct result_expectation *item = &result->expectations[i];
        if (!item->has_violation || causes_find_lead(result, item) != item)
            continue;
        const json_t *loss = power_losses_find_candidate(losses, text_get(&item->violation.node),
                                                         item->violation.time_ns, interval);
        bool is_vague = power_loss_is_candidate(loss, interval, item->violation.time_ns);
        if (!power_loss_append_brief(loss, is_vague ? interval : NULL, &item->log)) {
            loss_interval_append_damage(report, interval, item->violation.time_ns, &item->log);
            continue;
        }
        blame_find_faults(report, loss, item);
        if (interval && !is_vague)
            text_append(&item->log, "  'sever shrink' tells whether the failure needs it.\n");
        if (result->is_virtual)
            text_append(
                &item->log,
                "  'sever debug --export' saves the files from before and after the power loss.\n");
    }
    json_decref(losses);
}

/* The checkers know neither the kinds of the faults nor what they did to the disks. */
static void explain_losses(const struct report *report, struct run_result *result)
{
    json_t *interval = loss_interval_encode(report);
    for (size_t i = 0; interval && i < result->expectation_count; i++) {
        struct result_violation *violation = &result->expectations[i].violation;
        if (result->expectations[i].subject == SUBJECT_CRASH ||
            violation->time_ns != (int64_t)number_of(interval, "estimate_ns"))
            continue;
        violation->time_ns = (int64_t)number_of(interval, "time_ns");
        blame_find_faults(report, NULL, &result->expectations[i]);
        if (result->expectations[i].has_violation)
            loss_interval_append_series(interval, &result->expectations[i].log);
    }
    describe_power_losses(report, interval, result);
    json_decref(interval);
}

static bool drew_unsynced_start(const struct report *report)
{
    const struct experiment *experiment = report->experiment;
    bool lost_power = false;
    for (size_t i = 0; i < report->observed.record_count; i++)
        lost_power |= step_cuts_power(report->observed.records[i].step);
    return lost_power && experiment->cluster.has_disks &&
           !cluster_mode_of(report->options.mode)->is_model &&
           experiment->cluster.disk_start == DISK_START_DRAWN &&
           !experiment_has_synced_start(experiment);
}

struct run_result report_result(const struct report *report)
{
    const struct observations *observed = &report->observed;
    const struct verdict_findings *findings = &report->verdicts;
    struct run_result result = {
        .seed = report->options.seed,
        .is_model = cluster_mode_of(report->options.mode)->is_model,
        .is_virtual = cluster_mode_of(report->options.mode)->runs_in_guest,
        .expectation_count = report->experiment->expectation_count,
        .operations = observed->history ? observed->history->count : 0,
        .operations_never_begun = observed->history ? history_count_blocked(observed->history) : 0,
        .faults_without_effect = report_count_unproved(report),
        .leader_changes = count_leader_changes(report),
        .duration_ns =
            observed->end_ns > observed->start_ns ? observed->end_ns - observed->start_ns : 0,
        .faults = count_faults(report),
        .drew_unsynced_start = drew_unsynced_start(report),
        .thread_stalls = observed->thread_stalls,
    };
    result.expectations =
        memory_allocate_zeroed(result.expectation_count + 1, sizeof(*result.expectations));
    for (size_t i = 0; i < result.expectation_count; i++)
        result.expectations[i] = describe_expectation(report, i);
    text_append(&result.name, "%s", report->experiment->name);
    text_append(&result.directory, "%s", report->directory ?: "");
    text_append(&result.run_error, "%s", findings->run_error);
    text_append(&result.run_error_summary, "%s", findings->run_error_summary);
    warnings_append_distinct(text_get(&findings->warnings), &result.warnings);
    text_append(&result.explanation, "%s", text_get(&findings->explanation));
    text_append(&result.client_output, "%s", text_get(&observed->clients));
    if (report->options.file)
        report_append_command(report, &result.again);
    if (report->options.file && result.is_model)
        report_append_real_command(report, &result.real);
    if (observed->audit && observed->audit->service != CHECK_SERVICE_NOT_AUDITED)
        result.audit = encode_audit(report, observed->audit);
    append_unproved(report, &result.blocking_steps);
    if (findings->lacks_fault_kind && !result.blocking_steps.length)
        result.run_error_cause = CAUSE_DRAWN_FAULTS;
    append_counts(report, &result.overview);
    append_probe_counts(report, &result.overview);
    append_harmless(report, &result.overview);
    append_membership(report, &result.overview);
    add_facts(report, &result);
    verdict_discount_broken(&result);
    verdict_blame_stalls(observed, &result);
    for (size_t i = 0; result.crashes > 1 && i < result.expectation_count; i++)
        if (result.expectations[i].subject == SUBJECT_CRASH &&
            result.expectations[i].verdict == CHECK_FAIL)
            add_other_crashes(report, &result.expectations[i], &result);
    explain_losses(report, &result);
    verdict_warn_of_overload(observed, &result);
    result.drawn = report_drawn_values(report->experiment, result.seed);
    return result;
}

enum verdict_outcome report_decide(const struct report *report)
{
    struct run_result result = report_result(report);
    enum verdict_outcome outcome = verdict_of_run(&result);
    run_result_free(&result);
    return outcome;
}
