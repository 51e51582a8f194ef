/* These families test `recovers` and `serves again`: after one fault, after several, after a kill
 * that nothing ends, and after planned restarts and handovers. The load continues for four
 * deadlines and 4 s after the last fault. */
#include <math.h>

#include "tests/model/draw.h"

enum {
    LATE = 2,   /* It misses the deadline, but serves in the end. */
    AT_END = 4, /* It begins so late that only `serves again` is clear. */
    BETWEEN_FAULTS = 8,
    WRITES_ONLY = 16,
    TOTAL = 32,   /* Any request of the audit would show it. */
    ROLLING = 64, /* All nodes are upgraded, each before the deadline of the one before. */
};

/* ---- behaviours ------------------------------------------------------------------------------ */

static bool is_between(const struct moment *at, double from_s, double to_s)
{
    return at->since_s >= from_s && at->since_s < to_s;
}

static double quick(const struct moment *at)
{
    return fails_if(is_between(at, 0, 0.2 * at->deadline_s));
}

static double blip(const struct moment *at)
{
    return fails_if(is_between(at, 2 * at->deadline_s, 2.2 * at->deadline_s));
}

static double two_blips(const struct moment *at)
{
    return fails_if(is_between(at, 0.3 * at->deadline_s + 2, 0.4 * at->deadline_s + 2) ||
                    is_between(at, 2 * at->deadline_s + 2, 2.1 * at->deadline_s + 2));
}

static double warms_up(const struct moment *at)
{
    return at->chance < 0.5 ? quick(at) : USUAL;
}

static double freezes_once(const struct moment *at)
{
    return blip(at) == FAILS ? 2.2 * at->deadline_s - at->since_s : USUAL;
}

static double slower(const struct moment *at)
{
    return at->since_s >= 0 ? 0.02 : USUAL;
}

static double late(const struct moment *at)
{
    return fails_if(is_between(at, 0, 2 * at->deadline_s + 1));
}

static double late_writes(const struct moment *at)
{
    return at->writes ? late(at) : USUAL;
}

static double relapse(const struct moment *at)
{
    return fails_if(is_between(at, at->deadline_s, 3 * at->deadline_s + 1));
}

static double back_in_audit(const struct moment *at)
{
    return fails_if(at->since_s >= 0 && at->left_s > -2);
}

static double cured_by_fault(const struct moment *at)
{
    return fails_if(at->since_s >= 0 && !at->met_next_fault);
}

static double dead(const struct moment *at)
{
    return fails_if(at->since_s >= 0);
}

static double read_only(const struct moment *at)
{
    return at->writes ? dead(at) : USUAL;
}

static double half(const struct moment *at)
{
    return at->chance < 0.5 ? dead(at) : USUAL;
}

static double fifth(const struct moment *at)
{
    return at->chance < 0.2 ? dead(at) : USUAL;
}

static double too_slow(const struct moment *at)
{
    return at->since_s >= 0 ? 2 * at->timeout_s : USUAL;
}

static double crawls(const struct moment *at)
{
    return at->since_s >= 0 ? 0.8 * at->timeout_s : USUAL;
}

static double dies_later(const struct moment *at)
{
    return fails_if(at->since_s > at->deadline_s + 1);
}

static double flaps(const struct moment *at)
{
    return fails_if(fmod(at->since_s, 2.5) > 1.5);
}

static double recurs(const struct moment *at)
{
    return fails_if(fmod(at->since_s, 5) > 3.8);
}

static double recurs_briefly(const struct moment *at)
{
    return fails_if(fmod(at->since_s, 3) > 2.4);
}

static double keeps_freezing(const struct moment *at)
{
    double phase_s = fmod(at->since_s, 3);
    return phase_s > 1.8 ? 3 - phase_s : USUAL;
}

static double dies_at_end(const struct moment *at)
{
    return fails_if(at->left_s < 0.3);
}

static double decays_at_end(const struct moment *at)
{
    return fails_if(at->left_s < 2 && at->chance < 0.75);
}

static bool leads_too(const struct moment *at)
{
    return at->since_s >= 0;
}

/* Returns the rate of the requests that the victim should serve, and that the defect affects. */
static double victim_rate(const struct model_case *drawn)
{
    if (case_has_trait(drawn, WRITES_ONLY))
        return case_write_rate(drawn);
    bool only_reads = drawn->system.topology == LEADER_WRITES && drawn->victims != THE_LEADER;
    return case_rate(drawn) - (only_reads ? case_write_rate(drawn) : 0);
}

