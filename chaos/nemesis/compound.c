#include "chaos/nemesis/compound.h"

#include <assert.h>
#include <stdio.h>

#include "chaos/experiment/nemesis.h"
#include "proxy/base/array.h"
#include "proxy/base/monotonic.h"

#define STAGE_NS STEP_WRITES_FOR_NS
#define REPLY_DELAY_NS (150 * NS_PER_MS)
#define DELAY_LEAD_NS (400 * NS_PER_MS) /* The delay begins this long before the cut. */
#define SYNC_WAIT_NS (500 * NS_PER_MS)
enum { ACTORS = 3, SLOWEST_WRITES_PER_S = 5 };

/* Bit k of a set of nodes stands for the k-th voter after A. */
struct builder {
    struct compound_setting *setting;
    struct experiment_step *steps;
    size_t count;
    enum compound_actor leader;               /* The next step states this. */
    enum compound_actor actor, earlier_actor; /* the last two actors that were hit */
    unsigned moves;
    node_set hit;
};

unsigned compound_find_kinds(const struct compound_schedule *schedule)
{
    static const unsigned of_fault[] = {[STAGE_MUTE] = 1U << NEMESIS_DELAY,
                                        [STAGE_PAUSE] = 1U << NEMESIS_PAUSE,
                                        [STAGE_KILL] = 1U << NEMESIS_KILL,
                                        [STAGE_TEAR] = 1U << NEMESIS_POWER_OFF};
    static const unsigned of_extra[] = {[EXTRA_RESTART_A] = 1U << NEMESIS_KILL,
                                        [EXTRA_RESTART_REST] = 1U << NEMESIS_KILL,
                                        [EXTRA_POWER_LOSS] = 1U << NEMESIS_POWER_OFF};
    unsigned kinds = 0;
    for (const struct compound_stage *stage = schedule->stages; stage->actor; stage++)
        kinds |= of_fault[stage->fault] | of_extra[stage->extra];
    return kinds;
}

unsigned compound_count_writes(const struct compound_schedule *schedule)
{
    unsigned count = 0;
    for (const struct compound_stage *stage = schedule->stages; stage->actor; stage++)
        count += stage->writes ?: STEP_READ_BACK_WRITES;
    return count;
}

/* ---- nodes ----------------------------------------------------------------------------------- */

static node_set node_of(enum compound_actor actor)
{
    assert(actor != ACTOR_NONE);
    return node_set_of(actor - ACTOR_A);
}

static node_set find_rest(const struct builder *self, node_set nodes)
{
    return node_set_all(self->setting->voter_count) & ~nodes;
}

static const char *name_first(const struct builder *self, node_set nodes)
{
    const struct compound_setting *setting = self->setting;
    return setting->voters[(setting->first + node_set_first(nodes)) % setting->voter_count];
}

static void move_to(struct builder *self, enum compound_actor actor)
{
    size_t partners = (self->setting->voter_count - ACTORS) / 2;
    if (actor == self->actor)
        return;
    node_set before = self->hit;
    self->earlier_actor = self->actor;
    self->actor = actor;
    self->hit = node_of(actor) | node_set_all(partners) << (ACTORS + self->moves++ % 2 * partners);
    assert(!(before & self->hit) && 2 * node_set_count(self->hit) < self->setting->voter_count);
}

/* The empty set stands for `all`. */
static void add_group(const struct builder *self, struct experiment_step *step, node_set nodes)
{
    struct experiment_group group = {0};
    if (!nodes)
        ARRAY_APPEND(group.members, group.count,
                     (struct experiment_selector){.kind = EXPERIMENT_NODE_ALL});
    for (; nodes; nodes &= nodes - 1) {
        struct experiment_selector member = {0};
        snprintf(member.name, sizeof(member.name), "%s", name_first(self, nodes));
        ARRAY_APPEND(group.members, group.count, member);
    }
    ARRAY_APPEND(step->groups, step->group_count, group);
}

/* ---- steps ----------------------------------------------------------------------------------- */

static struct experiment_step *add_step(struct builder *self, enum experiment_action action,
                                        node_set nodes)
{
    assert(self->count < COMPOUND_STEPS_MAX);
    struct experiment_step *step = &self->steps[self->count++];
    *step = (struct experiment_step){
        .at_ns = self->setting->at_ns, .for_ns = STAGE_NS, .action = action};
    snprintf(step->leader, sizeof(step->leader), "%s",
             self->leader ? name_first(self, node_of(self->leader)) : STEP_NO_LEADER);
    self->leader = ACTOR_NONE;
    add_group(self, step, nodes);
    return step;
}

