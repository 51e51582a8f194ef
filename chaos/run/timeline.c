#include "chaos/run/timeline.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/audit/audit.h"
#include "chaos/cluster/services.h"
#include "chaos/experiment/defaults.h"
#include "chaos/experiment/format.h"
#include "chaos/experiment/type.h"
#include "chaos/nemesis/external.h"
#include "chaos/run/awaited_writes.h"
#include "chaos/run/localhost.h"
#include "chaos/run/probe_checks.h"
#include "chaos/run/verdicts.h"
#include "chaos/run/wrap.h"
#include "chaos/terminal/signals.h"
#include "chaos/verdict/input.h"
#include "chaos/virtual/stalls.h"
#include "chaos/workload/read_back.h"
#include "proxy/base/array.h"
#include "proxy/base/monotonic.h"

bool run_lacks_load(const struct run *run)
{
    return run->context->options.wrap && !run->context->options.wrap->has_load;
}

bool run_is_supervised(const struct run *run)
{
    const struct run_options *options = &run->context->options;
    const struct experiment *experiment = &run->context->experiment;
    return !cluster_type_of(experiment->cluster.network)->adopts_nodes &&
           (options->wrap || options->page_port ||
            workload_type_of(experiment->workload.kind)->runs_command);
}

/* This runs on one of the observer's threads. */
static void on_role(void *argument, const struct observer_change *change)
{
    struct run *run = argument;
    struct report *report = &run->context->report;
    struct report_role_change entry = {.at_ns = change->at_ns, .node = change->node};
    snprintf(entry.role, sizeof(entry.role), "%s", change->now.role);
    snprintf(entry.term, sizeof(entry.term), "%s", change->now.term);
    snprintf(entry.leader, sizeof(entry.leader), "%s", change->now.leader);
    pthread_mutex_lock(&run->roles_lock);
    ARRAY_APPEND(report->observed.roles, report->observed.role_count, entry);
    pthread_mutex_unlock(&run->roles_lock);
    atomic_store(&run->page.leads[change->node],
                 verdict_is_leader(&run->context->experiment.cluster, change->now.role));
    if (change->has_outdated_term)
        entry.term[0] = '\0';
    events_print_role(&run->printer, change->before.role, &entry);
}

bool run_reports_terms(struct run *run)
{
    const struct observations *observed = &run->context->report.observed;
    bool reports = false;
    pthread_mutex_lock(&run->roles_lock);
    for (size_t i = 0; i < observed->role_count; i++)
        reports |= observed->roles[i].term[0] != '\0';
    pthread_mutex_unlock(&run->roles_lock);
    return reports;
}

/* The observer keeps adding roles, so the checkers get a copy. */
void run_find_failures(void *argument, bool *has_failed)
{
    struct run *run = argument;
    pthread_mutex_lock(&run->roles_lock);
    struct report trial = run->context->report;
    struct observations *observed = &trial.observed;
    if (observed->roles)
        observed->roles =
            memory_copy(observed->roles, observed->role_count, sizeof(*observed->roles));
    pthread_mutex_unlock(&run->roles_lock);
    observed->role_spans =
        run->observer ? observer_copy_spans(run->observer, &observed->role_span_count) : NULL;
    observed->audit = &run->load.audit;
    observed->periods = nemesis_periods(run->nemesis);
    observed->records = nemesis_records(run->nemesis, &observed->record_count);
    observed->exits = nemesis_exits(run->nemesis, &observed->exit_count);
    observed->logs = run->control.logs;
    observed->sidecar_logs = run->control.sidecar_logs;
    trial.verdicts = (struct verdict_findings){0};
    verdicts_check_report(&trial, NULL, NULL);
    for (size_t i = 0; i < trial.verdicts.result_count; i++)
        has_failed[i] = trial.verdicts.results[i].verdict == CHECK_FAIL;
    verdict_findings_free(&trial.verdicts);
    free(observed->role_spans);
    free(observed->roles);
}

static void note_outage(const struct run *run)
{
    const struct periods *periods = nemesis_periods(run->nemesis);
    const struct check_period *now = &periods->items[periods->count - 1];
    if (run->load.clients &&
        check_side_of_group(now->alive, now->membership,
                            run->load.experiment->cluster.node_count) == CHECK_SIDE_MINORITY)
        threads_note_outage(run->load.clients);
}

