/* Theory of operation
 *
 * Each fault is off and on in turns, by dice of its own, for 0 to 2 intervals as in Maelstrom.
 * There a short test may get no fault at all, or one that is over at once, and a wrong node passes.
 * So the first time is bound here: it begins in the first third of the test, is neither short nor
 * lasts to the end, and if it is a partition it leaves no way round. */
#include "chaos/maelstrom/world.h"

static uint64_t draw(struct maelstrom_nemesis *self, uint64_t bound)
{
    return random_below(random_next(&self->dice), bound);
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

/* ---- cuts ------------------------------------------------------------------------------------ */

/* How many nodes are cut off: one, under a third, or half. 0: all stand in a ring, and each reaches
 * a majority of its own. */
static size_t draw_side(struct maelstrom_nemesis *self)
{
    size_t count = self->test->node_count;
    size_t sides[] = {1, count > 3 ? (count - 1) / 3 : 1, count / 2, 0};
    bool rings = self->fault->kind == MAELSTROM_PARTITION && self->times > 0 && count > 3;
    size_t side = sides[draw(self, rings ? 4 : 3)];
    return self->fault->kind == MAELSTROM_ONE_WAY && draw(self, 2) ? count - side : side;
}

/* Of places in the drawn order. */
static bool is_cut(const struct maelstrom_nemesis *self, size_t side, size_t from, size_t to)
{
    size_t count = self->test->node_count, apart = from > to ? from - to : to - from;
    if (side == 0)
        return least(apart, count - apart) > (count / 2 + 1) / 2;
    if (self->fault->kind == MAELSTROM_ONE_WAY)
        return from < side && to >= side;
    return (from < side) != (to < side);
}

static bool begin_cut(struct maelstrom_nemesis *self, const size_t *order, struct text *what)
{
    struct maelstrom *test = self->test;
    struct ruleset_partition partition = {0};
    size_t count = test->node_count, side = draw_side(self);
    if (count < 2)
        return false;
    text_append(what, side ? ":" : ": a ring of majorities,");
    for (size_t from = 0; from < count; from++) {
        if (side && from == side)
            text_append(what, self->fault->kind == MAELSTROM_ONE_WAY ? " can't reach" : " |");
        text_append(what, " %s", maelstrom_node_name(test, order[from]));
        for (size_t to = 0; to < count; to++)
            if ((self->cut[order[from] * count + order[to]] = is_cut(self, side, from, to)))
                ruleset_partition_add_link(&partition, maelstrom_node_name(test, order[from]),
                                           maelstrom_node_name(test, order[to]));
    }
    memcpy(partition.name, self->name, sizeof(partition.name));
    ruleset_add_partition(&test->ruleset, &partition);
    ruleset_partition_free(&partition);
    return true;
}

/* ---- nodes ----------------------------------------------------------------------------------- */

static bool strike_node(struct maelstrom_nemesis *self, const size_t *order, struct text *what)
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

/* False: there is nothing that it could be done to now. */
static bool begin(struct maelstrom_nemesis *self, struct text *what)
{
    size_t order[MAELSTROM_NODES_MAX] = {0};
    for (size_t i = 0; i < self->test->node_count; i++) {
        size_t place = (size_t)draw(self, i + 1);
        order[i] = order[place];
        order[place] = i;
    }
    snprintf(self->name, sizeof(self->name), "%s.%zu", self->fault->rule.name, self->times);
    if (self->fault->kind == MAELSTROM_PARTITION || self->fault->kind == MAELSTROM_ONE_WAY)
        return begin_cut(self, order, what);
    if (self->fault->kind != MAELSTROM_ON_LINKS)
        return strike_node(self, order, what);
    memcpy(ruleset_add_fault(&self->test->ruleset, &self->fault->rule)->name, self->name,
           sizeof(self->name));
    return true;
}

static void toggle(struct maelstrom_nemesis *self)
{
    struct maelstrom *test = self->test;
    struct text what = {0};
    text_append(&what, "%s %s", self->fault->name, self->on ? "ends" : "begins");
    if (self->on) {
        ruleset_remove_partition(&test->ruleset, self->name);
        ruleset_remove_fault(&test->ruleset, self->name);
        release_node(self, &what);
        self->total_ns += test->events.now_ns - self->since_ns;
    }
    if (self->on || begin(self, &what)) {
        self->on = !self->on;
        self->times += self->on;
        self->since_ns = test->events.now_ns;
        maelstrom_network_apply(test);
        note_change(test, &what);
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
        self->dice.key = random_key_fold_text(test->options->seed, self->fault->rule.name);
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
