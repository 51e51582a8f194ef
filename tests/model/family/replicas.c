/* In this family, each replica has its own data, and answers reads even while it does not
 * replicate. Only its test of readiness shows the difference, which must not matter for
 * `recovers`. */
#include <math.h>

#include "tests/model/draw.h"

static bool for_good(const struct moment *at)
{
    (void)at;
    return true;
}

static bool for_seconds(const struct moment *at)
{
    return at->since_s < 5;
}

static bool until_audit(const struct moment *at)
{
    return at->left_s > -3;
}

static bool after_seconds(const struct moment *at)
{
    return at->since_s > 3;
}

static bool every_few_seconds(const struct moment *at)
{
    return fmod(at->since_s, 5) < 1;
}

static bool once_more(const struct moment *at)
{
    return at->since_s < 1 || (at->since_s > 7 && at->since_s < 8);
}

static bool fences_master(struct model_case *drawn)
{
    drawn->victims = N1;
    drawn->system.election_s = 0.3;
    return drawn->faults->nodes == N1 && drawn->faults->kind == PAUSE;
}

static const struct behaviour behaviours[] = {
    {"healthy", "The replica replicates as soon as it reaches its master.", .traits = 0},
    {"resynchronizes", "The replica needs 5 s to catch up.", .detaches = for_seconds},
    {"catches-up-in-audit", "The replica catches up 3 s after the load.", .detaches = until_audit},
    {"fenced-master", "The former master never replicates from its successor.", 0, fences_master,
     .detaches = for_good},
    {"never-replicates", "The replica answers, but never replicates again.", DEFECT,
     .detaches = for_good},
    {"stops-replicating", "The replica replicates for only 3 s after the fault.", DEFECT,
     .detaches = after_seconds},
    {"relapses-once", "The replica loses its link once more, for 1 s.", .detaches = once_more},
    {"keeps-relapsing", "The replica loses its link for 1 s in every 5 s.", DEFECT,
     .detaches = every_few_seconds},
    {0},
};

static bool draw(struct model_case *drawn)
{
    struct model_system *system = &drawn->system;
    draw_system(drawn, PICK_INTEGER(drawn, "topology", LEADER_WRITES, LEADER_ONLY));
    system->nodes = PICK_INTEGER(drawn, "copies", 2, 3);
    system->has_replicas = system->has_roles = system->has_ready = true;
    system->election_s = NEVER;
    draw_load(drawn, PICK_INTEGER(drawn, "load", CLIENTS, CLIENTS, PROBES));
    drawn->victims = N2;
    enum fault_kind kind = PICK_INTEGER(drawn, "fault", KILL, KILL, PAUSE, ISOLATE);
    unsigned target = PICK_INTEGER(drawn, "target", N1, N2);
    drawn->duration_s = draw_add_fault(drawn, kind, target, PICK(drawn, "at", 2, 5), 2) + 12;
    if (kind == KILL && case_one_in(drawn, "come-back", 2)) {
        draw_expect(drawn, "all nodes come back");
    } else if (kind != KILL && case_one_in(drawn, "recovers", 3)) {
        draw_expect(drawn, "recovers within 4s");
        drawn->must_pass = true;
    } else {
        draw_expect(drawn, "serves again");
    }
    return draw_adapt(drawn) && case_sends_each_kind(drawn, 2);
}

const struct family family_replicas = {"replicas", behaviours, .draw = draw};