/* A probe has to meet each fault of a timeline. Random faults are too many for an expensive one, so
 * it is woken only when none is left. */
static void wake_probes(const struct run *run)
{
    const struct periods *periods = nemesis_periods(run->nemesis);
    const struct check_period *now = &periods->items[periods->count - 1];
    if (fault_policy_of(&run->context->experiment)->needs_every_fault || !now->faulty ||
        now->only_restarting)
        load_wake_probes(&run->load);
}

static void on_step(void *argument, const struct nemesis_record *record)
{
    const struct run *run = argument;
    if (run->load.clients)
        threads_set_minority(run->load.clients, nemesis_find_writing_minority(run->nemesis));
    if (run->load.clients && read_back_follows(run->load.experiment, record->step))
        threads_read_back(run->load.clients, record->nodes,
                          step_starts_nodes(record->step->action) ||
                              step_replaces_pods(record->step->action));
    note_outage(run);
    wake_probes(run);
    events_print_step(&run->printer, record, record->evidence);
}

static void on_effect(void *argument, size_t node, const char *evidence)
{
    live_note_effect(((struct run *)argument)->live, node, evidence);
}

static void on_proof(void *argument, const struct nemesis_record *record)
{
    const struct run *run = argument;
    events_print_proof(&run->printer, monotonic_now_ns(), record);
}

static void on_takeover(void *argument, const struct nemesis_record *record, node_set leaders,
                        uint64_t waited_ns)
{
    struct run *run = argument;
    if (leaders && run_reports_terms(run))
        defaults_follow_election(&run->context->experiment, waited_ns);
    events_print_takeover(&run->printer, record, leaders, waited_ns);
}

static void on_exit_by_itself(void *argument, const struct nemesis_exit *exit)
{
    struct run *run = argument;
    events_print_exit(&run->printer, exit);
    live_note_exit(run->live);
    host_disk_look(&run->host_disk, &run->context->report, exit);
    if (exit->is_failure && cluster_check_severd(run->cluster, NULL) == 0)
        experiment_imply(&run->context->experiment, EXPECT_NO_CRASH);
}

/* The user of a wrap is watching. Any other run warns at its end, if the stalls may matter. */
static void on_stall(void *argument, uint64_t now_ns, uint64_t stalled_ns)
{
    struct run *run = argument;
    if (run->has_reported_overload)
        return;
    run->has_reported_overload = true;
    event_log_print(&run->context->event_log, now_ns,
                    run->context->options.wrap ? EVENT_LOG_BAD : EVENT_LOG_PROGRESS,
                    "the machine is overloaded: it did not let Sever or a node run for %.2f s; "
                    "stop other work if nodes time out",
                    (double)stalled_ns / (double)NS_PER_S);
}

/* Sever cannot tell whether a user's command has found a race or has met a timeout of its own.
 * Short stalls still reorder threads, but add little latency. They begin before the command, so
 * that the nodes have caught up by then. */
void run_adjust_stalls(struct run *run)
{
    const struct experiment *experiment = &run->context->experiment;
    if (!experiment->virtual.has_stalls)
        return;
    bool are_short =
        (run->load.experiment && workload_type_of(experiment->workload.kind)->runs_command) ||
        nemesis_expects_command(run->nemesis, 2 * NS_PER_S);
    if (are_short != run->has_short_stalls)
        stalls_shorten(are_short);
    run->has_short_stalls = are_short;
}

/* Returns when the first fault other than an opening delay began, or 0 if none has. */
static uint64_t find_first_fault_ns(const struct run *run)
{
    const struct periods *periods = nemesis_periods(run->nemesis);
    size_t first = periods->count > 1 && periods->items[1].delay_ns ? 2 : 1;
    return first < periods->count ? periods->items[first].begin_ns : 0;
}

static void note_traffic(const struct run *run)
{
    const struct silence_network *network = &run->load.network;
    size_t count = find_first_fault_ns(run) ? 0 : network->node_count * network->node_count;
    bool lacks_pace = false;
    for (size_t i = 0; i < count; i++)
        lacks_pace |= silence_is_too_early(&network->links[i], network->end_ns);
    nemesis_note_traffic(run->nemesis, lacks_pace);
}

