/* Prints the events of a real or simulated run as lines of its event log. */
#include "chaos/run/events.h"

#include <string.h>

#include "chaos/experiment/experiment.h"
#include "chaos/experiment/step/step.h"
#include "chaos/experiment/type.h"
#include "chaos/report/faults.h"
#include "chaos/report/report.h"
#include "chaos/terminal/terminal.h"
#include "chaos/verdict/input.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/units.h"

#define SIDES_INTERVAL_NS NS_PER_S
#define ALL_INTERVAL_NS (5 * NS_PER_S) /* This applies while there is no partition. */

static const char *node_name(const struct event_printer *printer, size_t node)
{
    return printer->experiment->cluster.nodes[node];
}

void events_print_load(struct event_printer *printer, uint64_t start_ns)
{
    const struct experiment *experiment = printer->experiment;
    char duration[UNITS_TEXT_MAX];
    printer->counts_ns = start_ns;
    uint64_t length_ns = experiment->duration_ns - experiment->startup_ns;
    if (!experiment->startup_ns)
        event_log_set_origin(printer->event_log, start_ns);
    if (!length_ns)
        return; /* A wrapped cluster has no duration. */
    for (size_t i = 0; i < experiment->probe_count; i++)
        event_log_print(
            printer->event_log, start_ns, EVENT_LOG_PROGRESS, "probe %s, every %s",
            experiment->probes[i].workload.probe,
            units_format_duration(experiment->probes[i].workload.interval_ns, duration));
    if (workload_type_of(experiment->workload.kind)->runs_command)
        event_log_print(printer->event_log, start_ns, EVENT_LOG_PLAIN,
                        "running %s for at most %s; its output goes to command.log",
                        experiment->workload.command.items[0],
                        units_format_duration(length_ns, duration));
    if (!experiment_workload_has_clients(&experiment->workload))
        return;
    event_log_print(printer->event_log, start_ns, EVENT_LOG_PROGRESS,
                    "%u client%s, %u operations per second in total, for %s",
                    experiment->workload.clients, experiment->workload.clients == 1 ? "" : "s",
                    experiment->workload.rate_per_s, units_format_duration(length_ns, duration));
    event_log_print(
        printer->event_log, start_ns, EVENT_LOG_PROGRESS,
        "counts are operations since the last count (refused: not applied; unknown: possibly "
        "applied)");
}

void events_print_role(const struct event_printer *printer, const char *before,
                       const struct report_role_change *now)
{
    const struct experiment_cluster *cluster = &printer->experiment->cluster;
    const char *name = node_name(printer, now->node), *in_term = now->term[0] ? " in term " : "";
    if (verdict_is_leader(cluster, now->role))
        event_log_print(printer->event_log, now->at_ns, EVENT_LOG_ROLE, "%s is the leader%s%s",
                        name, in_term, now->term);
    else if (verdict_is_leader(cluster, before))
        event_log_print(printer->event_log, now->at_ns, EVENT_LOG_ROLE,
                        "%s stepped down: its role is %s%s%s", name, now->role, in_term, now->term);
}

void events_print_step(const struct event_printer *printer, const struct nemesis_record *record,
                       const char *evidence)
{
    bool ends = step_ends_fault(record->step) && !record->step->changes_address;
    bool named = record->step->name[0] && !ends;
    struct text description = {0};
    if (printer->event_log->is_brief)
        report_describe_fault(record, &description);
    else /* Scripts match the full form, in which the evidence follows the nodes. */
        text_append(&description, "%s", record->description);
    event_log_print(printer->event_log, record->done_ns, ends ? EVENT_LOG_HEAL : EVENT_LOG_FAULT,
                    "%s%s%s%s%s%s", text_get(&description), named ? " (" : "",
                    named ? record->step->name : "", named ? ")" : "", evidence ? ": " : "",
                    evidence ? evidence : "");
    text_free(&description);
    if (record->postponed_ns >= 5 * NS_PER_MS) /* Less would be printed as 0.00 s. */
        event_log_print(
            printer->event_log, record->done_ns, EVENT_LOG_PROGRESS,
            "this step ended %.2f s late, so the rest of the timeline is postponed by as much",
            (double)record->postponed_ns / (double)NS_PER_S);
    char limit[UNITS_TEXT_MAX];
    if (record->successors)
        event_log_print(printer->event_log, record->done_ns, EVENT_LOG_PROGRESS,
                        "the timeline halts until another node leads; this fault lasts at most %s",
                        units_format_duration(record->step->limit_ns, limit));
}

void events_print_takeover(const struct event_printer *printer, const struct nemesis_record *record,
                           node_set leaders, uint64_t waited_ns)
{
    event_log_print(printer->event_log, record->done_ns + waited_ns, EVENT_LOG_PROGRESS,
                    "%s has taken over after %.2f s",
                    leaders ? node_name(printer, node_set_first(leaders)) : "no other node",
                    (double)waited_ns / (double)NS_PER_S);
}

