/* Each probe runs as a workload of its own (chaos/driver/threads.h). The probes have their own
 * history, which keeps them away from the workload's checkers. */
#include "chaos/run/load.h"

#include <errno.h>
#include <stdio.h>

#include "chaos/audit/workloads.h"
#include "chaos/cluster/load.h"
#include "chaos/cluster/local/activity.h"
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/step/step.h"
#include "chaos/experiment/type.h"
#include "chaos/nemesis/spans.h"
#include "chaos/process/process.h"
#include "chaos/run/probe_checks.h"
#include "proxy/base/array.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/units.h"
#include "proxy/fault/type.h"

/* ---- the command ----------------------------------------------------------------------------- */

/* A bare ACK or FIN does not show that the command has met a scripted network fault, a pause or a
 * kill. The exception is a fault that acts on idle connections. */
static bool needs_significant(const struct load *load)
{
    const struct cluster_rule *rule;
    bool has_idle_fault = false, has_stopped_node = false;
    for (size_t i = 0, record; (rule = nemesis_rule(load->nemesis, i, &record)); i++) {
        if (rule->fault_count && fault_type_of(rule->faults->type)->on_segments)
            has_idle_fault = true;
        else if (rule->is_strict)
            return true;
    }
    for (size_t i = 0; i < load->experiment->cluster.node_count; i++)
        has_stopped_node |= cluster_node_state(load->cluster, i) != CLUSTER_RUNNING;
    return has_stopped_node && !has_idle_fault &&
           fault_policy_of(load->experiment)->needs_every_fault;
}

/* Returns the nodes on which a step may have closed a port. */
static node_set find_closed_nodes(const struct load *load)
{
    const struct periods *periods = nemesis_periods(load->nemesis);
    size_t count;
    const struct nemesis_record *records = nemesis_records(load->nemesis, &count);
    node_set closed = ~periods->items[periods->count - 1].alive;
    for (size_t i = 0; i < count; i++)
        closed |= records[i].held;
    for (size_t i = 0; i < load->experiment->cluster.node_count; i++)
        if (cluster_node_state(load->cluster, i) == CLUSTER_PAUSED)
            node_set_put(&closed, i, false);
    return closed;
}

static void sample_traffic(struct load *load)
{
    uint64_t by_node[EXPERIMENT_NODES_MAX] = {0};
    uint64_t traffic = cluster_count_load_traffic(load->cluster, by_node);
    uint64_t significant = cluster_count_significant_load(load->cluster);
    bool counts = significant > load->significant || !load->needs_significant;
    for (size_t i = 0; i < load->experiment->cluster.node_count; i++) {
        counts |= node_set_has(load->closed_nodes, i) && by_node[i] > load->traffic_by_node[i];
        load->traffic_by_node[i] = by_node[i];
    }
    if (load->sampled_ns && traffic > load->traffic && counts) {
        load->command.had_traffic |= load->faulty;
        ARRAY_APPEND(load->command.traffic_ns, load->command.traffic_count, load->sampled_ns);
    }
    load->traffic = traffic;
    load->significant = significant;
    load->needs_significant = needs_significant(load);
    load->closed_nodes = find_closed_nodes(load);
    load->sampled_ns = monotonic_now_ns();
}

/* A power loss silences its nodes long before the step returns, and a command may send only one
 * packet before it hangs. The traffic since the sample just before the step counts for it. */
static void include_power_loss(struct load *load, const struct nemesis_record *record)
{
    if (record->step->disk.kind != DISK_POWER_OFF || !load->sampled_ns ||
        record->done_ns <= load->sampled_ns)
        return;
    load->sampled_ns = record->done_ns;
    load->faulty = true;
    load->closed_nodes |= record->nodes;
}

/* Reads the command's traffic whenever the faults change, and when the command has ended. If a
 * power loss may follow or threads stall, it does so on every tick. */
static void watch_traffic(struct load *load)
{
    const struct periods *periods = nemesis_periods(load->nemesis);
    size_t count, changes = periods->count;
    const struct nemesis_record *records = nemesis_records(load->nemesis, &count);
    for (size_t i = 0; i < count; i++) {
        changes += records[i].done_ns != 0;
        include_power_loss(load, &records[i]);
        load->met_step |=
            records[i].is_external ? spans_is_fault(&records[i]) : records[i].began_ns != 0;
    }
    if (changes != load->changes || load->command_ended || load->experiment->cluster.has_disks ||
        load->experiment->virtual.has_stalls)
        sample_traffic(load);
    load->changes = changes;
    load->faulty = periods->items[periods->count - 1].faulty;
}

