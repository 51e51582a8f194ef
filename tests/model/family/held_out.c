/* These behaviours were written after the rules, to measure them on systems that they have not
 * seen. Only the first measurement counts, so a new figure needs new behaviours. */
#include <math.h>

#include "tests/model/draw.h"

enum { NEEDS_DEADLINE = 2, ONLY_END = 4 }; /* Only `recovers` or `serves again` is clear. */

static double leaks(const struct moment *at)
{
    return fails_if(at->chance < at->since_s / 40);
}

static double backs_off(const struct moment *at)
{
    return fails_if(at->since_s >= 1 && at->since_s < 5 &&
                    at->since_s - exp2(floor(log2(at->since_s))) < 0.1);
}

static double fails_ever_longer(const struct moment *at)
{
    return fails_if(at->since_s > 0 && fmod(at->since_s, 7) > fmax(1, 7 - at->since_s / 5));
}

static double fails_reads(const struct moment *at)
{
    return fails_if(!at->writes);
}

static double fills_cache(const struct moment *at)
{
    return at->since_s >= 0 ? 0.5 * at->timeout_s * exp(-3 * at->since_s) : USUAL;
}

static double fails_writes_for_long(const struct moment *at)
{
    return fails_if(at->writes && at->since_s < 2.4 * at->deadline_s);
}

static bool always(const struct moment *at)
{
    (void)at;
    return true;
}

static bool mostly(const struct moment *at)
{
    return fmod(at->since_s, 4) > 0.5;
}

static bool has_clients(struct model_case *drawn)
{
    return drawn->load.kind == CLIENTS;
}

static bool restarts_all(struct model_case *drawn)
{
    drawn->faults->nodes = case_voters(drawn);
    drawn->system.loading_s = 0.5;
    return true;
}

static bool rolls_quickly(struct model_case *drawn)
{
    for (unsigned i = 1; i < drawn->system.nodes; i++)
        draw_add_fault(drawn, UPGRADE, 1U << i, drawn->faults->at_s + 0.6 * i * drawn->deadline_s,
                       0);
    return drawn->system.nodes == 5;
}

static bool loses_two(struct model_case *drawn)
{
    drawn->faults->kind = KILL;
    drawn->victims = N2;
    draw_add_fault(drawn, KILL, N3, drawn->faults->at_s + 4 * drawn->deadline_s, 0);
    return drawn->system.nodes == 5;
}

static bool hands_over(struct model_case *drawn)
{
    drawn->faults->kind = PROMOTE;
    drawn->faults->nodes = N2;
    drawn->victims = N1;
    drawn->system.has_roles = true;
    return case_has_leader(drawn);
}

static bool retires_leader(struct model_case *drawn)
{
    draw_add_fault(drawn, STOP, N1, drawn->faults->at_s + 1, 0);
    return hands_over(drawn);
}

static bool moves_replicas(struct model_case *drawn)
{
    bool is_suitable = hands_over(drawn);
    drawn->system.has_replicas = drawn->system.has_ready = true;
    drawn->victims = N3;
    return is_suitable;
}

static bool fails_back(struct model_case *drawn)
{
    drawn->system.nodes = 2;
    drawn->faults->kind = KILL;
    drawn->faults->for_s = 3;
    draw_add_fault(drawn, KILL, N2, drawn->faults->at_s + 10, 0);
    return case_has_leader(drawn);
}

static const struct behaviour behaviours[] = {
    {"full-restart", "All nodes are upgraded at once, and load for 0.5 s.", .draw = restarts_all},
    {"cold-cache", "Responses are slow for a moment after the upgrade.", .respond = fills_cache},
    {"backs-off", "Requests fail for 0.1 s after 1, 2 and 4 s.", .respond = backs_off},
    {"retires-leader", "The leader hands over, and is stopped for good.", .draw = retires_leader},
    {"fails-back", "A pair fails over, and later fails back for good.", .draw = fails_back},
    {"loses-two", "Two of five nodes die, one long after the other.", .draw = loses_two},
    {"replicas-follow", "All replicas follow the new leader after a handover.",
     .draw = moves_replicas},
    {"leaks", "After the upgrade, ever more requests fail.", DEFECT, .respond = leaks},
    {"ever-longer", "An outage recurs every 7 s, and grows to 6 s.", DEFECT,
     .respond = fails_ever_longer},
    {"write-only", "After the upgrade, all reads fail.", DEFECT, has_clients,
     .respond = fails_reads},
    {"mixed-versions", "Writes fail throughout a rolling upgrade of more than two deadlines.",
     DEFECT | NEEDS_DEADLINE, rolls_quickly, .respond = fails_writes_for_long},
    {"slow-first-loss", "Two nodes die, and writes fail for two deadlines after the first.",
     DEFECT | NEEDS_DEADLINE, loses_two, .respond = fails_writes_for_long},
    {"never-resigns", "The former leader keeps leading after a handover.", DEFECT, hands_over,
     .usurps = always},
    {"forgotten-replica", "One replica never follows the new leader.", DEFECT | ONLY_END,
     moves_replicas, .detaches = always},
    {"resync-loop", "One replica replicates for only 0.5 s in every 4 s.", DEFECT | ONLY_END,
     moves_replicas, .detaches = mostly},
    {0},
};

/* Unless the behaviour chooses other steps, n1 is upgraded, and all nodes show the behaviour. */
static bool draw(struct model_case *drawn)
{
    draw_service(drawn);
    drawn->deadline_s = PICK(drawn, "deadline", 3, 4);
    drawn->victims = case_voters(drawn);
    drawn->duration_s = draw_add_fault(drawn, UPGRADE, N1, PICK(drawn, "at", 2, 5), 0);
    drawn->duration_s += PICK(drawn, "tail", 30, 33);
    bool has_deadline = case_has_trait(drawn, NEEDS_DEADLINE) || case_one_in(drawn, "recovers", 2);
    if (has_deadline && !case_has_trait(drawn, ONLY_END))
        draw_expect(drawn, "recovers within %gs", drawn->deadline_s);
    else
        draw_expect(drawn, "serves again");
    return draw_adapt(drawn) && case_write_rate(drawn) >= 2 && case_sends_each_kind(drawn, 1);
}

const struct family family_held_out = {"held-out", behaviours, .draw = draw};
