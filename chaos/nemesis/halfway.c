#include "chaos/nemesis/halfway.h"

#include <assert.h>
#include <stdio.h>

#include "chaos/experiment/step/link.h"
#include "proxy/base/array.h"
#include "proxy/base/minmax.h"
#include "proxy/base/monotonic.h"

#define REST_NS (1500 * NS_PER_MS) /* Between two rounds, the victims take up their work again. */
#define HEAVY_LOSS_PPB (RULESET_PROBABILITY_MAX / 4)

bool halfway_has_stage(const struct halfway_schedule *schedule, enum halfway_fault fault)
{
    for (const struct halfway_stage *stage = schedule->stages; stage->fault; stage++)
        if (stage->fault == fault)
            return true;
    return false;
}

/* ---- times ----------------------------------------------------------------------------------- */

static uint64_t find_stage_ns(const struct halfway_stage *stage, uint64_t pause_ns)
{
    return stage->fault == HALFWAY_PAUSE ? pause_ns : stage->for_ms * NS_PER_MS;
}

static uint64_t find_round_ns(const struct halfway_schedule *schedule, uint64_t pause_ns)
{
    uint64_t end_ns = 0;
    for (const struct halfway_stage *stage = schedule->stages; stage->fault; stage++)
        end_ns = max_uint64(end_ns, stage->at_ms * NS_PER_MS + find_stage_ns(stage, pause_ns));
    return end_ns;
}

uint64_t halfway_find_length_ns(const struct halfway_schedule *schedule, uint64_t pause_ns)
{
    return schedule->rounds * (find_round_ns(schedule, pause_ns) + REST_NS) - REST_NS;
}

/* ---- nodes ----------------------------------------------------------------------------------- */

static void add_word(struct experiment_step *step, struct experiment_selector word)
{
    struct experiment_group group = {0};
    ARRAY_APPEND(group.members, group.count, word);
    ARRAY_APPEND(step->groups, step->group_count, group);
}

/* The empty set stands for the clients. */
static void add_group(const struct halfway_setting *setting, struct experiment_step *step,
                      node_set nodes)
{
    struct experiment_group group = {0};
    if (!nodes) {
        add_word(step, (struct experiment_selector){EXPERIMENT_NODE_OUTSIDE, .name = STEP_GATEWAY});
        return;
    }
    for (; nodes; nodes &= nodes - 1) {
        struct experiment_selector member = {0};
        snprintf(member.name, sizeof(member.name), "%s", setting->names[node_set_first(nodes)]);
        ARRAY_APPEND(group.members, group.count, member);
    }
    ARRAY_APPEND(step->groups, step->group_count, group);
}

static void add_link(const struct halfway_schedule *schedule, const struct halfway_setting *setting,
                     enum halfway_fault fault, struct experiment_step *step)
{
    if (schedule->hits_all) {
        add_word(step, (struct experiment_selector){.kind = EXPERIMENT_NODE_ALL});
        add_word(step, (struct experiment_selector){.kind = EXPERIMENT_NODE_ALL});
        return;
    }
    bool is_inwards = fault == HALFWAY_HOLD_REPLIES;
    add_group(setting, step, is_inwards ? setting->partners : setting->victims);
    add_group(setting, step, is_inwards ? setting->victims : setting->partners);
    step->both_ways = fault == HALFWAY_SLOW_LINKS;
}

/* ---- steps ----------------------------------------------------------------------------------- */

/* Returns a step without its times and nodes. */
static struct experiment_step describe_fault(const struct halfway_stage *stage, unsigned delay_ms)
{
    struct experiment_step step = {.action = EXPERIMENT_FAULT};
    switch (stage->fault) {
    case HALFWAY_SLOW_LINKS:
    case HALFWAY_HOLD_REPLIES:
        step.fault.type = RULESET_LATENCY;
        step.fault.latency.delay_ns = delay_ms * NS_PER_MS;
        break;
    case HALFWAY_LOSE_PACKETS:
        step.fault.type = RULESET_LOSS;
        step.fault.loss.probability_ppb = HEAVY_LOSS_PPB;
        break;
    case HALFWAY_LOSE_REPLIES:
        step.fault.type = RULESET_RESET_PEER;
        step.fault.reset_peer.wait_for_data = true; /* A new connection delivers its request. */
        break;
    case HALFWAY_POWER_OFF:
        step.action = EXPERIMENT_POWER_OFF;
        step.disk.kind = DISK_POWER_OFF;
        break;
    case HALFWAY_ISOLATE:
        step.action = EXPERIMENT_ISOLATE;
        break;
    case HALFWAY_PAUSE:
        step.action = EXPERIMENT_PAUSE;
        break;
    default:
        assert(stage->fault == HALFWAY_KILL);
        step.action = EXPERIMENT_KILL;
    }
    return step;
}

size_t halfway_make_steps(const struct halfway_schedule *schedule,
                          const struct halfway_setting *setting,
                          struct experiment_step steps[HALFWAY_STEPS_MAX])
{
    uint64_t round_ns = find_round_ns(schedule, setting->pause_ns) + REST_NS;
    size_t count = 0;
    assert(setting->victims && setting->series && schedule->rounds <= HALFWAY_ROUNDS_MAX);
    for (unsigned round = 0; round < schedule->rounds; round++) {
        for (const struct halfway_stage *stage = schedule->stages; stage->fault; stage++) {
            if (stage->fault == HALFWAY_KILL && setting->omits_kill)
                continue;
            struct experiment_step *step = &steps[count++];
            *step = describe_fault(stage, schedule->delays_ms[round]);
            step->at_ns = setting->at_ns + round * round_ns + stage->at_ms * NS_PER_MS;
            step->for_ns = find_stage_ns(stage, setting->pause_ns);
            step->series = setting->series;
            if (step_has_link_fault(step->action))
                add_link(schedule, setting, stage->fault, step);
            else
                add_group(setting, step, setting->victims);
            if (setting->follows_leader)
                snprintf(step->leader, sizeof(step->leader), "%s",
                         step == steps ? setting->names[node_set_first(setting->victims)]
                                       : STEP_NO_LEADER);
        }
    }
    return count;
}
