/* The times that decide a verdict. "Waiting times" in chaos/doc/VERDICTS.md lists them for users.
 *
 * Each constant is an assumption about healthy systems. The functions adapt one to what a run has
 * measured, or to the user's `settle`. Before you add a time, look for the assumption behind it
 * here. Polling intervals, and limits for starting or stopping a process, decide no verdict, and
 * stay in the files that use them. */
#ifndef SEVER_CHAOS_EXPERIMENT_TIMES_H
#define SEVER_CHAOS_EXPERIMENT_TIMES_H

#include "chaos/experiment/audit.h"
#include "proxy/base/minmax.h"
#include "proxy/base/monotonic.h"

/* ---- How late a healthy system can be -------------------------------------------------------- */

/* Scheduling and the network delay a response or a replica by this much. */
constexpr uint64_t TIMES_JITTER_NS = 500 * NS_PER_MS;
/* A server responds, and acknowledges a finished job, within this time. */
constexpr uint64_t TIMES_PROMPT_NS = NS_PER_S;
/* The effect of a write becomes visible within this time. A later one shows background work. */
constexpr uint64_t TIMES_LAG_NS = 2 * NS_PER_S;
/* A request is answered, and then shows its effect, within this time. */
constexpr uint64_t TIMES_EFFECT_NS = TIMES_PROMPT_NS + TIMES_LAG_NS;
/* A busy disk or processor holds a server up for this long. */
constexpr uint64_t TIMES_STALL_NS = 5 * NS_PER_S;
/* A node is silent for this long while it loads its data. */
constexpr uint64_t TIMES_SILENCE_NS = 10 * NS_PER_S;
/* A node that has just started or rejoined, or whose latency is unknown, serves by this time. */
constexpr uint64_t TIMES_FIRST_SERVICE_NS = 20 * NS_PER_S;
/* A connected majority elects a leader, and acknowledges a write, within this time. */
constexpr uint64_t TIMES_ELECTION_NS = 25 * NS_PER_S;
/* Replicas agree, and wrong data becomes right, within this time. It is the default `settle`.
 * Sentinels need about half of it to demote a former primary. */
constexpr uint64_t TIMES_SETTLE_NS = 30 * NS_PER_S;
/* Many replicas try to reconnect once a minute. */
constexpr uint64_t TIMES_RECONNECTION_NS = 60 * NS_PER_S;
/* Most leases of jobs, and most entries of caches, expire within this time. */
constexpr uint64_t TIMES_LEASE_NS = 60 * NS_PER_S;
/* Many queues deliver a message again after this time. */
constexpr uint64_t TIMES_REDELIVERY_NS = 300 * NS_PER_S;

/* Returns how long a request with this measured latency may take. */
static inline uint64_t times_prompt_ns(uint64_t latency_ns)
{
    return TIMES_PROMPT_NS + 2 * latency_ns;
}

/* Returns how long a read waits on a node that is cut off. A correct one often never responds. */
static inline uint64_t times_minority_read_ns(uint64_t latency_ns)
{
    return TIMES_JITTER_NS / 8 + 3 * latency_ns;
}

/* Returns how long a cluster may need to recover if it has failed over this slowly. The timers that
 * delay a failover also delay the return of the former leader, and then of its data. */
static inline uint64_t times_recovery_ns(uint64_t failover_ns, uint64_t latency_ns)
{
    return min_uint64(2 * (failover_ns + times_prompt_ns(latency_ns)), AUDIT_LONGEST_NS);
}

/* ---- What follows from `settle` -------------------------------------------------------------- */

/* Returns the user's `settle`. Otherwise it is this default, or the longer time that follows from
 * the measured failover and latency. */
static inline uint64_t times_settle_or_ns(const struct experiment_audit *audit, uint64_t usual_ns)
{
    return audit->states_settle ? audit->settle_ns : max_uint64(usual_ns, audit->recovery_ns);
}

/* Extends a time to the user's `settle`. A short `settle` says that the data does not lag. It says
 * nothing about the time that nodes need to reconnect or to copy their data. */
static inline uint64_t times_extend_ns(const struct experiment_audit *audit, uint64_t least_ns)
{
    return max_uint64(least_ns, times_settle_or_ns(audit, 0));
}

/* Returns the time for an effect that awaits a job or a cache. The next lease may expire too. */
static inline uint64_t times_background_ns(const struct experiment_audit *audit)
{
    return times_settle_or_ns(audit, 2 * TIMES_LEASE_NS);
}

/* Returns the time for a message in a queue that Sever does not know. */
static inline uint64_t times_queue_ns(const struct experiment_audit *audit)
{
    return times_settle_or_ns(audit, TIMES_REDELIVERY_NS + TIMES_LEASE_NS);
}

/* Returns how long after a fault an interrupted job may run again. It is the default `watch`. */
static inline uint64_t times_watch_ns(const struct experiment_audit *audit)
{
    return times_settle_or_ns(audit, TIMES_LEASE_NS + TIMES_SILENCE_NS);
}

/* Returns how long replicas that are connected may disagree. */
static inline uint64_t times_agreement_ns(const struct experiment_audit *audit)
{
    return max_uint64(TIMES_SETTLE_NS, audit->catch_up_ns);
}

/* Returns how long nodes may stay apart after a partition of this length, in which TCP has backed
 * off. */
static inline uint64_t times_reunion_ns(const struct experiment_audit *audit, uint64_t partition_ns)
{
    uint64_t usual_ns = max_uint64(TIMES_RECONNECTION_NS, audit->catch_up_ns);
    return times_extend_ns(audit, max_uint64(usual_ns, 2 * partition_ns));
}

/* Returns how long responses may keep changing, if stable ones get `patience_ns`. */
static inline uint64_t times_unsettled_ns(uint64_t patience_ns)
{
    return 4 * patience_ns;
}

/* ---- How long a try gives a fault ------------------------------------------------------------ */

/* A fault waits for the first failover for one of these three times, because nothing has been
 * measured yet. That failover then limits the later waits (chaos/check/liveness/steady.h). The
 * health checks of a load balancer give up on a silent node after the first. */
constexpr uint64_t TIMES_HEALTH_CHECK_NS = TIMES_SILENCE_NS + TIMES_LAG_NS;
/* The second shows that an election is missing. It also limits each stage of a compound fault. */
constexpr uint64_t TIMES_STAGE_NS = TIMES_ELECTION_NS + TIMES_STALL_NS;
/* If the nodes probably elect a leader, the old one's lease may have to expire first. */
constexpr uint64_t TIMES_FAILOVER_NS = TIMES_LEASE_NS + TIMES_STAGE_NS;
/* A node that nothing replaces is away this long, so that short leases and watchdogs expire. */
constexpr uint64_t TIMES_OUTAGE_NS = 2 * TIMES_STALL_NS;
/* The added rows may lengthen a table by this much, and so may the compound rows. */
constexpr uint64_t TIMES_BUDGET_NS = 120 * NS_PER_S;

/* ---- How long Sever reads before it settles for a sample ------------------------------------- */

/* This applies while the next fault waits, and once the smallest sample is complete. */
constexpr uint64_t TIMES_GLANCE_NS = 500 * NS_PER_MS;
/* This applies to a series of requests that tests the service, or confirms a finding. */
constexpr uint64_t TIMES_SERIES_NS = 5 * NS_PER_S;
/* This applies to a pass over all writes. */
constexpr uint64_t TIMES_PASS_NS = 20 * NS_PER_S;

#endif