/* A worker has no ports, and serves while it sends data as it did before the faults. The random
 * nemesis must know that, because a restart would cure a worker that never reconnects. */
static void note_workers(const struct run *run, node_set *served, node_set *failed)
{
    const struct experiment_cluster *cluster = &run->context->experiment.cluster;
    const struct silence_network *network = &run->load.network;
    const struct periods *periods = nemesis_periods(run->nemesis);
    uint64_t fault_ns = find_first_fault_ns(run);
    /* A sample may still count data from before the latest fault. */
    bool is_fresh =
        network->end_ns > periods->items[periods->count - 1].begin_ns + 2 * SILENCE_SAMPLE_NS;
    bool may_have_workers =
        cluster->is_stack || stack_find_procfile_workers(&run->context->experiment);
    size_t count = may_have_workers && !run->load.clients ? network->node_count : 0;
    for (size_t node = 0; node < count; node++) {
        bool was_busy = false, sends = false, is_busy = false;
        for (size_t to = 0; to < count && !experiment_node_has_ports(cluster, node); to++) {
            const struct silence_link *link = &network->links[node * count + to];
            was_busy |= silence_find_pause_ns(link, fault_ns ?: network->end_ns) > 0;
            is_busy |= silence_find_pause_ns(link, network->end_ns) > 0;
            /* A request may go into a dead connection, so a response is the better evidence. */
            const struct silence_link *back = &network->links[to * count + node];
            link = silence_find_pause_ns(back, fault_ns ?: network->end_ns) ? back : link;
            sends |=
                is_fresh && link->count && link->samples[link->count - 1].at_ns == network->end_ns;
        }
        if (!was_busy)
            continue;
        sends |= node_set_has(services_find_finished(run->cluster), node);
        node_set_put(served, node, sends);
        *failed |= sends || is_busy ? 0 : node_set_of(node);
    }
}

static void note_requests(struct run *run, const struct workload_counts *now)
{
    node_set served = 0, failed = 0;
    for (size_t i = 0; i < run->context->experiment.cluster.node_count; i++) {
        uint64_t failures = now[i].refused + now[i].timed_out + now[i].unknown;
        node_set_put(&served, i, now[i].ok > run->successes[i]);
        node_set_put(&failed, i, failures > run->failures[i]);
        run->successes[i] = now[i].ok;
        run->failures[i] = failures;
    }
    load_note_probes(&run->load, &served, &failed);
    note_workers(run, &served, &failed);
    nemesis_note_requests(run->nemesis, served, failed);
}

/* The roles that the nodes have now are the first ones of the new record. */
static void forget_past(struct run *run)
{
    struct observations *observed = &run->context->report.observed;
    struct event_log *event_log = &run->context->event_log;
    if (live_awaits_step(run->live) || !external_forget_past(run->nemesis))
        return;
    observed->start_ns = nemesis_periods(run->nemesis)->items->begin_ns;
    cluster_control_forget_logs(&run->control);
    if (run->observer)
        observer_forget(run->observer);
    pthread_mutex_lock(&run->roles_lock);
    node_set seen = 0;
    size_t first = observed->role_count;
    for (size_t i = observed->role_count; i-- > 0;) {
        if (node_set_has(seen, observed->roles[i].node))
            continue;
        seen |= node_set_of(observed->roles[i].node);
        observed->roles[--first] = observed->roles[i];
        observed->roles[first].at_ns = observed->start_ns;
    }
    observed->role_count -= first;
    if (first)
        memmove(observed->roles, observed->roles + first,
                observed->role_count * sizeof(*observed->roles));
    pthread_mutex_unlock(&run->roles_lock);
    event_log_restart(event_log, observed->start_ns);
    event_log_print(event_log, observed->start_ns, EVENT_LOG_PLAIN,
                    "the record is full, so it begins again with the faults that are active");
}

static void print_news(struct run *run)
{
    struct text line = {0};
    for (; run->live && live_take_news(run->live, &line); text_clear(&line))
        event_log_print(&run->context->event_log, monotonic_now_ns(), EVENT_LOG_PLAIN, "%s",
                        line.data);
    text_free(&line);
}

static bool recover(struct run *run)
{
    bool is_done = live_recover(run->live);
    if (!is_done && !run->is_recovering)
        event_log_print(
            &run->context->event_log, monotonic_now_ns(), EVENT_LOG_PLAIN,
            "ending the faults and waiting for the nodes; press Ctrl-C again to stop at once");
    run->is_recovering = true;
    return is_done;
}

