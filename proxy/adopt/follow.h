/* Tracks the namespace and process of a target across restarts.
 *
 * Theory of operation. A container runtime reports a container's process only once it runs, which
 * is too late for a cut. While a container is stopped, each new process on the machine is therefore
 * inspected. The container's first process has its files and namespace some time before it calls
 * exec. The runtime is also asked whether the container still exists or was recreated under the
 * same name. Its files then have a new ID, which is looked up as soon as any container is being
 * prepared.
 *
 * The namespace of a stopped container is kept, because the kernel still sends its queued data. */
#ifndef SEVER_ADOPT_FOLLOW_H
#define SEVER_ADOPT_FOLLOW_H

#include "proxy/adopt/target.h"

enum { FOLLOW_YOUNG_MAX = 256 };

struct follow {
    const struct target *target;
    int space;      /* the current network namespace, or -1 */
    unsigned moves; /* the number of times that the namespace has changed */
    pid_t pid;      /* the target's process, or 0 */
    int process;    /* a pidfd of that process, or -1 */
    int mounts;     /* the mount table, which signals changes with POLLPRI, or -1 */
    char id[TARGET_ID_MAX];
    bool running, gone; /* `gone` means that the target will not return. */
    bool relayed;       /* Its published ports are relayed from inside, as by rootless Podman. */
    bool inspected;     /* The runtime has described the container since it last started. */
    struct target_ports ports;
    struct runtime_call call, search;

    uint64_t missed_ns; /* the time since which the target has been missing, or 0 */
    uint64_t queried_ns, searched_ns;
    bool imminent; /* A runtime is about to start some container. */
    pid_t newest;
    struct follow_young {
        pid_t pid;
        uint64_t seen_ns;
    } young[FOLLOW_YOUNG_MAX];
    size_t young_count;
};

/* Starts following the target. This may wait for a container runtime, and is cancelled when `stop`
 * is readable. Call follow_end even after a failure. Returns -EXDEV if the target is only implied,
 * and has exited or has no network of its own. */
[[nodiscard]]
int follow_begin(struct follow *follow, const struct target *target, int stop, struct error *error);
/* Updates the state. Returns the milliseconds until the next call is due, unless a descriptor
 * becomes ready earlier. `urgent` means that a restart must be detected before the container
 * runs. */
int follow_step(struct follow *follow, bool urgent);
void follow_end(struct follow *follow);

#endif
