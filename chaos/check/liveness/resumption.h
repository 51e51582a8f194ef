/* The expectation "traffic resumes from NODE to NODE within DURATION".
 *
 * Theory of operation
 *
 * A *heal* is a moment at which a node restarts, or at which the last active fault ends. Nodes that
 * stay down for good do not postpone it, so that a failover has a deadline too. After each heal,
 * the sender has to send data within the deadline. Only the times of that data matter.
 *
 * A client that has given up may still send something: one request on a dead connection, or what
 * its kernel retransmits. A link that was steadily busy must therefore keep sending, and may show
 * that at its usual pace after the deadline. For any other link, such as that of an idle
 * subscriber, one exchange is enough. Such a link owes nothing unless one of its ends has
 * restarted or is gone, because its connection may have survived. */
#ifndef SEVER_CHAOS_CHECK_LIVENESS_RESUMPTION_H
#define SEVER_CHAOS_CHECK_LIVENESS_RESUMPTION_H

#include "chaos/check/check.h"

enum resumption_state {
    RESUMPTION_NO_HEAL,    /* The faults never left both nodes alone for long enough. */
    RESUMPTION_NEVER_USED, /* The link had carried no data that could resume. */
    RESUMPTION_IDLE,       /* The link was idle, and may have had no reason to carry data. */
    RESUMPTION_IN_TIME,
    RESUMPTION_INTERRUPTED, /* A step restarted the silent sender, which may have cured it. */
    RESUMPTION_PENDING,     /* More time has to pass. */
    RESUMPTION_MISSED,
};

struct resumption {
    enum resumption_state state; /* Of several heals, the state that is listed last counts. */
    uint64_t healed_ns;
    uint64_t first_ns;  /* when the data began to flow after that heal, or 0 */
    uint64_t silent_ns; /* This heal, or an earlier one, is the first that no data has followed. */
};

/* Judges the traffic in the timeline's audit, which may still be under way. */
struct resumption resumption_find(const struct experiment_expectation *expectation,
                                  const struct check_timeline *timeline);

#endif