/* A partial failure needs many requests to stand out from the ordinary errors. */
static bool has_many_requests(struct model_case *drawn)
{
    return victim_rate(drawn) * (4 * drawn->deadline_s + 4) >= 160;
}

static bool has_some_requests(struct model_case *drawn)
{
    return victim_rate(drawn) >= 4;
}

static bool sees_many_outages(struct model_case *drawn)
{
    drawn->duration_s += PICK(drawn, "longer", 16, 18, 20);
    return victim_rate(drawn) >= 8;
}

/* The clients must keep their rate, because half of it would be an outage. */
static bool has_time_to_spare(struct model_case *drawn)
{
    return drawn->load.kind == PROBES ||
           case_rate(drawn) * drawn->system.nodes / drawn->load.clients <= 30;
}

static bool hands_over(struct model_case *drawn)
{
    drawn->system.handover_s = 2 * drawn->deadline_s;
    return case_has_leader(drawn) && drawn->system.election_s < NEVER;
}

static bool has_busy_clients(struct model_case *drawn)
{
    const struct model_load *load = &drawn->load;
    return load->kind == CLIENTS &&
           victim_rate(drawn) * drawn->system.nodes / load->clients * load->timeout_s >= 10;
}

/* A probe never waits for another, so a freeze fails it only beyond its timeout. */
static bool feels_freezes(struct model_case *drawn)
{
    return victim_rate(drawn) >= 10 && (drawn->load.kind == CLIENTS || drawn->load.timeout_s < 0.5);
}

static bool has_next_fault(struct model_case *drawn)
{
    return drawn->guilty + 1 < drawn->fault_count;
}

static bool lets_all_lead(struct model_case *drawn)
{
    drawn->victims = case_voters(drawn);
    return drawn->system.has_roles;
}

static double awaits_peers(const struct moment *at)
{
    return fails_if(is_between(at, 0, 2.4 * at->deadline_s));
}

static const struct behaviour behaviours[] = {
    {"healthy", "The system has no defect.", .traits = 0},
    {"quick", "Requests fail for a fifth of the deadline after the fault.", .respond = quick},
    {"rolls-quickly", "The first node of a quick rolling upgrade fails only briefly.", ROLLING,
     .respond = quick},
    {"awaits-peers", "The first node of a quick rolling upgrade fails until its last step.",
     ROLLING | LATE, .respond = awaits_peers},
    {"blip", "Requests fail for a fifth of the deadline, two deadlines after the fault.",
     .respond = blip},
    {"slower", "Each request takes 20 ms longer after the fault.", 0, has_time_to_spare,
     .respond = slower},
    {"two-blips", "Requests fail twice for a tenth of the deadline, far apart.",
     .respond = two_blips},
    {"warms-up", "Half of the requests fail for a fifth of the deadline after the fault.",
     .respond = warms_up},
    {"freezes-once", "The node freezes for a fifth of the deadline, two deadlines after the fault.",
     .respond = freezes_once},
    {"hands-over", "Two deadlines after the fault, the leader hands its role over without a gap.",
     .draw = hands_over},
    {"late", "Requests fail for two deadlines and 1 s after the fault.", LATE, .respond = late},
    {"late-writes", "Writes fail for two deadlines and 1 s after the fault.", LATE | WRITES_ONLY,
     .respond = late_writes},
    {"relapse", "One deadline after the fault, requests fail for two deadlines and 1 s.", LATE,
     .respond = relapse},
    {"back-in-audit", "Requests fail until 2 s after the load has ended.", LATE,
     .respond = back_in_audit},
    {"cured-by-fault", "Requests fail until the next fault, which is long after the deadline.",
     LATE | BETWEEN_FAULTS, has_next_fault, .respond = cured_by_fault},
    {"dead", "All requests fail after the fault.", DEFECT | TOTAL, .respond = dead},
    {"read-only", "All writes fail after the fault.", DEFECT | TOTAL | WRITES_ONLY,
     .respond = read_only},
    {"half", "Half of the requests fail after the fault.", DEFECT, has_some_requests,
     .respond = half},
    {"fifth", "A fifth of the requests fail after the fault.", DEFECT, has_many_requests,
     .respond = fifth},
    {"too-slow", "Each request takes twice the timeout after the fault.", DEFECT,
     .respond = too_slow},
    {"crawls", "After the fault, the clients get at most an eighth as many responses.", DEFECT,
     has_busy_clients, .respond = crawls},
    {"dies-later", "All requests fail from 1 s after the deadline.", DEFECT | TOTAL,
     .respond = dies_later},
    {"flaps", "After the fault, requests fail for 1 s in every 2.5 s.", DEFECT, has_some_requests,
     .respond = flaps},
    {"recurs", "After the fault, requests fail for 1.2 s in every 5 s.", DEFECT, sees_many_outages,
     .respond = recurs},
    {"recurs-briefly", "After the fault, requests fail for 0.6 s in every 3 s.", DEFECT,
     sees_many_outages, .respond = recurs_briefly},
    {"keeps-freezing", "After the fault, the node freezes for 1.2 s in every 3 s.", DEFECT,
     feels_freezes, .respond = keeps_freezing},
    {"dies-at-end", "All requests fail from 0.3 s before the load ends.", DEFECT | TOTAL | AT_END,
     .respond = dies_at_end},
    {"decays-at-end", "Three of four requests fail from 2 s before the load ends.", DEFECT | AT_END,
     has_some_requests, .respond = decays_at_end},
    {"split-brain", "Every node claims to lead after the fault.", DEFECT, lets_all_lead,
     .usurps = leads_too},
    {0},
};

