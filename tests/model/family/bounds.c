/* These families test bounds on availability and latency. Each behaviour states the least and the
 * most downtime that an operator could count. The bound is then drawn far outside that range. */
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "tests/model/draw.h"

enum {
    SLOW = 2,        /* The requests are answered, so only a bound on latency is clear. */
    UPPER_BOUND = 4, /* It also suits a bound with `at most`. */
    ONLY_DURING = 8,
    EXACT = 16, /* The number of bad requests does not depend on chance. */
};
#define LIMIT_S 0.5 /* This is the limit of each bound on latency. */
#define SLOW_S 1.5

/* ---- behaviours ------------------------------------------------------------------------------ */

/* Sets the fault, which spoils this share of the requests while it lasts, and a moment longer. */
static void set_fault(struct model_case *drawn, enum fault_kind kind, unsigned nodes, double share)
{
    struct model_fault *fault = drawn->faults;
    fault->kind = kind;
    fault->nodes = nodes;
    drawn->during = (struct downtime){share * (fault->for_s - 1.5), share * fault->for_s};
    drawn->after = (struct downtime){0, share * 1.5};
}

static void set_outage(struct model_case *drawn, unsigned nodes, double share)
{
    set_fault(drawn, PICK_INTEGER(drawn, "fault", KILL, PAUSE), nodes, share);
}

/* The fault does no harm by itself, but provokes the behaviour on all nodes. */
static bool unaffected(struct model_case *drawn)
{
    set_fault(drawn, drawn->system.nodes == 1 ? CLIENT_DELAY : DELAY, N1, 0);
    drawn->faults->delay_s = 0.001;
    drawn->victims = case_voters(drawn);
    return true;
}

static bool slow_link(struct model_case *drawn)
{
    set_fault(drawn, CLIENT_DELAY, N1, 0);
    drawn->faults->delay_s = PICK(drawn, "delay", 0.02, 0.04);
    drawn->load.rate = 0;
    return true;
}

static bool node_down(struct model_case *drawn)
{
    set_outage(drawn, N1, 1.0 / drawn->system.nodes);
    return !case_has_leader(drawn);
}

static bool named_node_down(struct model_case *drawn)
{
    set_outage(drawn, N1, 1);
    drawn->subject = " of n1";
    return !case_has_leader(drawn);
}

static bool other_node_down(struct model_case *drawn)
{
    set_outage(drawn, N3, 0);
    drawn->subject = " of n1";
    return drawn->system.nodes > 1;
}

static bool all_down(struct model_case *drawn)
{
    set_outage(drawn, case_voters(drawn), 1);
    return true;
}

static bool freeze(struct model_case *drawn)
{
    set_fault(drawn, PAUSE, case_voters(drawn), 1);
    drawn->load.timeout_s = 15;
    return true;
}

/* Each client of the dead node loses one request. */
static bool clients_fail_over(struct model_case *drawn)
{
    set_fault(drawn, KILL, N1, 0);
    drawn->load.fails_over = true;
    drawn->during.most_s = 2 / case_rate(drawn);
    return drawn->system.topology == ALL_SERVE && drawn->load.kind == CLIENTS;
}

static bool counts_only_leader(struct model_case *drawn)
{
    if (drawn->system.topology == LEADER_WRITES && drawn->load.kind == CLIENTS)
        drawn->operations = "writes";
    return case_has_leader(drawn);
}

static bool standby_down(struct model_case *drawn)
{
    set_outage(drawn, N3, 0);
    return counts_only_leader(drawn);
}

static bool failover(struct model_case *drawn)
{
    double election_s = fmin(drawn->system.election_s, drawn->faults->for_s);
    set_fault(drawn, PICK_INTEGER(drawn, "fault", KILL, PAUSE, ISOLATE, LOSS), N1, 1);
    drawn->during = (struct downtime){fmax(election_s - 1.5, 0), election_s + 0.3};
    return counts_only_leader(drawn);
}

static bool slow_failover(struct model_case *drawn)
{
    drawn->system.election_s = PICK(drawn, "slow-election", 5, NEVER);
    return failover(drawn);
}

/* A request that hangs or is slow also holds up those after it. */
static bool spoils_half(struct model_case *drawn)
{
    double for_s = drawn->faults->for_s;
    unaffected(drawn);
    drawn->during = (struct downtime){for_s / 2, for_s};
    drawn->after.most_s = SLOW_S;
    return true;
}

static double fails_half(const struct moment *at)
{
    return fails_if(at->since_s < 0 && at->chance < 0.5);
}

static double slows_half(const struct moment *at)
{
    return at->since_s < 0 && at->chance < 0.5 ? SLOW_S : USUAL;
}

static bool spoils_writes(struct model_case *drawn)
{
    spoils_half(drawn);
    drawn->during.least_s = drawn->faults->for_s - 0.5;
    drawn->operations = "writes";
    return drawn->load.kind == CLIENTS;
}

static bool spares_reads(struct model_case *drawn)
{
    drawn->operations = "reads";
    return unaffected(drawn) && drawn->load.kind == CLIENTS && !drawn->system.hangs;
}

