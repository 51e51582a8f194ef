/* `sever with` runs a command whose connections to some services cross severd. */
#ifndef SEVER_CHAOS_WITH_WITH_H
#define SEVER_CHAOS_WITH_WITH_H

#include <stdatomic.h>

#include "chaos/with/command.h"
#include "chaos/with/daemon.h"
#include "chaos/with/plan.h"

/* Runs the command, whose words end with NULL, and returns the exit code. This process must have
 * one thread. If a signal ends the command, the same signal ends this process. */
int with_run(const struct with_plan *plan, char *const *words);

/* An observer sets its own faults before the command starts, and reads severd afterwards. */
struct with_observer {
    int (*before)(void *context, struct with_daemon *daemon, struct error *error);
    /* This is called every few milliseconds while it returns 1, and once more at the command's end.
     * Otherwise it returns 0 or -errno. */
    int (*during)(void *context, struct with_daemon *daemon, bool has_ended, struct error *error);
    int (*after)(void *context, struct with_daemon *daemon, struct error *error); /* or NULL */
    void *context;
    struct with_descriptors inherited;
    uint64_t timeout_ns; /* The command is killed after this time. */
    /* Unless this is NULL, it is set once the command's TCP port is open. The observer may set it
     * too, which ends the search for a port. */
    atomic_bool *is_ready;
};

struct with_exit {
    int status; /* a wait status */
    bool timed_out;
    uint64_t duration_ns;
    struct error why_no_lab; /* It is set if a lab was tried and failed. */
};

/* Runs the command like with_run, but plays none of the plan's faults and prints no result.
 * Returns 0 or -errno. It leaves signals blocked, so each call needs a process of its own. */
[[nodiscard]]
int with_observe(const struct with_plan *plan, char *const *words,
                 const struct with_observer *observer, struct with_exit *ending,
                 struct error *error);

/* Returns a copy of the word in which each {port.NAME} and {port.NUMBER} of a service is replaced
 * with its entry in `ports`. Other braces stay, because the word may be a script. */
char *with_expand(const struct with_plan *plan, const uint16_t *ports, const char *word);

#endif
