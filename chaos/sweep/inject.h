/* Sets a point's fault in severd, and reads back the requests and whether the fault fired. */
#ifndef SEVER_CHAOS_SWEEP_INJECT_H
#define SEVER_CHAOS_SWEEP_INJECT_H

#include "chaos/sweep/point.h"
#include "chaos/with/daemon.h"

struct sweep_injection {
    const struct with_plan *plan;
    struct sweep_point point; /* Its request is NULL in a control run. */
    enum sweep_aim aim;
    bool wants_previews;
    bool has_fired; /* sweep_inject_collect sets this and the listing. */
    struct sweep_listing listing;
};

/* These are the functions of a struct with_observer, whose context is a struct sweep_injection. */
int sweep_inject_prepare(void *context, struct with_daemon *daemon, struct error *error);
int sweep_inject_collect(void *context, struct with_daemon *daemon, struct error *error);

#endif