static double fails_writes(const struct moment *at)
{
    return fails_if(at->since_s < 0 && at->writes);
}

static double slows_writes(const struct moment *at)
{
    return at->since_s < 0 && at->writes ? SLOW_S : USUAL;
}

static bool spoils_aftermath(struct model_case *drawn)
{
    unaffected(drawn);
    drawn->after = (struct downtime){4, 4 + SLOW_S};
    return true;
}

static double fails_after(const struct moment *at)
{
    return fails_if(at->since_s > 1 && at->since_s < 5);
}

static double slows_after(const struct moment *at)
{
    return at->since_s > 1 && at->since_s < 5 ? SLOW_S : USUAL;
}

static bool partition(struct model_case *drawn, const char *subject, double share)
{
    set_fault(drawn, PICK_INTEGER(drawn, "fault", ISOLATE, SPLIT, CUT, LOSS), N3, share);
    drawn->subject = subject;
    drawn->victims = case_voters(drawn);
    return drawn->system.nodes > 1;
}

static bool majority_serves(struct model_case *drawn)
{
    return partition(drawn, " of majority", 0);
}

static bool majority_stalls(struct model_case *drawn)
{
    return partition(drawn, " of majority", 1);
}

static bool survivors_serve(struct model_case *drawn)
{
    set_outage(drawn, N3, 0);
    drawn->subject = " of majority";
    return drawn->system.nodes > 1;
}

static bool survivors_stall(struct model_case *drawn)
{
    set_outage(drawn, N3, 1);
    drawn->subject = " of majority";
    drawn->victims = case_voters(drawn);
    return drawn->system.nodes > 1;
}

static double fails_during(const struct moment *at)
{
    return fails_if(at->since_s < 0);
}

static bool minority_serves(struct model_case *drawn)
{
    drawn->system.stop_s = NEVER;
    return partition(drawn, " of minority", 0) && !case_has_leader(drawn);
}

static bool minority_stops(struct model_case *drawn)
{
    drawn->system.stop_s = 0.2;
    return partition(drawn, " of minority", 1) && !case_has_leader(drawn);
}

static bool split_pair(struct model_case *drawn)
{
    set_fault(drawn, SPLIT, N1, 0);
    drawn->system.nodes = 2;
    drawn->system.has_roles = false;
    drawn->load.probes_first_node = case_one_in(drawn, "probes-n1", 2);
    return drawn->system.topology == ALL_SERVE && drawn->load.kind == PROBES;
}

static bool drains(struct model_case *drawn)
{
    bool is_about_latency = drawn->family == &family_latency;
    drawn->system = (struct model_system){PROXY,
                                          3,
                                          .proxy_retries = true,
                                          .latency_s = is_about_latency ? 0.3 : 0.8,
                                          .election_s = NEVER,
                                          .stop_s = NEVER,
                                          .exit_s = NEVER};
    drawn->load = (struct model_load){PROBES, .probes_first_node = true,
                                      .every_s = is_about_latency ? 0.03 : 0.1, .timeout_s = 3};
    drawn->operations = NULL;
    drawn->faults->for_s = 2;
    set_fault(drawn, PICK_INTEGER(drawn, "fault", STOP, KILL), N2, 0);
    return true;
}

/* Half of the requests in flight are on that backend. */
static bool drops_in_flight(struct model_case *drawn)
{
    drains(drawn);
    drawn->system.proxy_retries = false;
    drawn->during = (struct downtime){drawn->system.latency_s / 4, drawn->system.latency_s};
    return true;
}

static const struct behaviour behaviours[] = {
    {"unaffected", "The fault does not disturb the service.", .draw = unaffected},
    {"slow-link", "Every request is answered within 0.2 s, though not at the default rate.",
     .draw = slow_link},
    {"node-down", "One of the equal nodes is down.", .draw = node_down},
    {"named-node-down", "The node that the bound names is down.", UPPER_BOUND,
     .draw = named_node_down},
    {"other-node-down", "The node that the bound names keeps serving.", UPPER_BOUND,
     .draw = other_node_down},
    {"all-down", "All nodes are down.", .draw = all_down},
    {"freeze", "All nodes freeze for seconds, but respond within the timeout.", .draw = freeze},
    {"clients-fail-over", "The clients of a dead node turn to another one.",
     .draw = clients_fail_over},
    {"standby-down", "A standby is down, and the leader keeps serving.", .draw = standby_down},
    {"failover", "Another leader takes over at once.", .draw = failover},
    {"slow-failover", "Another leader takes over late, or never.", .draw = slow_failover},
    {"half", "Half of the requests fail during the fault.", 0, spoils_half, .respond = fails_half},
    {"writes-fail", "Writes fail during the fault.", 0, spoils_writes, .respond = fails_writes},
    {"reads-go-on", "Only writes are refused during the fault.", 0, spares_reads,
     .respond = fails_writes},
    {"fails-after", "Requests fail from 1 s to 5 s after the fault.", 0, spoils_aftermath,
     .respond = fails_after},
    {"half-slow", "Half of the requests take 1.5 s during the fault.", SLOW, spoils_half,
     .respond = slows_half},
    {"writes-slow", "Writes take 1.5 s during the fault.", SLOW, spoils_writes,
     .respond = slows_writes},
    {"slow-after", "Requests take 1.5 s from 1 s to 5 s after the fault.", SLOW, spoils_aftermath,
     .respond = slows_after},
    {"majority-serves", "The majority keeps serving.", ONLY_DURING, .draw = majority_serves},
    {"majority-stalls", "Even the majority fails.", ONLY_DURING, majority_stalls,
     .respond = fails_during},
    {"survivors-serve", "The majority serves while a node is down.", ONLY_DURING,
     .draw = survivors_serve},
    {"survivors-stall", "The majority fails while a node is down.", ONLY_DURING, survivors_stall,
     .respond = fails_during},
    {"minority-serves", "The minority keeps serving.", ONLY_DURING | UPPER_BOUND,
     .draw = minority_serves},
    {"minority-stops", "The minority stops serving.", ONLY_DURING | UPPER_BOUND,
     .draw = minority_stops},
    {"split-pair", "Both nodes of a split pair keep serving.", .draw = split_pair},
    {"drains", "A proxy loses no request when a backend stops.", .draw = drains},
    {"drops-in-flight", "A proxy fails the requests in flight when a backend stops.", EXACT,
     .draw = drops_in_flight},
    {0},
};

