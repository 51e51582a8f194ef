/* Rehearses and paces a run of three nodes in simulated time. The nemesis is the real one. The
 * clients obey their pace, and a function of the test decides each of their responses. */
#ifndef SEVER_TESTS_FAKE_RUN_H
#define SEVER_TESTS_FAKE_RUN_H

#include "tests/lib/test.h"

#include "chaos/run/lessons.h"
#include "chaos/run/timeline.h"
#include "proxy/base/monotonic.h"
#include "tests/lib/contains.h"

enum { FAKE_NODES = 3 };
constexpr uint64_t FAKE_HANGS_MS = 3600000;

struct fake_response {
    uint64_t latency_ms;
    const char *error; /* This is NULL for a success. */
    bool could_not_start;
};

/* All times are milliseconds since the start of the load. */
struct fake_world {
    /* The test sets these. A node that is down refuses, and one that is cut off hangs. */
    struct fake_response (*serve)(size_t node, bool reads); /* By default, all succeed at once. */
    const char *cluster;         /* further members of the cluster, each after a comma */
    bool has_probe;              /* The probe `check` takes the place of the clients. */
    const char *probe;           /* its further members */
    struct run_lessons *lessons; /* The run then belongs to a try. */
    uint64_t cost_ms, starting_ms;
    const char *shell_cause;
    uint64_t exits_ms; /* Unless this is 0, the first node exits by itself at this time. */
    bool is_quiet;     /* No fault of the network meets any traffic. */
    size_t page_size;
    bool lacks_first_writes;
    struct audit_spot_check spot_check; /* the result of each check after a fault */
    unsigned formation_attempts; /* Unless this is 0, the check `formed` needs so many attempts. */
    uint64_t repeats_until_ms;   /* Unless this is 0, the clients repeat writes until then. */

    /* The function `serve` may read these. */
    uint64_t now_ms;
    node_set faulty;     /* These nodes are cut off, paused or down. */
    uint64_t changed_ms; /* when that last changed, or 0 */

    /* These are the results. */
    struct run_context context;
    struct run run;
    struct history sent; /* It includes the requests in flight. */
    struct pace pace;
    uint64_t faults_ms[4][2]; /* when each of the first faults began and ended */
    size_t fault_count;
    uint64_t checked_ms; /* when the writes were last checked */
    struct error error;
};

extern struct fake_world world;

/* Starts the load and the nemesis. The argument has the timeline and further keys, in YAML. */
void fake_start(const char *keys);
/* This teardown function frees the world, and zeroes it. */
int fake_forget(void **state);

const char *fake_warnings(void);
/* Returns the entries of faults.json. The world owns them. */
json_t *fake_read_episodes(void);
/* Counts the requests that were sent to the node in the second that begins at this time. */
size_t fake_count_requests(size_t node, uint64_t from_ms);

#endif
