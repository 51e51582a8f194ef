/* A fake cluster that plays a timeline in virtual time, and records the calls that it gets. */
#ifndef SEVER_TESTS_FAKE_CLUSTER_H
#define SEVER_TESTS_FAKE_CLUSTER_H

#include "tests/lib/test.h"

#include "chaos/experiment/experiment.h"
#include "chaos/nemesis/nemesis.h"

enum { NODES = 3, START_MS = 1000 };

/* All times are milliseconds since the start of the timeline. */
struct fake {
    uint64_t now_ms;
    uint64_t leader_from_ms;        /* The last running node leads from then on. */
    uint64_t confirm_ms;            /* A signal takes this long to take effect. */
    uint64_t start_ms;              /* Starting a process takes this long. */
    uint64_t stall_at_ms, stall_ms; /* The wait that ends at this time lasts longer. */
    uint64_t signalled_ms[NODES];
    enum cluster_node_state states[NODES];
    bool idle;        /* No fault meets any traffic. */
    bool generates;   /* Each tick may add a step. */
    uint64_t exit_ms; /* The first node aborts at this time, unless it is 0. */
    uint64_t life_ms; /* Unless this is 0, it exits with 0 this long after each restart. */
    bool aborts_when_signalled;   /* It does so once. */
    bool is_single;               /* There is one node, which needs 3 s to start. */
    bool writes_slowly;           /* Its disk delays writes or syncs, */
    uint64_t slow_ms;             /* and it has served for so long since then. */
    int exit_status, exit_signal; /* If one is set, the first node ends so instead of aborting. */
    uint64_t serves_ms;           /* It answers a request at this time. */
    uint64_t seed;
    const char *more; /* further sections of the experiment */
    uint64_t (*starves)(void *context, size_t node);
    struct cluster_operations operations;
    struct experiment experiment;
    struct nemesis *nemesis;
    struct text calls;
    struct error error;
};

uint64_t now(void *context);
int wait_until(void *context, uint64_t until_ns, struct error *error);
enum cluster_node_state node_state(void *context, size_t node);
int parse(struct fake *fake, const char *timeline);
int play(struct fake *fake, const char *timeline);
void forget(struct fake *fake);

#endif