static struct experiment_step *add_power_loss(struct builder *self, node_set nodes, bool tears)
{
    struct experiment_step *step =
        add_step(self, EXPERIMENT_POWER_OFF, self->setting->shares_disk ? 0 : nodes);
    step->disk = (struct disk_fault){.kind = DISK_POWER_OFF, .torn = tears};
    if (tears && self->setting->can_aim)
        step->disk.aim = (struct disk_aim){.during = DISK_SYNC, .within_ns = SYNC_WAIT_NS};
    return step;
}

/* The delay lasts until the replies that were in flight at the cut have arrived. */
static struct experiment_step *add_mute(struct builder *self)
{
    node_set actor = node_of(self->actor);
    struct experiment_step *delay = add_step(self, EXPERIMENT_FAULT, find_rest(self, actor));
    add_group(self, delay, actor);
    delay->fault.type = RULESET_LATENCY;
    delay->fault.latency.delay_ns = REPLY_DELAY_NS;
    delay->for_ns = DELAY_LEAD_NS + 2 * REPLY_DELAY_NS;
    self->setting->at_ns += DELAY_LEAD_NS;
    struct experiment_step *cut = add_step(self, EXPERIMENT_CUT, self->hit);
    add_group(self, cut, find_rest(self, self->hit));
    cut->for_ns = 2 * REPLY_DELAY_NS;
    return cut;
}

static struct experiment_step *add_fault(struct builder *self, enum compound_fault fault)
{
    if (fault == STAGE_MUTE)
        return add_mute(self);
    if (fault == STAGE_TEAR && !self->setting->shares_disk)
        return add_power_loss(self, self->hit, true);
    if (fault == STAGE_PAUSE)
        return add_step(self, EXPERIMENT_PAUSE, self->hit);
    return add_step(self, fault == STAGE_KILL ? EXPERIMENT_KILL : EXPERIMENT_ISOLATE, self->hit);
}

static void add_stage(struct builder *self, const struct compound_stage *stage)
{
    struct compound_setting *setting = self->setting;
    node_set spared_before = find_rest(self, self->hit);
    self->leader = stage->leader ?: self->leader;
    move_to(self, stage->actor);
    struct experiment_step *step = add_fault(self, stage->fault);
    step->reads_back = stage->writes == COMPOUND_READ_BACK && setting->can_read_back;
    step->awaited_writes = stage->writes ?: STEP_READ_BACK_WRITES;
    step->limit_ns = setting->limit_ns + step->awaited_writes / SLOWEST_WRITES_PER_S * NS_PER_S;
    if (stage->fault == STAGE_TEAR && setting->shares_disk)
        add_power_loss(self, self->hit, true);
    else if (stage->extra == EXTRA_POWER_LOSS)
        add_power_loss(self, spared_before, false);
    else if (stage->extra == EXTRA_RESTART_A)
        add_step(self, EXPERIMENT_KILL, node_of(ACTOR_A));
    else if (stage->extra == EXTRA_RESTART_REST)
        add_step(self, EXPERIMENT_KILL, find_rest(self, self->hit));
    if (step !=
        &self->steps[self->count - 1]) /* The brief fault must end before the timeline halts. */
        step->for_ns += STAGE_NS;
    setting->at_ns += step->for_ns;
}

size_t compound_make_steps(const struct compound_schedule *schedule,
                           struct compound_setting *setting,
                           struct experiment_step steps[COMPOUND_STEPS_MAX])
{
    struct builder self = {.setting = setting, .steps = steps, .leader = ACTOR_A};
    assert(setting->voter_count >= ACTORS);
    if (!setting->knows_leader) {
        add_stage(&self, &(struct compound_stage){STAGE_ISOLATE, ACTOR_B, .writes = 1});
        add_stage(&self, &(struct compound_stage){STAGE_ISOLATE, ACTOR_C, .writes = 1});
    }
    for (const struct compound_stage *stage = schedule->stages; stage->actor; stage++)
        add_stage(&self, stage);
    node_set leader = node_set_all(ACTORS) & ~node_of(self.actor) & ~node_of(self.earlier_actor);
    setting->first = (setting->first + node_set_first(leader)) % setting->voter_count;
    return self.count;
}