static void poll_command(struct load *load)
{
    uint64_t now_ns = monotonic_now_ns();
    if (!load->started_ns || load->command_ended)
        return;
    load->command_ended = !cluster_poll_load(load->cluster);
    if (!load->command_ended)
        load->seen_ns = now_ns;
    watch_traffic(load);
}

static void count_faults(struct load *load, const struct nemesis *nemesis)
{
    size_t count;
    const struct nemesis_record *records = nemesis_records(nemesis, &count);
    for (size_t i = 0; i < count; i++) {
        const struct nemesis_record *record = &records[i];
        if (!spans_is_fault(record))
            continue;
        if (record->is_external) { /* The command has chosen the moment of its own fault. */
            load->command.faults += record->proof == NEMESIS_PROVED;
            load->command.had_traffic |= record->proof == NEMESIS_PROVED;
            continue;
        }
        bool in_time = record->done_ns && record->done_ns <= load->seen_ns;
        load->command.faults += in_time && record->proof == NEMESIS_PROVED;
        if (!in_time && fault_policy_of(load->experiment)->needs_every_fault &&
            !load->command.unplayed_line)
            load->command.unplayed_line = record->step->line;
    }
}

/* Returns why no fault can be the cause of the command's failure, or NULL. */
static const char *find_defect(struct load *load, int status)
{
    if (process_could_not_execute(status))
        return "because it could not find or execute a program";
    if (!load->met_step)
        return "before any fault was injected";
    return NULL;
}

/* Only a step such as a kill can be the reason for a closed port. */
static bool has_only_network_steps(const struct load *load)
{
    size_t count;
    const struct nemesis_record *records = nemesis_records(load->nemesis, &count);
    for (size_t i = 0; i < count; i++)
        if (!step_changes_network(records[i].step->action))
            return false;
    return !fault_policy_of(load->experiment)->seed_draws_faults;
}

/* A command that was interrupted gets no `ending`, because it has neither succeeded nor failed. */
static void end_command(struct load *load, bool timed_out)
{
    struct check_command *command = &load->command;
    char text[UNITS_TEXT_MAX + 64];
    poll_command(load);
    if (!load->command_ended)
        sample_traffic(load);
    int status = cluster_end_load(load->cluster);
    command->succeeded = load->command_ended && status == 0;
    command->timed_out = !load->command_ended && timed_out;
    command->status = load->command_ended && WIFEXITED(status) ? WEXITSTATUS(status) : -1;
    command->ended_ns = load->seen_ns;
    if (load->command_ended)
        snprintf(command->ending, sizeof(command->ending), "ended after %.2f s (%.50s)",
                 (double)(load->seen_ns - load->started_ns) / (double)NS_PER_S,
                 process_describe_status(status, text, sizeof(text)));
    else if (timed_out)
        snprintf(command->ending, sizeof(command->ending),
                 "did not finish within the duration of %.30s and was killed",
                 units_format_duration(load->experiment->duration_ns, text));
    const char *defect =
        command->ending[0] && !command->succeeded ? find_defect(load, status) : NULL;
    if (defect)
        error_set(&load->broken_command, -EINVAL,
                  "the command failed %s: see " CLUSTER_LOAD_LOG
                  ", and make it pass without faults",
                  defect);
    else if (command->succeeded && has_only_network_steps(load) &&
             cluster_load_was_only_refused(load->cluster))
        error_set(&load->broken_command, -EINVAL,
                  "the command passed, but it found only closed ports: see " CLUSTER_LOAD_LOG
                  ", and check which port it uses");
    load->started_ns = 0;
}

