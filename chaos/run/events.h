/* Prints the events of a run to its event log, in the same way for real and simulated runs. */
#ifndef SEVER_CHAOS_RUN_EVENTS_H
#define SEVER_CHAOS_RUN_EVENTS_H

#include "chaos/check/audit.h"
#include "chaos/driver/threads.h"
#include "chaos/nemesis/record.h"
#include "chaos/report/event_log.h"

struct experiment;

struct event_printer {
    struct event_log *event_log;
    const struct experiment *experiment;
    /* These are each node's side and counts at the last line of counts, and the time of that
     * line. */
    uint8_t side[EXPERIMENT_NODES_MAX];
    struct workload_counts counts[EXPERIMENT_NODES_MAX];
    uint64_t counts_ns;
    uint64_t serving_sides; /* Each side that had a success in that line has a bit. */
};

/* Prints the start of the workload, and makes it time 0 of the event log. */
void events_print_load(struct event_printer *printer, uint64_t start_ns);
/* Prints a change of leadership. `before` is the node's previous role. */
void events_print_role(const struct event_printer *printer, const char *before,
                       const struct report_role_change *now);
/* `evidence` describes the step's effect, or is NULL if that is not known yet. */
void events_print_step(const struct event_printer *printer, const struct nemesis_record *record,
                       const char *evidence);
void events_print_proof(const struct event_printer *printer, uint64_t at_ns,
                        const struct nemesis_record *record);
void events_print_takeover(const struct event_printer *printer, const struct nemesis_record *record,
                           node_set leaders, uint64_t waited_ns);
void events_print_exit(const struct event_printer *printer, const struct nemesis_exit *exit);
/* Prints the outcomes on each side of a partition, periodically and whenever the sides change.
 * `side` is as in check_sides, and `now` has each node's totals. */
void events_print_sides(struct event_printer *printer, uint64_t now_ns, const uint8_t *side,
                        const struct workload_counts *now);
/* Prints the results of the final read and the audit. */
void events_print_audit(const struct event_printer *printer, const struct check_audit *audit,
                        const struct history_final *final);

#endif
