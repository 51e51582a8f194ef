/* This family tests `minority stops`, `minority shuts down` and `writes wait`. The node n1 loses
 * its majority for three deadlines and 3 s. */
#include "tests/model/draw.h"

enum {
    SHUTS_DOWN = 2, /* The expectation is `minority shuts down` instead of `minority stops`. */
    WAITS = 4,      /* It is `writes wait`. */
    KEEPS_MAJORITY = 8,
};

static bool stops_late(struct model_case *drawn)
{
    drawn->system.stop_s = drawn->system.step_down_s = 2 * drawn->deadline_s + 1;
    return true;
}

static double serves(const struct moment *at)
{
    return at->alone_s > 0 ? SERVES : USUAL;
}

static double serves_reads(const struct moment *at)
{
    return at->writes ? USUAL : serves(at);
}

static double resumes(const struct moment *at)
{
    return at->alone_s > 2 * at->deadline_s ? SERVES : USUAL;
}

static double serves_after_restart(const struct moment *at)
{
    return at->was_restarted ? serves(at) : USUAL;
}

static bool has_clients(struct model_case *drawn)
{
    return drawn->load.kind == CLIENTS;
}

static bool exits(struct model_case *drawn)
{
    drawn->system.exit_s = PICK(drawn, "exit", 0.2, 0.4) * drawn->deadline_s;
    drawn->system.exit_status = 3;
    return true;
}

static bool exits_late(struct model_case *drawn)
{
    exits(drawn);
    drawn->system.exit_s = 2 * drawn->deadline_s + 1;
    return true;
}

static bool crashes(struct model_case *drawn)
{
    exits(drawn);
    drawn->system.exit_status = 1;
    return true;
}

static bool exits_cleanly(struct model_case *drawn)
{
    exits(drawn);
    drawn->system.exit_status = 0;
    return !drawn->system.has_non_voter;
}

/* After kills or pauses, only a declared status is excused. */
static bool quits_after_kills(struct model_case *drawn)
{
    enum fault_kind kind = drawn->faults->kind;
    return exits_cleanly(drawn) && drawn->fault_count == 1 && (kind == KILL || kind == PAUSE);
}

static bool is_supervised(struct model_case *drawn)
{
    drawn->restart = "on-failure";
    return exits(drawn);
}

static bool drains_briefly(struct model_case *drawn)
{
    drawn->system.drain_s = 0.25 * drawn->deadline_s;
    return exits(drawn);
}

/* No step restarts the node while it drains. */
static bool drains_past_heal(struct model_case *drawn)
{
    drawn->system.drain_s = 3 * drawn->deadline_s + 3 + PICK(drawn, "drain", 2, 8);
    drawn->duration_s += 10;
    return exits(drawn);
}

static bool outlives_heal(struct model_case *drawn)
{
    drawn->system.exit_status = 3;
    drawn->duration_s += 6;
    return drawn->system.topology == ALL_SERVE && drawn->fault_count == 1;
}

static bool exits_after_serving(const struct moment *at)
{
    return at->since_s > 6;
}

static bool is_paused(struct model_case *drawn)
{
    drawn->faults[0] = (struct model_fault){PAUSE, N1, drawn->faults->at_s, .for_s = 5};
    drawn->fault_count = 1;
    drawn->system.exit_status = 3;
    draw_expect(drawn, "no node crashes");
    return true;
}

static double refuses(const struct moment *at)
{
    (void)at;
    return FAILS;
}

static bool exits_after_pause(const struct moment *at)
{
    return at->since_s > 2;
}

static bool exits_again(const struct moment *at)
{
    return at->alone_s > 0.4 * at->deadline_s;
}

static bool hits_majority(struct model_case *drawn)
{
    drawn->victims = N3;
    return exits(drawn);
}

static bool exits_anyway(const struct moment *at)
{
    return at->exits == 0 && at->since_s > -2 * at->deadline_s;
}

static bool replicates_later(struct model_case *drawn)
{
    struct model_system *system = &drawn->system;
    system->stop_s = system->step_down_s = system->election_s = NEVER;
    system->error_rate = 0;
    drawn->load.timeout_s = 20;
    return has_clients(drawn) && drawn->fault_count == 1 && system->topology == LEADER_WRITES;
}

static bool replicates_first(struct model_case *drawn)
{
    drawn->system.writes_wait = true;
    return replicates_later(drawn);
}