/* The steps at time 0 come first, so that even the command's first connection meets them. */
int load_play(struct load *load, struct nemesis *nemesis, struct error *error)
{
    uint64_t next_ns;
    if (!workload_type_of(load->experiment->workload.kind)->runs_command)
        return nemesis_play(nemesis, error);
    load->nemesis = nemesis;
    int code = nemesis_advance(nemesis, &next_ns, error);
    watch_traffic(load);
    cluster_read_load_totals(load->cluster, load->totals_before);
    if (code == 0)
        code = cluster_start_load(load->cluster, error);
    if (code < 0)
        return code;
    load->started_ns = load->seen_ns = monotonic_now_ns();
    code = nemesis_play(nemesis, error);
    end_command(load, code == 0 && !load->is_wrapped);
    nemesis_prove_outages(nemesis, &load->history, &load->command);
    count_faults(load, nemesis);
    return code;
}

/* ---- clients and probes ---------------------------------------------------------------------- */

/* severd cannot tell probes from Sever's clients, and with `side: node` not always from nodes. */
static bool probes_need_traffic(const struct load *load)
{
    const struct experiment *experiment = load->experiment;
    bool uses_network = false;
    for (size_t i = 0; i < experiment->probe_count; i++)
        uses_network |= !experiment->probes[i].client.on_node;
    return uses_network &&
           (load->is_wrapped || experiment->step_count || experiment->nemesis.is_random) &&
           !experiment_workload_has_clients(&experiment->workload) &&
           experiment->workload.side != EXPERIMENT_WITH_NODE;
}

int load_start(struct load *load, const struct driver_setup *setup, uint64_t *start_ns,
               struct error *error)
{
    int code = 0;
    if (probes_need_traffic(load))
        load->probe_traffic = cluster_count_probe_traffic(load->cluster);
    probe_checks_begin(load);
    uint64_t now_ns = monotonic_now_ns();
    for (size_t i = 0; code == 0 && i < load->experiment->probe_count; i++) {
        struct driver_setup probe = *setup;
        probe.workload = &load->experiment->probes[i].workload;
        probe.sources = NULL;
        probe.pace = load->probe_paces[i];
        cluster_set_up_probe(load->cluster, i, &probe);
        code = threads_start(&probe, &load->probes[i], &now_ns, error);
    }
    code = code ?: probe_checks_refuse_unreliable(load, error);
    struct driver_setup clients = *setup;
    clients.pace = load->client_pace;
    if (code == 0 && experiment_workload_has_clients(setup->workload))
        code = threads_start(&clients, &load->clients, &now_ns, error);
    if (code == 0 && load->clients)
        threads_hold_keys(load->clients, load->experiment);
    if (code == 0)
        *start_ns = load->start_ns = now_ns;
    else
        load_stop(load, true, &(struct report){0});
    return code;
}

void load_tick(struct load *load, struct workload_counts *counts)
{
    size_t nodes = load->experiment->cluster.node_count;
    poll_command(load);
    load_watch_links(load);
    for (size_t node = 0; node < nodes; node++)
        counts[node] = (struct workload_counts){0};
    if (load->clients)
        threads_read_counts(load->clients, counts);
    for (size_t i = 0; !load->clients && i < load->experiment->probe_count; i++) {
        struct workload_counts more[EXPERIMENT_NODES_MAX];
        threads_read_counts(load->probes[i], more);
        for (size_t node = 0; node < nodes; node++) {
            struct workload_counts sum = more[node].reason[0] ? more[node] : counts[node];
            sum.ok = counts[node].ok + more[node].ok;
            sum.refused = counts[node].refused + more[node].refused;
            sum.timed_out = counts[node].timed_out + more[node].timed_out;
            sum.unsent = counts[node].unsent + more[node].unsent;
            counts[node] = sum;
        }
    }
}

/* A health check may pass while the page is broken, and the page may be a static one. A node then
 * serves only while none of its probes fails. */
void load_note_probes(struct load *load, node_set *served, node_set *failed)
{
    const struct experiment *experiment = load->experiment;
    size_t count = experiment->probe_count;
    node_set failing = 0;
    if (!count || !experiment->probes[count - 1].is_ports)
        return;
    for (size_t i = 0; i < count && load->probes[i]; i++) {
        struct workload_counts now[EXPERIMENT_NODES_MAX];
        struct load_tally *tally = &load->tallies[i];
        threads_read_counts(load->probes[i], now);
        for (size_t node = 0; node < experiment->cluster.node_count; node++) {
            uint64_t failures = now[node].refused + now[node].timed_out;
            if (now[node].ok > tally->successes[node] || failures > tally->failures[node])
                node_set_put(&tally->failing, node, failures > tally->failures[node]);
            *served |= now[node].ok > tally->successes[node] ? node_set_of(node) : 0;
            tally->successes[node] = now[node].ok;
            tally->failures[node] = failures;
        }
        failing |= tally->failing;
    }
    *served &= ~failing;
    *failed |= failing;
}

