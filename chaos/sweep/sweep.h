/* `sever with --sweep` runs a command once for each point, which is one fault at one request.
 *
 * Theory of operation. Every run has a new severd and a new lab, so connections are always numbered
 * from 1. Runs are sequential, because they share the state of the user's services.
 *
 * A control run has no fault. It must succeed and pass its check, or the sweep ends without a
 * verdict, unless the command has never worked again since a fault (damage.h). Control runs protect
 * both verdicts:
 *
 *   - Two come first. The second fails if the state is not reset, and it lists the requests.
 *   - One comes between a failure and its confirmation, so that no point is blamed for the damage
 *     that an earlier one did.
 *   - One comes last, because a broken service would turn every later point into a clean error.
 *     If a failure did not repeat, more follow, to expose a check that fails by chance.
 *   - A run whose fault did not fire is a control run too.
 *
 * Traffic varies between runs. Pipelining changes the numbers of requests, values of varying length
 * change their offsets, and a pool changes their connections. Each run therefore lists its requests
 * again. If the fault missed its request, the next attempt aims in another way (enum sweep_aim).
 * A pool's requests that were still missed get further attempts after the last point.
 *
 * With --server, the lab and the application in it outlive the runs, and the command runs outside
 * (server.h). Each run then ends with runs without faults, until the application has recovered. It
 * is restarted only after a finding, so a leak can add up over many points. A finding is therefore
 * confirmed first on its own, and then with all faults since the last start. A point awaits
 * only the first sign of recovery, because lasting damage still shows at the end (ending.h). */
#ifndef SEVER_CHAOS_SWEEP_SWEEP_H
#define SEVER_CHAOS_SWEEP_SWEEP_H

#include "chaos/verdict/outcome.h"
#include "chaos/with/plan.h"

/* An option that was not given is NULL or 0. */
struct sweep_options {
    const char *server, *setup, *check, *only, *out;
    unsigned faults; /* See point.h. */
    uint64_t timeout_ns, recovery_ns, time_ns;
    bool must_succeed, is_strict, shows_requests, json;
};

/* Sweeps the command, whose words end with NULL, and prints the result. This process must have one
 * thread. After a signal such as SIGINT, it reports what it has, and dies by that signal. */
enum verdict_outcome sweep_run(const struct with_plan *plan, const struct sweep_options *options,
                               char *const *words);

#endif