static const struct behaviour behaviours[] = {
    {"stops", "The minority stops serving in time.", .traits = 0},
    {"stops-by-exit", "The minority exits in time, with the declared status.", .draw = exits},
    {"stops-supervised", "The minority exits, is restarted and waits without serving.",
     .draw = is_supervised},
    {"stops-late", "The minority serves for two deadlines and 1 s.", DEFECT, .draw = stops_late},
    {"never-stops", "The minority keeps serving.", DEFECT, .respond = serves},
    {"serves-reads", "The minority keeps serving reads.", DEFECT, has_clients,
     .respond = serves_reads},
    {"resumes", "The minority stops, but serves again after two deadlines.", DEFECT,
     .respond = resumes},
    {"serves-after-restart", "The minority exits, is restarted and serves alone.", DEFECT,
     is_supervised, .respond = serves_after_restart},
    {"exits", "The minority exits in time, with the declared status.", SHUTS_DOWN, .draw = exits},
    {"exits-cleanly", "The minority of a partition exits in time, with status 0.",
     SHUTS_DOWN | KEEPS_MAJORITY, .draw = exits_cleanly},
    {"waits-after-restart", "The minority exits, is restarted and waits without serving.",
     SHUTS_DOWN, .draw = is_supervised},
    {"exits-again", "The minority exits in time after each of its restarts.", SHUTS_DOWN,
     is_supervised, .exits = exits_again},
    {"exits-late", "The minority exits after two deadlines and 1 s.", DEFECT | SHUTS_DOWN,
     .draw = exits_late},
    {"never-exits", "The minority stops serving, but keeps running.",
     .traits = DEFECT | SHUTS_DOWN},
    {"returns-alone", "The minority exits, is restarted and serves alone.", DEFECT | SHUTS_DOWN,
     is_supervised, .respond = serves_after_restart},
    {"crashes", "The minority exits with status 1, which is not declared.", DEFECT | SHUTS_DOWN,
     .draw = crashes},
    {"quits-after-kills", "The survivors exit with status 0, which is not declared.",
     DEFECT | SHUTS_DOWN, .draw = quits_after_kills},
    {"majority-exits", "A node of the majority exits too.", DEFECT | SHUTS_DOWN | KEEPS_MAJORITY,
     hits_majority, .exits = exits_anyway},
    {"drains", "The minority drains its requests, and exits in time.", SHUTS_DOWN,
     .draw = drains_briefly},
    {"drains-past-heal", "The minority stops serving in time, and exits after the heal.",
     KEEPS_MAJORITY, .draw = drains_past_heal},
    {"drains-too-long", "The minority must exit in time, but does so after the heal.",
     DEFECT | SHUTS_DOWN | KEEPS_MAJORITY, .draw = drains_past_heal},
    {"exits-after-pause", "A paused node never serves again, and exits with the declared status.",
     KEEPS_MAJORITY, is_paused, refuses, .exits = exits_after_pause},
    {"exits-after-serving", "The node serves for 6 s after the heal, and then exits.",
     DEFECT | KEEPS_MAJORITY, outlives_heal, .exits = exits_after_serving},
    {"writes-wait", "The leader holds its writes until it reaches all replicas.",
     WAITS | KEEPS_MAJORITY, .draw = replicates_first},
    {"writes-go-on", "The leader acknowledges writes without its replicas.",
     DEFECT | WAITS | KEEPS_MAJORITY, .draw = replicates_later},
    {0},
};

/* Each node must get both kinds of requests before the fault and after the deadline. */
static bool has_enough_requests(const struct model_case *drawn)
{
    double writes = case_write_rate(drawn);
    if (drawn->load.kind == PROBES)
        return true;
    return writes >= 2.5 && case_rate(drawn) - writes >= 2.5;
}

static bool draw(struct model_case *drawn)
{
    struct model_system *system = &drawn->system;
    draw_system(drawn,
                PICK_INTEGER(drawn, "topology", ALL_SERVE, ALL_SERVE, LEADER_WRITES, LEADER_ONLY));
    drawn->deadline_s = PICK(drawn, "deadline", 2, 3);
    system->stop_s = PICK(drawn, "stop", 0.1, 0.4) * drawn->deadline_s;
    double at_s = PICK(drawn, "at", 2, 4), for_s = 3 * drawn->deadline_s + 3;
    unsigned minority = draw_lost_quorum(drawn, at_s, for_s, case_has_trait(drawn, KEEPS_MAJORITY));
    draw_load(drawn, PICK_INTEGER(drawn, "load", CLIENTS, PROBES));
    system->has_non_voter = drawn->load.kind == PROBES && case_one_in(drawn, "non-voter", 5);
    system->nodes += system->has_non_voter;
    drawn->victims = N1;
    drawn->minority_exit = "[3]";
    drawn->duration_s = at_s + for_s + 4;
    draw_expect(drawn, "%s within %gs",
                case_has_trait(drawn, SHUTS_DOWN) ? "minority shuts down"
                : case_has_trait(drawn, WAITS)    ? "writes wait"
                                                  : "minority stops",
                drawn->deadline_s);
    if (!draw_adapt(drawn))
        return false;
    bool needs_restart = 2 * __builtin_popcount(minority) >= __builtin_popcount(case_voters(drawn));
    bool exits_before_heal = system->exit_s + system->drain_s < for_s;
    if (exits_before_heal && !drawn->restart &&
        (needs_restart || case_one_in(drawn, "restarts", 2)))
        draw_add_fault(drawn, RESTART, minority, at_s + for_s + 0.2, 0);
    return has_enough_requests(drawn);
}

const struct family family_minority = {"minority", behaviours, .draw = draw};