/* ---- behaviours from public reports ---------------------------------------------------------- */

/* Each has the pattern of the report that it names. The times and the shares are our own. */

static double read_only_connection(const struct moment *at)
{
    return at->chance < 0.1 ? read_only(at) : USUAL;
}

static double false_start(const struct moment *at)
{
    return at->since_s > 0.5 ? too_slow(at) : USUAL;
}

static double leaderless_shard(const struct moment *at)
{
    return fails_if(is_between(at, 0, 3 * at->deadline_s + 1) && at->chance < 1.0 / 3);
}

static double half_open_breaker(const struct moment *at)
{
    return fails_if(fmod(at->since_s, 1.7) > 0.3);
}

static double sensitive_breaker(const struct moment *at)
{
    return fails_if(at->since_s >= 0 && sin(1.7 * at->since_s) + sin(2.3 * at->since_s) > 0.8);
}

static double fades_slowly(const struct moment *at)
{
    return at->chance > at->since_s / (4 * at->deadline_s + 2) ? read_only(at) : USUAL;
}

static double fades_quickly(const struct moment *at)
{
    return at->chance > at->since_s / (0.3 * at->deadline_s) ? dead(at) : USUAL;
}

static double disruptive_return(const struct moment *at)
{
    return fails_if(is_between(at, 0.2 * at->deadline_s, 0.35 * at->deadline_s));
}

static double long_retries(const struct moment *at)
{
    return late(at) == FAILS ? 2 * at->deadline_s + 1 - at->since_s : USUAL;
}

static double connections_expire(const struct moment *at)
{
    return at->chance < 0.5 && at->since_s < 3 * at->deadline_s + 1 ? read_only(at) : USUAL;
}

static bool has_patient_load(struct model_case *drawn)
{
    drawn->load.timeout_s = 15;
    return true;
}

static const struct behaviour reports[] = {
    {"read-only-connection", "A tenth of the writes fail for good (awslabs/aws-mysql-jdbc#214).",
     DEFECT | WRITES_ONLY, has_many_requests, .respond = read_only_connection},
    {"false-start", "A few requests succeed, and then all time out (restatedev/restate#3067).",
     DEFECT, .respond = false_start},
    {"leaderless-shard", "A third of the requests fail for three deadlines (camunda/camunda#4656).",
     LATE, has_many_requests, .respond = leaderless_shard},
    {"half-open-breaker", "A circuit breaker keeps opening again (MikkoParkkola/mcp-gateway#256).",
     DEFECT, has_some_requests, .respond = half_open_breaker},
    {"sensitive-breaker", "A circuit breaker opens at irregular times (auth0/disyuntor#6).", DEFECT,
     has_many_requests, .respond = sensitive_breaker},
    {"fades-slowly", "Write errors fade over four deadlines (apache/shardingsphere#37514).",
     LATE | WRITES_ONLY, has_some_requests, .respond = fades_slowly},
    {"fades-quickly", "Errors fade within a third of the deadline (paypal/hera#69).",
     .respond = fades_quickly},
    {"disruptive-return", "A returning node causes one more election (versity/scoutfs#332).",
     .respond = disruptive_return},
    {"long-retries", "Requests wait for two deadlines, and then succeed (palantir/atlasdb#4517).",
     LATE, has_patient_load, .respond = long_retries},
    {"connections-expire",
     "Half of the writes fail for three deadlines (open-horizon/exchange-api#439).",
     LATE | WRITES_ONLY, has_some_requests, .respond = connections_expire},
    {0},
};

