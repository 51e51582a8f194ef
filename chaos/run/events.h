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
    /* The running account of the sides of a partition, as it was told last. */
    uint8_t side[EXPERIMENT_NODES_MAX];
    struct workload_counts counts[EXPERIMENT_NODES_MAX];
    uint64_t counts_ns;
};

/* The load begins, and the event log's time 0 is now. */
void print_load(struct event_printer *printer, uint64_t start_ns);
/* before: the role that the node had. */
void print_role(const struct event_printer *printer, const char *before,
                const struct report_role_change *now);
/* evidence: what is known of its effect by now, or NULL. */
void print_step(const struct event_printer *printer, const struct nemesis_record *record,
                const char *evidence);
void print_proof(const struct event_printer *printer, uint64_t at_ns,
                 const struct nemesis_record *record);
void print_exit(const struct event_printer *printer, const struct nemesis_exit *exit);
/* What each side has answered since the last time, when it is due. side: as in check_sides; now:
 * all counts by now. */
void print_sides(struct event_printer *printer, uint64_t now_ns, const uint8_t *side,
                 const struct workload_counts *now);
/* The elements that were read once all was over. */
void print_audit(const struct event_printer *printer, const struct check_audit *audit,
                 const struct history_final *final);

#endif
