/* Decides which requests an availability or latency expectation counts. */
#ifndef SEVER_CHAOS_CHECK_LIVENESS_SHARE_H
#define SEVER_CHAOS_CHECK_LIVENESS_SHARE_H

#include "chaos/check/checker.h"
#include "chaos/check/liveness/account.h"

/* Each request that the expectation is about is either counted, or left out for one reason. */
enum share_treatment {
    SHARE_COUNTED,
    SHARE_OUTSIDE_WINDOW, /* Random faults did not leave its node's side alone for long enough. */
    SHARE_NO_MEMBER,
    SHARE_OVERLOAD,
    SHARE_NO_PROGRAM, /* These four are the causes of enum history_missed_cause. */
    SHARE_PROBES_PENDING,
    SHARE_CLIENT_LATE,
    SHARE_LOCK_BUSY,
    SHARE_TREATMENTS,
};

struct share {
    uint64_t requests[SHARE_TREATMENTS];
    uint64_t good;      /* These counted requests were answered, and in time if there is a limit. */
    uint64_t sent;      /* These counted requests were sent. */
    node_set asked;     /* They were sent to these nodes. */
    uint64_t waited_ns; /* The unanswered ones among them have waited this long in total. */
    uint64_t doubtful;  /* These were left out, although the cluster may have caused that. */
    uint64_t good_outside_window;
    uint64_t assumed; /* These are good only if their nodes are standbys, which is not proven. */
    uint64_t frozen, for_standbys, merely_unsent, cut_off; /* The summary explains these. */
};

/* Counts the requests of the expectation's kind, side and phase. */
struct share share_count(const struct checker *checker);

#endif
