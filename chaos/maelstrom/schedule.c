/* This file schedules the faults of --nemesis, and injects them through the cluster interface. It
 * does not use a timeline, because a test can have more nodes than an experiment.
 *
 * As in Maelstrom, each fault is off and on in turns, for 0 to 2 intervals that its own random
 * stream draws. There, a short test may get no fault or only a brief one, and a faulty node passes.
 * Here, the first occurrence begins in the first third of the test, is neither brief nor lasts to
 * the end, and, if it is a partition, leaves no indirect path between the sides. */
#include "chaos/maelstrom/world.h"
#include "chaos/nemesis/shapes.h"
#include "chaos/sim/rules.h"

static const struct cluster_operations *const cluster = &maelstrom_cluster_operations;

static uint64_t draw(struct maelstrom_nemesis *self, uint64_t bound)
{
    return random_below(random_next(&self->random), bound);
}

static uint64_t least(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static uint64_t draw_gap_ns(struct maelstrom_nemesis *self)
{
    uint64_t longest_ns = 2 * self->test->options->nemesis_interval_ns;
    uint64_t first_ns = least(longest_ns, self->test->options->time_limit_ns / 3);
    if (self->times == 0)
        return first_ns / 4 + draw(self, first_ns * 3 / 4);
    if (self->times == 1 && self->on)
        return first_ns * 3 / 4 + draw(self, first_ns / 2);
    return draw(self, longest_ns);
}

static void note_change(struct maelstrom *test, struct text *what)
{
    maelstrom_log(test, "%s", text_get(what));
    test->changes = maelstrom_grow(test->changes, test->change_count, sizeof(*test->changes));
    test->changes[test->change_count++] =
        (struct maelstrom_change){test->events.now_ns, memory_copy_text(text_get(what))};
}

/* ---- partitions and link faults -------------------------------------------------------------- */

static void change_rule(struct maelstrom_nemesis *self)
{
    struct cluster_rule *rule = &self->rule;
    struct cluster_change change = {
        .removed = &rule, .added = &rule, .removed_count = self->on, .added_count = !self->on};
    struct error error;
    if (cluster->change_network(self, &change, &error) < 0)
        maelstrom_crash(self->test, MAELSTROM_NO_NODE, "can't inject a fault: %s", error.message);
    if (self->on) {
        cluster_rule_free(rule);
        *rule = (struct cluster_rule){0};
    }
}

static void draw_partition(struct maelstrom_nemesis *self, struct shape *shape, struct text *what)
{
    shape->one_way = self->fault->kind == MAELSTROM_ONE_WAY;
    bool rings =
        !shape->one_way && self->times > 0 && shape->node_count >= shape_min_nodes(SHAPE_RING);
    shape->kind = (enum shape_kind)draw(self, rings ? SHAPE_RING + 1 : SHAPE_RING);
    shape->inverted = shape->one_way && draw(self, 2);
    text_append(what, ": ");
    shape_describe(shape, maelstrom_node_names(self->test), what);
    shape_add_links(shape, maelstrom_node_names(self->test), &self->rule.partition);
    memcpy(self->rule.partition.name, self->rule.name, RULESET_NAME_MAX);
}

/* The rule has a new name each time, so that its fault makes new random choices. */
static bool add_rule(struct maelstrom_nemesis *self, struct shape *shape, struct text *what)
{
    struct cluster_rule *rule = &self->rule;
    snprintf(rule->name, sizeof(rule->name), "%s.%zu", self->fault->rule.name, self->times);
    if (self->fault->kind == MAELSTROM_ON_LINKS) {
        rule->faults = memory_allocate(sizeof(*rule->faults));
        rule->faults[rule->fault_count++] = self->fault->rule;
        memcpy(rule->faults->name, rule->name, sizeof(rule->name));
    } else if (shape->node_count > 1) {
        draw_partition(self, shape, what);
    } else {
        return false;
    }
    change_rule(self);
    return true;
}

/* ---- nodes ----------------------------------------------------------------------------------- */

static void change_node(struct maelstrom_nemesis *self)
{
    static const enum experiment_action actions[][2] = {
        [MAELSTROM_KILL] = {EXPERIMENT_KILL, EXPERIMENT_RESTART},
        [MAELSTROM_PAUSE] = {EXPERIMENT_PAUSE, EXPERIMENT_RESUME}};
    static const struct clock_rule true_time;
    const struct maelstrom_fault *fault = self->fault;
    bool nodes[MAELSTROM_NODES_MAX] = {0};
    nodes[self->node] = true;
    if (fault->kind == MAELSTROM_CLOCK)
        cluster->set_clock(self, self->node, self->on ? &true_time : &fault->clock, NULL);
    else
        cluster->signal(self, &(struct experiment_step){.action = actions[fault->kind][self->on]},
                        nodes, NULL);
}

static bool strike_node(struct maelstrom_nemesis *self, const struct shape *shape,
                        struct text *what)
{
    for (size_t i = 0; i < shape->node_count; i++) {
        const struct maelstrom_node *node = &self->test->nodes[shape->row[i]];
        if (node->killer || (self->fault->kind == MAELSTROM_CLOCK ? node->shifter : node->pauser))
            continue;
        self->node = shape->row[i];
        change_node(self);
        text_append(what, ": %s", maelstrom_node_name(self->test, self->node));
        return true;
    }
    return false;
}

/* ---- on and off ------------------------------------------------------------------------------ */

static bool acts_on_a_node(const struct maelstrom_fault *fault)
{
    return fault->kind == MAELSTROM_KILL || fault->kind == MAELSTROM_PAUSE ||
           fault->kind == MAELSTROM_CLOCK;
}

/* Returns false if there is nothing that the fault could act on at the moment. */
static bool begin(struct maelstrom_nemesis *self, struct text *what)
{
    struct shape shape = {0};
    shape_shuffle(&shape, self->test->node_count, &self->random);
    return acts_on_a_node(self->fault) ? strike_node(self, &shape, what)
                                       : add_rule(self, &shape, what);
}

void maelstrom_nemesis_count(struct maelstrom_nemesis *self)
{
    self->total_ns += self->test->events.now_ns - self->since_ns;
    self->touched += (size_t)sim_rules_count(&self->test->network, &self->rule);
}

static void toggle(struct maelstrom_nemesis *self)
{
    struct text what = {0};
    text_append(&what, "%s %s", self->fault->name, self->on ? "ends" : "begins");
    if (self->on) {
        maelstrom_nemesis_count(self);
        (acts_on_a_node(self->fault) ? change_node : change_rule)(self);
        if (self->fault->kind == MAELSTROM_KILL)
            text_append(&what, ": %s restarts", maelstrom_node_name(self->test, self->node));
    }
    if (self->on || begin(self, &what)) {
        self->on = !self->on;
        self->times += self->on;
        self->since_ns = self->test->events.now_ns;
        note_change(self->test, &what);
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

void maelstrom_nemesis_begin(struct maelstrom *test)
{
    for (size_t i = 0; i < test->options->fault_count; i++) {
        struct maelstrom_nemesis *self = &test->nemeses[i];
        self->test = test;
        self->fault = &test->options->faults[i];
        self->random.key = random_key_fold_text(test->options->seed, self->fault->rule.name);
        sim_timer_init(&self->timer, &test->events, on_timer, self);
        sim_timer_set(&self->timer, test->events.now_ns + draw_gap_ns(self));
    }
}

void maelstrom_nemesis_heal(struct maelstrom *test)
{
    for (size_t i = 0; i < test->options->fault_count; i++)
        if (test->nemeses[i].on)
            toggle(&test->nemeses[i]);
}
