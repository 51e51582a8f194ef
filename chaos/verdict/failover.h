/* Decides whether a run has tested a failover. Some systems never fail over, so a run without one
 * still passes, and only gets a warning. */
#ifndef SEVER_CHAOS_VERDICT_FAILOVER_H
#define SEVER_CHAOS_VERDICT_FAILOVER_H

struct experiment_cluster;
struct observations;

/* The value for several seeds is the greatest of their values. */
enum failover {
    FAILOVER_UNPROVOKED, /* No fault hit a leader while another node could have taken over. */
    FAILOVER_UNTESTED,   /* A leader was cut off, paused or down, and nobody ever took over. */
    FAILOVER_TESTED,     /* Another node became the leader after the first fault. */
};

enum failover failover_find(const struct experiment_cluster *cluster,
                            const struct observations *observed);
/* Returns the warning without a newline, or NULL if none is due. */
const char *failover_warning(enum failover failover);

#endif