/* A verdict needs the whole record, so a wrap with a load ends when that is full. */
static bool follow_wrap(struct run *run, const struct run_wrap *wrap)
{
    pthread_mutex_lock(&run->roles_lock);
    size_t role_count = run->context->report.observed.role_count;
    pthread_mutex_unlock(&run->roles_lock);
    bool is_full = run_wrap_is_full(run->context, run->nemesis, role_count);
    if (is_full && wrap->has_load)
        event_log_print(&run->context->event_log, monotonic_now_ns(), EVENT_LOG_PLAIN,
                        "the record is full, so the load ends");
    size_t count;
    const struct nemesis_exit *exits = nemesis_exits(run->nemesis, &count);
    bool ends = wrap->on_tick(wrap->context, run->cluster, run->nemesis,
                              count > run->seen_exits ? &exits[count - 1] : NULL);
    if (is_full && !wrap->has_load)
        forget_past(run);
    nemesis_exits(run->nemesis, &run->seen_exits);
    print_news(run);
    if (wrap->has_load && run->live && signals_ask_to_finish())
        ends = recover(run);
    return ends || (is_full && wrap->has_load);
}

/* Which processes Sever watches depends on the present faults. */
static void adjust_watching(const struct run *run)
{
    const struct periods *periods = nemesis_periods(run->nemesis);
    if (periods->count == 0)
        return;
    const struct check_period *now = &periods->items[periods->count - 1];
    cluster_retest_replicas(run->cluster,
                            nemesis_has_played_faults(run->nemesis) &&
                                audit_watches_replicas(&run->context->experiment, now));
}

static void on_tick(void *argument, uint64_t now_ns, const uint8_t *side)
{
    struct run *run = argument;
    struct workload_counts now[EXPERIMENT_NODES_MAX];
    if (!run->live && run->context->options.page_port && run_is_supervised(run))
        run_page_update(&run->page, run->cluster);
    run_adjust_stalls(run);
    if (!run->load.experiment)
        return; /* The cluster is still starting. */
    run_follow_localhost(run);
    host_disk_watch(&run->host_disk, &run->context->report, now_ns);
    adjust_watching(run);
    note_outage(run);
    load_tick(&run->load, now);
    note_requests(run, now);
    awaited_writes_tick(run);
    note_traffic(run);
    events_print_sides(&run->printer, now_ns, side, now);
    bool has_counts = run->load.clients || run->load.probes[0];
    if (run->live)
        live_turn(run->live, has_counts ? now : NULL);
    run->stops |= run->load.command_ended;
    run->stops |= probe_checks_refuse_unreliable(&run->load, &(struct error){0}) < 0;
    if (run->context->options.wrap && !run->stops)
        run->stops = follow_wrap(run, run->context->options.wrap);
}

void run_begin_timeline(struct run *run, uint64_t start_ns)
{
    const struct experiment *experiment = &run->context->experiment;
    run->context->report.observed.start_ns = start_ns;
    if (!run->context->options.watch) /* A try hears of a bypass in the row that has it. */
        run->context->report.observed.bypass = &run->control.bypasses.reason;
    event_log_set_origin(&run->context->event_log, start_ns);
    struct nemesis_setup setup = {
        .experiment = experiment,
        .cluster = cluster_control_open(&run->control, run->cluster),
        .seed = experiment->seed,
        .start_ns = start_ns,
        .events = {.context = run,
                   .on_step = on_step,
                   .on_effect = on_effect,
                   .on_proof = on_proof,
                   .on_takeover = on_takeover,
                   .on_writes = awaited_writes_end,
                   .on_exit = on_exit_by_itself,
                   .on_stall = on_stall,
                   .on_tick = on_tick},
        .stop = &run->stops,
        .keeps_restarting = run_lacks_load(run),
        .has_single_leader = run->load.baseline.has_single_leader,
    };
    if (run->context->options.origin)
        setup.branch = run->context->options.origin->branch;
    run->nemesis = nemesis_create(&setup);
}

int run_start_observing(struct run *run, struct error *error)
{
    return observer_start(run->cluster, run->context->experiment.cluster.system, on_role, run,
                          &run->observer, error);
}
