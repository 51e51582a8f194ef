/* As in Maelstrom, each fault is off and on in turns, for 0 to 2 intervals that its own random
 * stream draws. There, a short test may get no fault or only a brief one, and a faulty node passes.
 * Here, the first occurrence begins in the first third of the test, is neither brief nor lasts to
 * the end, and, if it is a partition, leaves no indirect path between the sides. */
#include "chaos/maelstrom/world.h"
#include "chaos/nemesis/shapes.h"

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

static bool begin_cut(struct maelstrom_nemesis *self, struct shape *shape, struct text *what)
{
    struct maelstrom *test = self->test;
    struct ruleset_partition partition = {0};
    shape->one_way = self->fault->kind == MAELSTROM_ONE_WAY;
    bool rings =
        !shape->one_way && self->times > 0 && test->node_count >= shape_min_nodes(SHAPE_RING);
    shape->kind = (enum shape_kind)draw(self, rings ? SHAPE_RING + 1 : SHAPE_RING);
    shape->inverted = shape->one_way && draw(self, 2);
    if (shape_cut(shape, self->cut) == 0)
        return false;
    text_append(what, ": ");
    shape_describe(shape, maelstrom_node_names(test), what);
    shape_add_links(shape, maelstrom_node_names(test), &partition);
    memcpy(partition.name, self->name, sizeof(partition.name));
    ruleset_add_partition(&test->network.ruleset, &partition);
    ruleset_partition_free(&partition);
    return true;
}

/* ---- nodes ----------------------------------------------------------------------------------- */

static bool strike_node(struct maelstrom_nemesis *self, const uint8_t *order, struct text *what)
{
    struct maelstrom *test = self->test;
    for (size_t i = 0; i < test->node_count; i++) {
        struct maelstrom_node *node = &test->nodes[order[i]];
        enum maelstrom_fault_kind kind = self->fault->kind;
        if (node->killer || (kind == MAELSTROM_CLOCK ? node->shifter : node->pauser))
            continue;
        if (kind == MAELSTROM_KILL) {
            node->killer = self;
            node->state = MAELSTROM_DOWN;
            test->hooks.order(test->hooks.context, order[i], MAELSTROM_DO_KILL);
        } else if (kind == MAELSTROM_PAUSE) {
            node->pauser = self;
            test->hooks.order(test->hooks.context, order[i], MAELSTROM_DO_PAUSE);
        } else {
            node->shifter = self;
            test->hooks.shift(test->hooks.context, order[i], &self->fault->clock);
        }
        if (kind != MAELSTROM_CLOCK)
            maelstrom_clients_hinder(test, order[i]);
        text_append(what, ": %s", maelstrom_node_name(test, order[i]));
        return true;
    }
    return false;
}

static void release_node(struct maelstrom_nemesis *self, struct text *what)
{
    struct maelstrom *test = self->test;
    for (size_t i = 0; i < test->node_count; i++) {
        struct maelstrom_node *node = &test->nodes[i];
        if (node->killer == self && node->state == MAELSTROM_DOWN) {
            text_append(what, ": %s restarts", maelstrom_node_name(test, i));
            maelstrom_node_start(test, i);
        } else if (node->pauser == self) {
            node->pauser = NULL;
            node->resumed_ns = test->events.now_ns;
            test->hooks.order(test->hooks.context, i, MAELSTROM_DO_RESUME);
        } else if (node->shifter == self) {
            node->shifter = NULL;
            test->hooks.shift(test->hooks.context, i, &(struct clock_rule){0});
        }
    }
}

/* ---- on and off ------------------------------------------------------------------------------ */

/* Returns false if there is nothing that the fault could act on at the moment. */
static bool begin(struct maelstrom_nemesis *self, struct text *what)
{
    struct shape shape = {0};
    shape_shuffle(&shape, self->test->node_count, &self->random);
    snprintf(self->name, sizeof(self->name), "%s.%zu", self->fault->rule.name, self->times);
    if (self->fault->kind == MAELSTROM_PARTITION || self->fault->kind == MAELSTROM_ONE_WAY)
        return begin_cut(self, &shape, what);
    if (self->fault->kind != MAELSTROM_ON_LINKS)
        return strike_node(self, shape.row, what);
    memcpy(ruleset_add_fault(&self->test->network.ruleset, &self->fault->rule)->name, self->name,
           sizeof(self->name));
    return true;
}

void maelstrom_nemesis_count(struct maelstrom_nemesis *self)
{
    self->total_ns += self->test->events.now_ns - self->since_ns;
    self->touched +=
        (size_t)(sim_network_touched(&self->test->network, self->name) - self->counted);
}

static void toggle(struct maelstrom_nemesis *self)
{
    struct maelstrom *test = self->test;
    struct text what = {0};
    struct ruleset before;
    struct error error;
    ruleset_copy(&before, &test->network.ruleset);
    text_append(&what, "%s %s", self->fault->name, self->on ? "ends" : "begins");
    if (self->on) {
        maelstrom_nemesis_count(self);
        ruleset_remove_partition(&test->network.ruleset, self->name);
        ruleset_remove_fault(&test->network.ruleset, self->name);
        release_node(self, &what);
    }
    if (self->on || begin(self, &what)) {
        self->on = !self->on;
        self->times += self->on;
        self->since_ns = test->events.now_ns;
        if (sim_network_apply(&test->network, &before, &error) < 0)
            maelstrom_crash(test, MAELSTROM_NO_NODE, "can't inject a fault: %s", error.message);
        self->counted = sim_network_touched(&test->network, self->name);
        note_change(test, &what);
    }
    ruleset_free(&before);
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
        self->cut = memory_allocate_zeroed(test->node_count * test->node_count, sizeof(bool));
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