void load_copy_requests(const struct load *load, struct history *copy)
{
    copy->count = 0;
    if (load->clients)
        load->operations->copy_operations(load->clients, copy);
    for (size_t i = 0; !load->clients && i < load->experiment->probe_count; i++)
        load->operations->copy_operations(load->probes[i], copy);
    history_sort(copy);
}

int load_watch_requests(const struct load *load, struct nemesis *nemesis, struct history *copy,
                        struct error *error)
{
    uint64_t until_ns = load->operations->now_ns() + 100 * NS_PER_MS, next_ns;
    int code = 0;
    while (code == 0 && load->operations->now_ns() < until_ns)
        code = nemesis_advance(nemesis, &next_ns, error)
                   ?: nemesis_await_turn(nemesis, next_ns ?: until_ns, error);
    load_copy_requests(load, copy);
    return code ?: probe_checks_refuse_unreliable(load, error);
}

int load_check_output(struct load *load, struct error *error)
{
    enum { BLOCKED_SECONDS_MAX = 10 };
    if (!load->watch || monotonic_now_ns() < load->output_checked_ns + NS_PER_S)
        return 0;
    int node = activity_find_blocked_writer(load->cluster);
    load->output_checked_ns = monotonic_now_ns();
    load->blocked_seconds = node < 0 ? 0 : load->blocked_seconds + 1;
    if (load->blocked_seconds < BLOCKED_SECONDS_MAX)
        return 0;
    watch_note_obstacle(load->watch, RUN_HAS_UNREAD_OUTPUT);
    return error_set(error, -EPIPE,
                     "%s hangs because nothing reads its output: make the launcher read its pipes, "
                     "or send the output to a file",
                     cluster_node_name(load->cluster, (size_t)node));
}

bool load_have_probes_succeeded(const struct load *load)
{
    for (size_t i = 0; i < load->experiment->probe_count; i++) {
        struct workload_counts counts[EXPERIMENT_NODES_MAX];
        uint64_t successes = 0;
        threads_read_counts(load->probes[i], counts);
        for (size_t node = 0; node < load->experiment->cluster.node_count; node++)
            successes += counts[node].ok;
        if (successes == 0)
            return false;
    }
    return true;
}

bool load_has_unique_keys(const struct load *load)
{
    return workload_type_of(load->experiment->workload.kind)->data == WORKLOAD_DATA_UNIQUE_KEYS;
}

void load_set_paused(const struct load *load, bool is_paused)
{
    if (load->clients)
        threads_set_paused(load->clients, is_paused);
    for (size_t i = 0; i < EXPERIMENT_PROBES_MAX && load->probes[i]; i++)
        threads_set_paused(load->probes[i], is_paused);
}

void load_set_steady(const struct load *load, node_set nodes)
{
    if (load->clients)
        load->operations->set_steady(load->clients, nodes);
    for (size_t i = 0; i < EXPERIMENT_PROBES_MAX && load->probes[i]; i++)
        load->operations->set_steady(load->probes[i], nodes);
}

/* An invariant may say that no lock is left. */
bool load_is_idle(const struct load *load)
{
    bool is_idle =
        !load->clients || threads_are_idle(load->clients, load->experiment->audit.invariant);
    for (size_t i = 0; i < EXPERIMENT_PROBES_MAX && load->probes[i]; i++)
        is_idle &= threads_are_idle(load->probes[i], false);
    return is_idle;
}

void load_wake_probes(const struct load *load)
{
    for (size_t i = 0; i < EXPERIMENT_PROBES_MAX && load->probes[i]; i++)
        threads_wake(load->probes[i]);
}

/* Each probe and node gets a client number of its own. A probe that never succeeds is broken,
 * because its first attempt came before any fault. */
