/* This file generates the steps for the faults of --nemesis, and chaos/nemesis plays them.
 *
 * As in Maelstrom, each fault is off and on in turns, for 0 to 2 intervals that its own random
 * stream draws. There, a short test may get no fault or only a brief one, and a faulty node passes.
 * Here, the first occurrence begins in the first third of the test, is neither brief nor lasts to
 * the end, and, if it is a partition, leaves no indirect path between the sides.
 *
 * With --nemesis random, the generator of chaos/nemesis draws the steps instead. Its interval is
 * at most a tenth of the test's length. */
#include "chaos/maelstrom/world.h"
#include "chaos/nemesis/shape.h"
#include "chaos/sim/rules.h"
#include "proxy/base/array.h"
#include "proxy/base/monotonic.h"

static uint64_t draw(struct maelstrom_nemesis *self, uint64_t bound)
{
    return random_below(random_next(&self->random), bound);
}

static uint64_t draw_gap_ns(struct maelstrom_nemesis *self)
{
    uint64_t longest_ns = 2 * self->test->options->nemesis_interval_ns;
    uint64_t third_ns = self->test->options->time_limit_ns / 3;
    uint64_t first_ns = longest_ns < third_ns ? longest_ns : third_ns;
    if (self->times == 0)
        return first_ns / 4 + draw(self, first_ns * 3 / 4);
    if (self->times == 1 && self->on)
        return first_ns * 3 / 4 + draw(self, first_ns / 2);
    return draw(self, longest_ns);
}

static void note_change(struct maelstrom *test, struct text *what)
{
    maelstrom_log(test, "%s", text_get(what));
    struct maelstrom_change change = {test->events.now_ns, memory_copy_text(text_get(what))};
    ARRAY_APPEND(test->changes, test->change_count, change);
}

static void add_member(struct experiment_step *step, size_t group, const char *name)
{
    struct experiment_selector member = {.kind = *name == '*' ? EXPERIMENT_NODE_OUTSIDE
                                                              : EXPERIMENT_NODE_NAMED};
    snprintf(member.name, sizeof(member.name), "%s", name);
    ARRAY_APPEND(step->groups[group].members, step->groups[group].count, member);
    step->group_count = group + 1;
}

static void draw_partition(struct maelstrom_nemesis *self, struct shape *shape,
                           struct experiment_step *step, struct text *what)
{
    shape->one_way = self->fault->kind == MAELSTROM_ONE_WAY;
    bool rings =
        !shape->one_way && self->times > 0 && shape->node_count >= shape_min_nodes(SHAPE_RING);
    shape->kind = (enum shape_kind)draw(self, rings ? SHAPE_RING + 1 : SHAPE_RING);
    shape->inverted = shape->one_way && draw(self, 2);
    text_append(what, ": ");
    shape_describe(shape, maelstrom_node_names(self->test), what);
    step->both_ways = !shape->one_way;
    step->shape = shape->kind == SHAPE_RING ? EXPERIMENT_SHAPE_RING : EXPERIMENT_SHAPE_NONE;
    for (size_t i = 0; i < shape->node_count; i++)
        add_member(step, !step->shape && i >= shape_first_group(shape),
                   maelstrom_node_name(self->test, shape->row[i]));
}

/* Completes a step that begins the fault. Returns false if it has nothing to act on. */
static bool begin(struct maelstrom_nemesis *self, struct experiment_step *step, struct text *what)
{
    const struct maelstrom_fault *fault = self->fault;
    struct shape shape = {0};
    shape_shuffle(&shape, self->test->node_count, &self->random);
    step->clock = fault->clock;
    if (fault->kind == MAELSTROM_ON_LINKS) {
        step->fault = fault->rule;
        step->both_ways = fault->rule.both_ways;
        add_member(step, 0, fault->rule.link.from);
        add_member(step, 1, fault->rule.link.to);
        return true;
    }
    if (fault->kind == MAELSTROM_PARTITION || fault->kind == MAELSTROM_ONE_WAY) {
        if (shape.node_count > 1)
            draw_partition(self, &shape, step, what);
        return shape.node_count > 1;
    }
    for (size_t i = 0; i < shape.node_count; i++) {
        const struct maelstrom_node *node = &self->test->nodes[shape.row[i]];
        if (node->killer || (fault->kind == MAELSTROM_CLOCK ? node->shifter : node->pauser))
            continue;
        self->node = maelstrom_node_name(self->test, shape.row[i]);
        add_member(step, 0, self->node);
        text_append(what, ": %s", self->node);
        return true;
    }
    return false;
}

/* Plays the steps that are due. Returns the time of the nemesis's next turn, or 0. */
static uint64_t advance(struct maelstrom_nemesis *self)
{
    struct error error;
    uint64_t next_ns;
    self->test->playing = self;
    if (nemesis_advance(self->test->nemesis, &next_ns, &error) == 0)
        return next_ns;
    maelstrom_crash(self->test, MAELSTROM_NO_NODE, "can't inject a fault: %s", error.message);
    return 0;
}

/* Counts the messages that the active rules with this name, or all for NULL, have affected. */
static size_t count_affected(struct maelstrom *test, const char *name)
{
    const struct cluster_rule *rule;
    size_t affected = 0;
    for (size_t i = 0, record; (rule = nemesis_rule(test->nemesis, i, &record)); i++)
        if (!name || strcmp(rule->name, name) == 0)
            affected += (size_t)sim_rules_count(&test->network, rule);
    return affected;
}

void maelstrom_nemesis_count(struct maelstrom_nemesis *self)
{
    self->total_ns += self->test->events.now_ns - self->since_ns;
    self->touched += count_affected(self->test, self->name);
}