/* ---- cases ----------------------------------------------------------------------------------- */

/* Returns the time of the first fault. */
static double begin(struct model_case *drawn)
{
    struct model_system *system = &drawn->system;
    struct model_load *load = &drawn->load;
    draw_service(drawn);
    drawn->deadline_s = PICK(drawn, "deadline", 2, 3, 5);
    system->has_hiccups = case_one_in(drawn, "hiccups", 6);
    if (case_has_leader(drawn) && case_one_in(drawn, "fixed-leader", 3))
        system->election_s = NEVER;
    load->fails_over =
        load->kind == CLIENTS && system->nodes > 1 && case_one_in(drawn, "failover", 4);
    load->retries = load->kind == CLIENTS && case_one_in(drawn, "retries", 5);
    load->has_extra_clients = load->kind == PROBES && case_one_in(drawn, "extra-clients", 6);
    bool followers_serve = system->topology == ALL_SERVE ||
                           (system->topology == LEADER_WRITES && load->kind == CLIENTS &&
                            !case_has_trait(drawn, WRITES_ONLY));
    drawn->victims =
        followers_serve ? PICK_INTEGER(drawn, "victims", THE_LEADER, N1, N3) : THE_LEADER;
    if (system->nodes > 1 && case_one_in(drawn, "constant-delay", 8))
        draw_add_fault(drawn, DELAY, N2, 0, 0);
    drawn->guilty = drawn->fault_count;
    return PICK(drawn, "at", 0.2, 0.5, 2, 2, 5, 5);
}

static double add_fault(struct model_case *drawn, unsigned node, double at_s)
{
    enum fault_kind kind =
        drawn->system.nodes == 1
            ? PICK_INTEGER(drawn, "fault", KILL, KILL, STOP, PAUSE)
            : PICK_INTEGER(drawn, "fault", KILL, KILL, STOP, PAUSE, PAUSE, ISOLATE, SPLIT, LOSS);
    return draw_add_fault(drawn, kind, drawn->system.nodes == 1 ? N1 : node, at_s,
                          PICK(drawn, "for", 0.5, 1, 3));
}

/* Clients that fail over leave a broken node, unless no other would serve them. A client that
 * retries a write on a replica never reads again. */
static bool clients_reach_victim(const struct model_case *drawn)
{
    const struct model_load *load = &drawn->load;
    if (case_has_leader(drawn) && drawn->victims == THE_LEADER)
        return true;
    return !load->fails_over && !(load->retries && case_has_leader(drawn));
}

static bool finish(struct model_case *drawn, double healed_s, bool has_deadline)
{
    drawn->duration_s = healed_s + 4 * drawn->deadline_s + 4;
    drawn->must_pass &= !(has_deadline && case_has_trait(drawn, LATE));
    if (has_deadline)
        draw_expect(drawn, "%s within %gs",
                    drawn->load.has_extra_clients ? "probes recover" : "recovers",
                    drawn->deadline_s);
    else
        draw_expect(drawn, "serves again");
    if (!draw_adapt(drawn) ||
        !case_sends_each_kind(drawn, has_deadline && drawn->must_pass ? drawn->deadline_s
                                                                      : drawn->duration_s / 4))
        return false;
    if (!has_deadline && (drawn->must_pass || case_has_trait(drawn, TOTAL)))
        return true;
    /* Several requests must fall between a recovery and its deadline. */
    double spare_s = drawn->deadline_s - 0.7 - (drawn->system.hangs ? drawn->load.timeout_s : 0);
    if (drawn->must_pass)
        return (drawn->behaviour->respond ? victim_rate(drawn) : case_rate(drawn)) * spare_s >= 3;
    return victim_rate(drawn) * drawn->deadline_s >= 5 && clients_reach_victim(drawn);
}

static bool draw_one_fault(struct model_case *drawn)
{
    double at_s = begin(drawn);
    double healed_s = add_fault(drawn, PICK_INTEGER(drawn, "target", N1, N1, N1, N3), at_s);
    return finish(drawn, healed_s,
                  drawn->family == &family_recovers ||
                      (drawn->family == &family_reports && case_one_in(drawn, "recovers", 2)));
}

static bool draw_has_deadline(struct model_case *drawn)
{
    return !case_has_trait(drawn, AT_END) && !case_one_in(drawn, "serves-again", 3);
}