/* ---- cases ----------------------------------------------------------------------------------- */

struct phase {
    const char *words;
    double length_s;
    struct downtime downtime;
};

static struct phase draw_phase(struct model_case *drawn)
{
    const struct model_fault *fault = drawn->faults;
    const struct phase phases[] = {
        {" during faults", fault->for_s, drawn->during},
        {"",
         drawn->duration_s,
         {drawn->during.least_s + drawn->after.least_s,
          drawn->during.most_s + drawn->after.most_s}},
        {" after faults", drawn->duration_s - fault->at_s - fault->for_s, drawn->after},
        {" before faults", fault->at_s, {0, 0}},
    };
    return phases[case_has_trait(drawn, ONLY_DURING)
                      ? 0
                      : PICK_INTEGER(drawn, "phase", 0, 0, 0, 0, 0, 1, 1, 1, 1, 2, 2, 3)];
}

/* Returns how many of the counted requests each node gets. */
static double count_requests(const struct model_case *drawn, const struct phase *phase)
{
    double rate = case_rate(drawn), writes = case_write_rate(drawn);
    if (drawn->operations)
        rate = strcmp(drawn->operations, "writes") == 0 ? writes : rate - writes;
    return rate * phase->length_s;
}

/* Returns how far chance can move a share of this many requests. */
static double scatter(double share, double count)
{
    return share > 0 && share < 1 ? 3 * sqrt(share * (1 - share) / count) + 2 / count : 0;
}

static bool draw_bound(struct model_case *drawn)
{
    struct phase phase = draw_phase(drawn);
    double count = count_requests(drawn, &phase);
    double least = phase.downtime.least_s / phase.length_s;
    double most = phase.downtime.most_s / phase.length_s + drawn->system.error_rate;
    double percent = PICK(drawn, "bound", 99, 99, 95, 95, 90, 90, 80, 75, 60, 50, 30, 10);
    double allowed = 1 - percent / 100;
    bool is_above = allowed > 1.25 * most + scatter(most, count);
    bool is_below =
        allowed < 0.8 * least - (case_has_trait(drawn, EXACT) ? 0 : scatter(least, count));
    bool is_upper = drawn->family == &family_availability && case_has_trait(drawn, UPPER_BOUND) &&
                    case_one_in(drawn, "at-most", 2);
    drawn->must_pass = is_above != is_upper;
    if (drawn->family == &family_latency)
        draw_expect(drawn, "%g%% of %s%s within %gs%s", percent, drawn->operations ?: "operations",
                    drawn->subject, LIMIT_S, phase.words);
    else
        draw_expect(drawn, "availability%s%s%s%s at %s %g%%", drawn->operations ? " of " : "",
                    drawn->operations ?: "", drawn->subject, phase.words,
                    is_upper ? "most" : "least", percent);
    return count >= 20 && (is_above || is_below);
}

static bool draw(struct model_case *drawn)
{
    static const char *const operations[] = {NULL, "reads", "writes"};
    draw_service(drawn);
    drawn->subject = "";
    if (drawn->load.kind == CLIENTS)
        drawn->operations = operations[PICK_INTEGER(drawn, "operations", 0, 0, 0, 1, 2)];
    if (drawn->family == &family_latency)
        drawn->load.timeout_s = case_has_trait(drawn, SLOW) ? 3 : 1;
    double at_s = PICK(drawn, "at", 0.5, 2, 4, 4);
    drawn->duration_s = draw_add_fault(drawn, KILL, N1, at_s, PICK(drawn, "for", 6, 10)) + 7;
    return draw_adapt(drawn) && draw_bound(drawn);
}

const struct family family_availability = {"availability", behaviours, draw, .omitted = SLOW};
const struct family family_latency = {"latency", behaviours, .draw = draw};