static void toggle(struct maelstrom_nemesis *self)
{
    static const enum experiment_action actions[][2] = {
        [MAELSTROM_PARTITION] = {EXPERIMENT_SPLIT, EXPERIMENT_HEAL},
        [MAELSTROM_ONE_WAY] = {EXPERIMENT_CUT, EXPERIMENT_HEAL},
        [MAELSTROM_KILL] = {EXPERIMENT_KILL, EXPERIMENT_RESTART},
        [MAELSTROM_PAUSE] = {EXPERIMENT_PAUSE, EXPERIMENT_RESUME},
        [MAELSTROM_CLOCK] = {EXPERIMENT_CLOCK, EXPERIMENT_CLOCK},
        [MAELSTROM_ON_LINKS] = {EXPERIMENT_FAULT, EXPERIMENT_CLEAR}};
    struct experiment_step step = {.action = actions[self->fault->kind][self->on],
                                   .groups = memory_allocate_zeroed(2, sizeof(*step.groups))};
    struct text what = {0};
    text_append(&what, "%s %s", self->fault->name, self->on ? "ends" : "begins");
    if (self->on)
        maelstrom_nemesis_count(self);
    else /* A new name gives a link fault new random choices. */
        snprintf(self->name, sizeof(self->name), "%.20s.%zu", self->fault->rule.name, self->times);
    memcpy(step.name, self->name, sizeof(step.name));
    if (self->on && self->node)
        add_member(&step, 0, self->node);
    if (step_starts_nodes(step.action))
        text_append(&what, ": %s restarts", self->node);
    if (self->on || begin(self, &step, &what)) {
        step.at_ns = nemesis_timeline_ns(self->test->nemesis);
        step.text = memory_copy_text(self->fault->name);
        nemesis_add(self->test->nemesis, memory_copy(&step, 1, sizeof(step)));
        advance(self); /* This cluster completes the step at once, so it needs no later turn. */
        self->on = !self->on;
        self->times += self->on;
        self->since_ns = self->test->events.now_ns;
        note_change(self->test, &what);
    } else {
        free(step.groups);
    }
    text_free(&what);
}

static void on_timer(void *object)
{
    struct maelstrom_nemesis *self = object;
    if (self->test->phase != MAELSTROM_LOAD)
        return;
    toggle(self);
    sim_timer_set(&self->timer, self->test->events.now_ns + draw_gap_ns(self));
}

/* ---- the random nemesis ---------------------------------------------------------------------- */

static void on_random_step(void *context, const struct nemesis_record *record)
{
    struct maelstrom *test = context;
    struct text what = {0};
    const struct nemesis_record *fault = record;
    size_t count;
    if (record->is_automatic)
        fault = &nemesis_records(test->nemesis, &count)[record->fault];
    text_append(&what, "%s %s", fault->description, record->is_automatic ? "ends" : "begins");
    test->nemeses[0].times += !record->is_automatic;
    note_change(test, &what);
    text_free(&what);
}

/* Counts the affected messages before it plays the steps, because a rule loses its count when it
 * ends. */
static void on_random_timer(void *object)
{
    struct maelstrom_nemesis *self = object;
    struct maelstrom *test = self->test;
    const struct periods *periods = nemesis_periods(test->nemesis);
    size_t affected = count_affected(test, NULL);
    if (periods->items[periods->count - 1].faulty)
        self->total_ns += test->events.now_ns - self->since_ns;
    self->since_ns = test->events.now_ns;
    uint64_t next_ns = advance(self);
    if (next_ns)
        sim_timer_set(&self->timer, next_ns - 1);
    self->touched += affected - count_affected(test, NULL);
}

/* Each fault has its own generator, and all of them feed one nemesis. */
void maelstrom_nemesis_begin(struct maelstrom *test)
{
    const struct maelstrom_options *options = test->options;
    bool is_random = options->fault_count && options->faults[0].kind == MAELSTROM_RANDOM;
    struct nemesis_setup setup = {
        .experiment = &test->experiment,
        .cluster = {.operations = &maelstrom_cluster_operations, .context = test},
        .seed = options->seed,
        .start_ns = test->events.now_ns + 1};
    test->experiment.cluster.nodes = test->node_names;
    test->experiment.cluster.node_count = test->node_count;
    if (is_random) {
        /* A short test gets faults, too. */
        uint64_t longest_ns = options->time_limit_ns / 10 + NS_PER_MS;
        test->experiment.duration_ns = options->time_limit_ns;
        test->experiment.nemesis = (struct experiment_nemesis){
            .is_random = true,
            .kinds = options->faults[0].random_kinds,
            .kinds_are_listed = true,
            .interval_ns = options->nemesis_interval_ns < longest_ns ? options->nemesis_interval_ns
                                                                     : longest_ns};
        setup.events = (struct nemesis_events){.context = test, .on_step = on_random_step};
    }
    test->nemesis = nemesis_create(&setup);
    for (size_t i = 0; i < options->fault_count; i++) {
        struct maelstrom_nemesis *self = &test->nemeses[i];
        self->test = test;
        self->fault = &options->faults[i];
        self->random.key = random_key_fold_text(options->seed, self->fault->rule.name);
        sim_timer_init(&self->timer, &test->events, is_random ? on_random_timer : on_timer, self);
        sim_timer_set(&self->timer, test->events.now_ns + (is_random ? 0 : draw_gap_ns(self)));
    }
}

void maelstrom_nemesis_heal(struct maelstrom *test)
{
    for (size_t i = 0; i < test->options->fault_count; i++)
        if (test->nemeses[i].on)
            toggle(&test->nemeses[i]);
}