/* The faults overlap, follow each other closely or are far apart. A late recovery is over before
 * the next fault, so that its cause is clear. */
static bool draw_several_faults(struct model_case *drawn)
{
    double at_s = begin(drawn), healed_s = 0;
    unsigned count = PICK_INTEGER(drawn, "faults", 2, 3);
    bool rolls = drawn->system.nodes > 1 && !case_one_in(drawn, "same-node", 3);
    drawn->guilty += PICK_INTEGER(drawn, "guilty", 0, count - 2, count - 1);
    for (unsigned i = 0; i < count; i++) {
        bool needs_room = drawn->fault_count == drawn->guilty && case_has_trait(drawn, LATE);
        healed_s = add_fault(drawn, rolls ? 1U << i : N1, at_s);
        at_s = healed_s + (needs_room
                               ? 3 * drawn->deadline_s + 3
                               : PICK(drawn, "gap", rolls ? -0.2 : 1, 1, drawn->deadline_s + 2));
    }
    return finish(drawn, healed_s, draw_has_deadline(drawn));
}

/* A majority remains, so the deadline counts from the kill. */
static bool draw_dead_nodes(struct model_case *drawn)
{
    double at_s = begin(drawn);
    unsigned nodes =
        PICK_INTEGER(drawn, "target", N1, N1, N2, drawn->system.nodes == 5 ? N1 | N2 : N1);
    if (drawn->system.nodes == 1 || (nodes & drawn->victims) ||
        ((nodes & N1) && drawn->system.election_s >= NEVER))
        return false;
    draw_add_fault(drawn, KILL, nodes, at_s, 0);
    return finish(drawn, at_s, draw_has_deadline(drawn));
}

static bool draw_rolling(struct model_case *drawn)
{
    double at_s = begin(drawn), last_s = 0;
    if (drawn->system.nodes != 5 || drawn->system.topology == LEADER_ONLY)
        return false;
    drawn->victims = N1;
    for (unsigned i = 0; i < drawn->system.nodes; i++)
        last_s = draw_add_fault(drawn, UPGRADE, 1U << i, at_s + 0.6 * i * drawn->deadline_s, 0);
    bool owes_service = drawn->system.topology == ALL_SERVE || drawn->load.kind == CLIENTS;
    return owes_service && finish(drawn, last_s, true);
}

/* The timeline restarts, upgrades or promotes one node after another, and injects no fault. */
static bool draw_planned(struct model_case *drawn)
{
    if (case_has_trait(drawn, ROLLING))
        return draw_rolling(drawn);
    struct model_system *system = &drawn->system;
    double at_s = begin(drawn), last_s = 0;
    enum fault_kind kind = PICK_INTEGER(drawn, "fault", RESTART, UPGRADE, PROMOTE);
    unsigned count = system->nodes == 1 ? 1 : PICK_INTEGER(drawn, "steps", 1, 3);
    if (kind == PROMOTE && system->nodes == 1)
        return false;
    system->has_roles |= kind == PROMOTE;
    drawn->guilty += PICK_INTEGER(drawn, "guilty", 0, count - 1);
    for (unsigned i = 0; i < count; i++) {
        bool needs_room = drawn->fault_count == drawn->guilty && case_has_trait(drawn, LATE);
        unsigned node = kind == PROMOTE ? (i + 1) % system->nodes : i;
        last_s = draw_add_fault(drawn, kind, 1U << node, at_s, 0);
        at_s +=
            needs_room ? 3 * drawn->deadline_s + 3 : PICK(drawn, "gap", 1.5, drawn->deadline_s + 2);
    }
    return finish(drawn, last_s, draw_has_deadline(drawn));
}

const struct family family_planned = {"planned", behaviours, .draw = draw_planned};
const struct family family_recovers = {"recovers", behaviours, draw_one_fault,
                                       .omitted = AT_END | BETWEEN_FAULTS | ROLLING};
const struct family family_serves_again = {"serves-again", behaviours, draw_one_fault,
                                           .omitted = BETWEEN_FAULTS | ROLLING};
const struct family family_several_faults = {"several-faults", behaviours,
                                             .draw = draw_several_faults, .omitted = ROLLING};
const struct family family_dead_nodes = {"dead-nodes", behaviours, draw_dead_nodes,
                                         .omitted = BETWEEN_FAULTS | ROLLING};
const struct family family_reports = {"reports", reports, .draw = draw_one_fault};