void events_print_proof(const struct event_printer *printer, uint64_t at_ns,
                        const struct nemesis_record *record)
{
    bool proved = record->proof == NEMESIS_PROVED;
    /* Random faults are many, and the journal has their evidence. */
    if (!fault_policy_of(printer->experiment)->needs_every_fault &&
        step_type_of(record->step->action)->on_failure != STEP_BLOCKS_PASS)
        return;
    /* A log has no status line, in which a terminal shows that the fault took effect. */
    const struct event_log *log = printer->event_log;
    bool is_kept = log->is_brief && log->out && !terminal_is_interactive(log->out);
    enum event_log_kind kind = is_kept ? EVENT_LOG_GOOD : EVENT_LOG_PROGRESS;
    event_log_print(printer->event_log, at_ns, proved ? kind : EVENT_LOG_BAD, "%s: %s: %s",
                    record->description, nemesis_proof_word(record), record->evidence);
}

void events_print_exit(const struct event_printer *printer, const struct nemesis_exit *exit)
{
    event_log_print(printer->event_log, exit->at_ns, EVENT_LOG_BAD, "%s %s",
                    node_name(printer, exit->node), exit->what);
}

/* Prints the outcomes on each side since the previous count, and starts a new count. */
static void print_counts(struct event_printer *printer, uint64_t now_ns, enum event_log_kind kind,
                         const struct workload_counts *now)
{
    struct text line = {0};
    size_t count = printer->experiment->cluster.node_count;
    report_append_sides((const char (*)[RULESET_NAME_MAX])printer->experiment->cluster.nodes, count,
                        printer->side, printer->counts, now, &line);
    if (line.length && (printer->experiment->probe_count ||
                        experiment_workload_has_clients(&printer->experiment->workload)))
        event_log_print(printer->event_log, now_ns, kind, "%s", text_get(&line));
    text_free(&line);
    memcpy(printer->counts, now, sizeof(*now) * count);
    printer->counts_ns = now_ns;
}

/* Returns whether other sides of the partition have served than in its previous count. */
static bool note_serving_sides(struct event_printer *printer, const struct workload_counts *now)
{
    uint64_t before = printer->serving_sides;
    printer->serving_sides = 0;
    for (size_t i = 0; i < printer->experiment->cluster.node_count; i++)
        if (now[i].ok > printer->counts[i].ok)
            printer->serving_sides |= UINT64_C(1) << printer->side[i];
    return printer->serving_sides != before;
}

void events_print_sides(struct event_printer *printer, uint64_t now_ns, const uint8_t *side,
                        const struct workload_counts *now)
{
    static const uint8_t none[EXPERIMENT_NODES_MAX];
    bool partitioned = memcmp(printer->side, none, sizeof(none)) != 0;
    bool changed = memcmp(side, printer->side, sizeof(printer->side)) != 0;
    uint64_t interval_ns = partitioned ? SIDES_INTERVAL_NS : ALL_INTERVAL_NS;
    if (changed || now_ns - printer->counts_ns >= interval_ns) {
        bool is_news = partitioned && !changed && !printer->experiment->nemesis.is_random &&
                       note_serving_sides(printer, now);
        print_counts(printer, now_ns, is_news ? EVENT_LOG_PLAIN : EVENT_LOG_PROGRESS, now);
    }
    if (changed)
        printer->serving_sides = UINT64_MAX;
    memcpy(printer->side, side, sizeof(printer->side));
}

void events_print_audit(const struct event_printer *printer, const struct check_audit *audit,
                        const struct history_final *final)
{
    double seconds = (double)(audit->ended_ns - audit->began_ns) / (double)NS_PER_S;
    size_t nodes = node_set_count(audit->read);
    if (final->read)
        event_log_print(printer->event_log, final->at_ns, EVENT_LOG_PROGRESS,
                        "final read: %zu elements read on %s in %.2f s", final->count, final->node,
                        (double)(final->at_ns - audit->began_ns) / (double)NS_PER_S);
    if (nodes)
        event_log_print(printer->event_log, audit->ended_ns, EVENT_LOG_PROGRESS,
                        "audit: read the data of %zu node%s in %.2f s", nodes,
                        nodes == 1 ? "" : "s", seconds);
    if (audit->violation[0])
        event_log_print(printer->event_log, audit->ended_ns, EVENT_LOG_BAD, "audit: %s",
                        audit->violation);
    if (audit->outage[0] && !audit->has_vanished)
        event_log_print(printer->event_log, audit->ended_ns, EVENT_LOG_BAD, "audit: %s",
                        audit->outage);
}
