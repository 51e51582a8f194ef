/* Runs the ordinary severd that serves one Ruleset, and sends it requests without blocking.
 *
 * The child runs in the host's network namespace, where it can read the host's addresses and its
 * connection tracking table. It listens only on a private Unix socket, and exits with its parent.
 */
#ifndef SEVER_KUBERNETES_AGENT_CHILD_H
#define SEVER_KUBERNETES_AGENT_CHILD_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>

#include "proxy/kubernetes/agent/plan.h"

struct child_setting {
    const char *directory; /* The sockets are created here. */
    const char *adopt_by;  /* This is the argument of --adopt-by, or NULL. */
    int host_network;      /* This is a descriptor of the host's network namespace. */
    int wake;              /* This eventfd is signalled when a call has ended. */
};

/* Set `setting`, and zero the other members. */
struct child {
    const struct child_setting *setting;
    pid_t pid;
    int ready, status;
    bool exited;
    uint64_t kill_ns;
    char url[256];
    struct child_call {
        const struct child *child;
        pthread_t thread;
        atomic_bool ended;
        json_t *requests, *responses;
        struct error error;
    } calls[PLAN_CHANNELS];
};

/* Gives the plan the responses that have arrived, and tells it if the child has exited. */
void child_collect(struct child *child, struct plan *plan, uint64_t now_ns);
/* Starts or stops the child as the plan demands, and sends the plan's requests. */
void child_drive(struct child *child, struct plan *plan, uint64_t now_ns);

#endif
