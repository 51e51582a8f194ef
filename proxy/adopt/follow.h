/* Where a target is now: its namespace and its process, through restarts.
 *
 * Theory of operation. An engine tells the process of a container only when that runs, which is too
 * late for a cut. So while a container is stopped each new process of the machine is looked at:
 * the container's first one has its files and its namespace some time before it
 * executes anything. The engine is asked besides, for whether the container is still there or has
 * been made anew under its name. Its files then have another id, which is searched for as soon as
 * any container is being prepared.
 *
 * The namespace of a stopped container is kept: the kernel goes on sending what it had written. */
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
    bool inspected;     /* The engine has described the container since it last started. */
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

/* May wait for an engine, until `stop` is readable. To be ended after a failure, too.
 * -EXDEV: it is only implied, and has ended or has somebody else's network. */
int follow_begin(struct follow *follow, const struct target *target, int stop, struct error *error);
/* Looks again. Returns the ms until that is due, if its descriptors stay quiet.
 * urgent: a start must be seen before the container runs. */
int follow_step(struct follow *follow, bool urgent);
void follow_end(struct follow *follow);

#endif
