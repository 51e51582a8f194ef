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
    int space;      /* -1: it has none now */
    unsigned moves; /* how often that has changed */
    pid_t pid;      /* 0: none */
    int process;    /* readable when it has ended; -1: none */
    int mounts;     /* has POLLPRI when a path may have changed; -1: none */
    char id[TARGET_ID_MAX];
    bool running, gone; /* gone: for good */
    bool relayed;       /* its published ports are dialled from inside, as by rootless podman */
    bool inspected;     /* The runtime has described the container since it last started. */
    struct target_ports ports;
    struct runtime_call call, search;

    uint64_t missed_ns; /* since when nothing has its name */
    uint64_t asked_ns, searched_ns;
    bool imminent; /* somebody is preparing a container */
    pid_t newest;
    struct follow_young {
        pid_t pid;
        uint64_t seen_ns;
    } young[FOLLOW_YOUNG_MAX];
    size_t young_count;
};

/* May wait for a container runtime until `stop` is readable. End it even after a failure. Returns
 * -EXDEV if the target is only implied, and has ended or uses another container's network. */
int follow_begin(struct follow *follow, const struct target *target, int stop, struct error *error);
/* Looks again. Returns the ms until that is due, if its descriptors stay quiet.
 * urgent: a start must be seen before the container runs. */
int follow_step(struct follow *follow, bool urgent);
void follow_end(struct follow *follow);

#endif
