/* Examines whether one server has recovered during one quiet time.
 *
 * An outage is a time in which the rate of success is below the baseline's. None may last longer
 * than the deadline, whether it begins at the heal or later. A total outage is the gap between two
 * successes. A partial one begins with a failure, and ends with a long run of successes.
 *
 * The cluster is blamed only for requests that were sent to it. If the deadline passed while none
 * was in flight, for example while a client's program restarted, the result is in doubt. */
#ifndef SEVER_CHAOS_CHECK_LIVENESS_OUTAGE_H
#define SEVER_CHAOS_CHECK_LIVENESS_OUTAGE_H

#include "chaos/check/checker.h"
#include "chaos/check/liveness/account.h"
#include "chaos/check/rate.h"

/* A time without faults that follows a heal. */
struct quiet_time {
    uint64_t healed_ns, end_ns;
    const struct check_period *last;
    bool is_final;
    char name[40]; /* such as "the last heal" */
};

/* The requests of one kind that went to one server during a quiet time. */
struct server {
    enum account_kind kind;
    size_t node;          /* If the duty moves, this node had it last. */
    bool may_move;        /* Another node could have taken over. */
    bool is_only_service; /* The load has no requests of the other kind. */
    const struct account_request **requests;
    size_t count;
    struct rate baseline;
    uint64_t blocked; /* These requests of the baseline could not be sent. */
    bool is_hanging;  /* A request from before the heal still waited at the deadline. */
};

/* A later one is worse. */
enum outage_kind {
    OUTAGE_NONE,
    OUTAGE_UNPROVEN_GAP, /* Other faults might have decided these three. */
    OUTAGE_NOT_PENDING,
    OUTAGE_NOT_ASKED,
    OUTAGE_NO_SUCCESS, /* These three leave open whether the server ever recovers. */
    OUTAGE_ENDS_PARTIAL,
    OUTAGE_RUN_ENDED,
    OUTAGE_SLOW, /* The others are violations. */
    OUTAGE_PARTIAL,
    OUTAGE_RELAPSE,
    OUTAGE_LATE,
    OUTAGE_TOTAL,
};

struct outage {
    enum outage_kind kind;
    enum account_kind service;
    size_t node;
    bool may_move, is_only_service;
    uint64_t first_ns;            /* when the first request succeeded, or HISTORY_NEVER */
    uint64_t from_ns, until_ns;   /* the time of the outage */
    struct rate sample, baseline; /* These are set if the outage is partial. */
    uint64_t choices;             /* as for rate_compare */
    bool is_lasting;              /* It is worse than a late recovery, whatever the deadline. */
    bool is_unexercised;          /* Nothing has failed, and too few requests were sent in time. */
    bool ends_well;    /* The server was seen to be healthy at the end of the quiet time. */
    bool ends_failing; /* Its last request has failed. */
};

struct streak {
    size_t count;
    uint64_t from_ns;
};
/* Adds a request, and returns whether the successes up to it show that the server is healthy. */
bool outage_extend_streak(struct streak *streak, const struct account_request *request);

/* Returns the worst outage. *unclear gets one that needs a baseline, or has OUTAGE_NONE. */
struct outage outage_find(const struct checker *checker, const struct quiet_time *quiet,
                          const struct server *server, struct outage *unclear);
enum check_cause outage_cause(const struct outage *outage);
void outage_describe(const struct checker *checker, const struct quiet_time *quiet,
                     const struct outage *outage, struct text *out);
/* Sets the checker's result. */
void outage_conclude(struct checker *checker, const struct account *account,
                     const struct quiet_time *quiet, const struct outage *outage);

#endif
