/* The one definition of an outage. It looks at the requests of one kind to one server, during a
 * time without faults, and at the share of them that usually fails.
 *
 * A share of failures is normal up to about twice the usual one, plus three percentage points. A
 * request that could not be sent, because its client was waiting in vain, has failed too.
 *
 * - A total outage is a time in which requests were sent, and none succeeded.
 * - A partial outage begins with a failure, and lasts until the server has served normally for a
 *   while. Its first and its last part must each be worse than chance can explain, so that an
 *   ordinary error cannot prolong it.
 * - A lasting outage consists of short ones that recur until the end. A server that has become so
 *   slow that it answers less than half as many requests has a lasting outage too.
 *
 * tests/model measures how often these rules are wrong. Run it before you change one. */
#ifndef SEVER_CHAOS_CHECK_LIVENESS_OUTAGE_H
#define SEVER_CHAOS_CHECK_LIVENESS_OUTAGE_H

#include "chaos/check/checker.h"
#include "chaos/check/liveness/account.h"

/* A time without faults, and what is asked of a server in it. */
struct quiet_time {
    uint64_t healed_ns, end_ns; /* The audit's requests follow the end of the final one. */
    uint64_t allowed_ns;        /* An outage may last this long. */
    bool is_final;
    bool only_end;     /* Only an outage that still goes on counts. */
    uint64_t fresh_ns; /* In that case, a success before this time does not show service. */
    uint64_t slow_ns;  /* A server may also be slow for this long. */
    char name[40];     /* such as "the last heal" */
};

struct server {
    const struct account_request **requests;
    size_t count, capacity;
    size_t node;          /* If the duty moves, this node had it last. */
    uint64_t usual_ns;    /* the latency of that node without faults */
    bool has_other_kinds; /* It also gets requests that are not in the list. */
};

/* What the baseline says. */
struct usual {
    double share;    /* This share of the requests was not answered. */
    double requests; /* It was measured on this many, or is exact if this is 0. */
    bool is_pace;    /* The share is that of the requests that slow answers kept from being sent. */
};

/* A later one is worse. */
enum outage_kind {
    OUTAGE_NONE,
    OUTAGE_SUSPECTED, /* Chance can explain it, but more requests might show an outage. */
    OUTAGE_UNPROVEN,  /* Too few requests were sent to show how long it lasted. */
    OUTAGE_NOT_ASKED,
    OUTAGE_UNFINISHED, /* The requests ended before the server had recovered. */
    OUTAGE_LASTING,    /* This and the following ones are violations. */
    OUTAGE_PARTIAL,
    OUTAGE_LATE,
    OUTAGE_TOTAL, /* Nothing has succeeded since the heal. */
    OUTAGE_SLOW,
    OUTAGE_RELAPSE,
};

struct outage {
    enum outage_kind kind;
    uint64_t from_ns, until_ns;
    uint64_t answered, failed; /* These count the requests in that time. */
    bool is_open;              /* It was not seen to end. */
    uint64_t first_ns;         /* when the first request succeeded, or HISTORY_NEVER */
};

static inline bool outage_is_violation(const struct outage *outage)
{
    return outage->kind >= OUTAGE_LASTING;
}

/* Returns the worst outage. The checker only says which stalls of the machine excuse one. */
struct outage outage_find(const struct checker *checker, const struct quiet_time *quiet,
                          const struct server *server, struct usual usual);

#endif
