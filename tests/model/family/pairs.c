/* This family tests `recovers` and `serves again` on a master and its replica, one of which
 * dies. */
#include "tests/model/draw.h"

/* Without a deadline, nothing says that a pair has to fail over. */
enum { NEEDS_DEADLINE = 2 };

static bool has_no_failover(struct model_case *drawn)
{
    drawn->system.election_s = NEVER;
    return true;
}

static bool fails_over_late(struct model_case *drawn)
{
    drawn->system.election_s = 2 * drawn->deadline_s + 1;
    return true;
}

static bool is_promoted(struct model_case *drawn)
{
    double deadlines = drawn->must_pass ? 0.2 : 2.5;
    draw_add_fault(drawn, PROMOTE, N2, drawn->faults->at_s + deadlines * drawn->deadline_s, 0);
    return has_no_failover(drawn);
}

static bool loses_replica(struct model_case *drawn)
{
    drawn->faults->nodes = N2;
    return true;
}

static bool master_returns(struct model_case *drawn)
{
    drawn->faults->for_s = drawn->deadline_s + 2;
    return has_no_failover(drawn);
}

static double read_only(const struct moment *at)
{
    return fails_if(at->writes);
}

static const struct behaviour behaviours[] = {
    {"fails-over", "The replica takes over by itself.", .traits = 0},
    {"promoted", "A step promotes the replica in time.", .draw = is_promoted},
    {"loses-replica", "The replica dies, and the master goes on.", .draw = loses_replica},
    {"master-returns", "The pair has no failover, and serves when its master is back.",
     .draw = master_returns},
    {"no-failover", "The replica never takes over.", DEFECT | NEEDS_DEADLINE,
     .draw = has_no_failover},
    {"fails-over-late", "The replica takes over after two deadlines and 1 s.",
     DEFECT | NEEDS_DEADLINE, .draw = fails_over_late},
    {"promoted-late", "A step promotes the replica long after the deadline.",
     DEFECT | NEEDS_DEADLINE, .draw = is_promoted},
    {"stays-read-only", "The replica claims to lead, but fails all writes.",
     DEFECT | NEEDS_DEADLINE, .respond = read_only},
    {"needs-replica", "The replica dies, and the master fails all writes.", DEFECT | NEEDS_DEADLINE,
     loses_replica, .respond = read_only},
    {0},
};

static bool draw(struct model_case *drawn)
{
    draw_system(drawn, PICK_INTEGER(drawn, "topology", LEADER_WRITES, LEADER_ONLY));
    drawn->system.nodes = 2;
    drawn->system.has_replicas = true;
    draw_load(drawn, PICK_INTEGER(drawn, "load", CLIENTS, CLIENTS, PROBES));
    drawn->load.fails_over = drawn->load.kind == CLIENTS && case_one_in(drawn, "failover", 2);
    drawn->deadline_s = PICK(drawn, "deadline", 3, 5);
    drawn->victims = THE_LEADER;
    enum fault_kind kind = PICK_INTEGER(drawn, "fault", KILL, KILL, STOP, PAUSE);
    drawn->duration_s = draw_add_fault(drawn, kind, N1, PICK(drawn, "at", 0.5, 2, 5), 0) +
                        4 * drawn->deadline_s + 4;
    if (case_has_trait(drawn, NEEDS_DEADLINE) || case_one_in(drawn, "recovers", 2))
        draw_expect(drawn, "recovers within %gs", drawn->deadline_s);
    else
        draw_expect(drawn, "serves again");
    return draw_adapt(drawn) && case_write_rate(drawn) >= 2 &&
           case_sends_each_kind(drawn, drawn->deadline_s);
}

const struct family family_pairs = {"pairs", behaviours, .draw = draw};