static void collect_probe(struct load *load, size_t index, const struct history *own,
                          struct report *report)
{
    const struct history_operation *failed = NULL;
    bool succeeded = false;
    struct error error = {0};
    for (size_t i = 0; i < own->count; i++) {
        struct history_operation operation = own->operations[i];
        succeeded |= operation.outcome == HISTORY_OK;
        failed = failed ? failed : &own->operations[i];
        if (operation.invoke_ns < load->start_ns && operation.outcome == HISTORY_OK)
            load->baseline.probes[index] |=
                node_set_of(nemesis_find_node(&load->experiment->cluster, operation.node));
        if (operation.invoke_ns < load->start_ns)
            continue;
        operation.client += (uint32_t)(index * load->experiment->cluster.node_count);
        operation.process = (uint32_t)(operation.process * load->experiment->probe_count + index);
        history_add(&load->probe_history, &operation);
    }
    for (size_t i = 0; i < own->missed_count; i++)
        history_add_missed(&load->probe_history, &own->missed[i]);
    if (succeeded || !failed || !report || load->experiment->probes[index].is_ports)
        return;
    error_set(&error, -EINVAL, "the probe %s never succeeded; on %s it failed with '%s'",
              failed->key, failed->node, failed->reason);
    report_set_broken_test(report, TEST_PROBE, &error);
}

/* A probe of localhost, for example, bypasses every fault. Probes that have failed are exempt,
 * because they may watch the nodes in another way. */
static void check_probes_reach_nodes(struct load *load, struct report *report)
{
    const struct history *history = &load->probe_history;
    struct error error = {0};
    for (size_t i = 0; i < history->count; i++)
        if (history->operations[i].outcome != HISTORY_OK)
            return;
    if (!history->count || cluster_count_probe_traffic(load->cluster) > load->probe_traffic)
        return;
    error_set(&error, -EINVAL,
              "the probes sent nothing to a node, so no fault could affect them: make them "
              "connect to {address}");
    report_set_run_error(report, &error);
}

static bool end_schedules(struct load *load)
{
    bool is_idle = !load->clients || threads_end_schedule(load->clients);
    for (size_t i = 0; i < load->experiment->probe_count; i++)
        is_idle &= !load->probes[i] || threads_end_schedule(load->probes[i]);
    return is_idle;
}

int load_drain(struct load *load, struct nemesis *nemesis, struct error *error)
{
    int code = 0;
    load->is_draining = true;
    while (code == 0 && !end_schedules(load))
        code = nemesis_supervise(nemesis, 2 * NS_PER_MS, error);
    return code ?: probe_checks_refuse_unreliable(load, error);
}

void load_stop(struct load *load, bool abandon, struct report *report)
{
    const struct experiment *experiment = load->experiment;
    end_schedules(load);

    if (load->clients)
        threads_stop(load->clients, abandon, &load->history);
    load->clients = NULL;
    const struct audit_workload *type = audit_workload_of(&experiment->workload);
    if (type->finish_history)
        type->finish_history(&load->history);
    for (size_t i = 0; i < experiment->probe_count && load->probes[i]; i++) {
        struct history own = {0};
        threads_stop(load->probes[i], abandon, &own);
        load->probes[i] = NULL;
        collect_probe(load, i, &own, abandon ? NULL : report);
        history_free(&own);
        cluster_warn_of_probe(load->cluster, i, &report->verdicts.warnings);
    }
    history_sort(&load->probe_history);
    if (!abandon && probes_need_traffic(load))
        check_probes_reach_nodes(load, report);
    report->observed.history = experiment_workload_has_clients(&experiment->workload)
                                   ? &load->history
                                   : &load->probe_history;
    report->observed.probes = experiment->probe_count ? &load->probe_history : NULL;
    if (load->broken_command.code)
        report_set_broken_test(report, TEST_COMMAND, &load->broken_command);
    report->observed.command = load->command.ending[0] ? &load->command : NULL;
}

void load_free(struct load *load)
{
    for (size_t i = 0; i < load->network.node_count * load->network.node_count; i++)
        free(load->network.links[i].samples);
    free(load->network.links);
    free(load->command.traffic_ns);
    history_free(&load->history);
    history_free(&load->probe_history);
    history_free(&load->audit.requests);
    audit_notes_free(&load->notes);
}
