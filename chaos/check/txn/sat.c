/* Conflict-driven clause learning with two watched literals and learning at the first unique
 * implication point (Marques-Silva and Sakallah, "GRASP", 1999; Moskewicz et al., "Chaff", 2001).
 *
 * The search discovers implications late, so a literal can be implied at a higher level than its
 * causes, and even a fact can be assigned above level 0. The analysis of a conflict therefore
 * starts at the highest level that the conflict contains, and leaves out facts. */
#include "chaos/check/txn/sat.h"

#include <assert.h>
#include <string.h>

/* The layout of a nogood. It watches its first two literals. */
enum { LENGTH, LINKS, LITERALS = LINKS + 2 };

void sat_make(struct work *work, struct sat *sat)
{
    *sat = (struct sat){.work = work};
    sat->variables = work_allocate(work, 0, sizeof(sat->variables[0]));
    sat->trail = work_allocate(work, 0, sizeof(sat->trail[0]));
    sat->conflict = work_allocate(work, 0, sizeof(sat->conflict[0]));
    sat->nogoods = work_allocate(work, 0, sizeof(sat->nogoods[0]));
}

static bool reserve(struct sat *sat, uint32_t **array, size_t count, size_t *capacity)
{
    uint32_t *grown = work_grow(sat->work, *array, count, capacity, sizeof(grown[0]));
    *array = grown ? grown : *array;
    return grown != NULL;
}

uint32_t sat_add_variable(struct sat *sat)
{
    size_t count = (size_t)sat->variable_count + 1;
    if (!reserve(sat, &sat->trail, count, &sat->trail_capacity) ||
        !reserve(sat, &sat->conflict, count, &sat->conflict_capacity))
        return NONE;
    struct sat_variable *variables =
        work_grow(sat->work, sat->variables, count, &sat->variable_capacity, sizeof(*variables));
    if (!variables)
        return NONE;
    sat->variables = variables;
    variables[sat->variable_count] = (struct sat_variable){.value = NONE, .watch = {NONE, NONE}};
    return sat->variable_count++;
}

static void assign(struct sat *sat, uint32_t literal, uint32_t reason)
{
    struct sat_variable *variable = &sat->variables[literal / 2];
    variable->value = literal;
    variable->level = sat->level;
    variable->index = sat->trail_count;
    variable->reason = reason;
    sat->trail[sat->trail_count++] = literal;
    if (reason == NONE)
        return;
    const uint32_t *nogood = sat->nogoods + reason;
    for (uint32_t i = 0; i < nogood[LENGTH]; i++)
        if (nogood[LITERALS + i] != (literal ^ 1) && !sat_is_fact(sat, nogood[LITERALS + i]))
            return;
    variable->fact[literal % 2] = true;
}

void sat_decide(struct sat *sat, uint32_t literal)
{
    sat->level++;
    assign(sat, literal, NONE);
}

void sat_imply(struct sat *sat, uint32_t literal, const uint32_t *causes, uint32_t count)
{
    size_t at = sat->nogood_size;
    for (uint32_t i = 0; i < count; i++)
        assert(sat_is_true(sat, causes[i]));
    if (!reserve(sat, &sat->nogoods, at + LITERALS + 1 + count, &sat->nogood_capacity))
        return;
    sat->nogood_size += LITERALS + 1 + count;
    sat->nogoods[at + LENGTH] = count + 1;
    sat->nogoods[at + LITERALS] = literal ^ 1;
    if (count > 0)
        memcpy(sat->nogoods + at + LITERALS + 1, causes, count * sizeof(causes[0]));
    assign(sat, literal, (uint32_t)at);
}

void sat_add_conflict(struct sat *sat, const uint32_t *literals, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        struct sat_variable *variable = &sat->variables[literals[i] / 2];
        assert(variable->value == literals[i]);
        if (variable->marked || sat_is_fact(sat, literals[i]))
            continue;
        variable->marked = true;
        sat->conflict[sat->conflict_count++] = literals[i];
    }
}

static void watch(struct sat *sat, uint32_t nogood, uint32_t slot)
{
    uint32_t literal = sat->nogoods[nogood + LITERALS + slot];
    uint32_t *first = &sat->variables[literal / 2].watch[literal % 2];
    sat->nogoods[nogood + LINKS + slot] = *first;
    *first = nogood;
}

bool sat_propagate(struct sat *sat)
{
    uint32_t literal = sat->trail[sat->propagated++];
    uint32_t *link = &sat->variables[literal / 2].watch[literal % 2];
    while (*link != NONE) {
        uint32_t at = *link, *nogood = sat->nogoods + at, *literals = nogood + LITERALS;
        uint32_t slot = literals[1] == literal, other = literals[!slot], open = 2;
        bool satisfied = sat_is_true(sat, other ^ 1);
        while (!satisfied && open < nogood[LENGTH] && sat_is_true(sat, literals[open]))
            open++;
        sat->steps += open;
        if (!satisfied && open < nogood[LENGTH]) {
            literals[slot] = literals[open];
            literals[open] = literal;
            *link = nogood[LINKS + slot];
            watch(sat, at, slot);
            continue;
        }
        if (sat_is_true(sat, other)) {
            sat_add_conflict(sat, literals, nogood[LENGTH]);
            return false;
        }
        if (!satisfied)
            assign(sat, other ^ 1, at);
        link = &nogood[LINKS + slot];
    }
    return true;
}

static struct sat_variable *in_conflict(const struct sat *sat, uint32_t index)
{
    return &sat->variables[sat->conflict[index] / 2];
}

/* Swaps the most recently assigned of the conflict's literals from `slot` on into that slot. */
static void bring_latest(struct sat *sat, uint32_t slot)
{
    uint32_t latest = slot, literal = sat->conflict[slot];
    for (uint32_t i = slot + 1; i < sat->conflict_count; i++)
        if (in_conflict(sat, i)->index > in_conflict(sat, latest)->index)
            latest = i;
    sat->conflict[slot] = sat->conflict[latest];
    sat->conflict[latest] = literal;
    sat->steps += sat->conflict_count;
}

/* Replaces implied literals by their causes until only one is left at the highest level. Returns
 * the second highest level. */
static uint32_t analyze(struct sat *sat)
{
    while (sat->conflict_count > 1) {
        bring_latest(sat, 0);
        bring_latest(sat, 1);
        struct sat_variable *latest = in_conflict(sat, 0);
        if (in_conflict(sat, 1)->level < latest->level)
            return in_conflict(sat, 1)->level;
        latest->marked = false;
        sat->conflict[0] = sat->conflict[--sat->conflict_count];
        const uint32_t *reason = sat->nogoods + latest->reason;
        for (uint32_t i = 0; i < reason[LENGTH]; i++)
            if (reason[LITERALS + i] != (latest->value ^ 1))
                sat_add_conflict(sat, &reason[LITERALS + i], 1);
    }
    return 0;
}

void sat_restart(struct sat *sat)
{
    sat->level = sat->propagated = 0;
    while (sat->trail_count > 0)
        sat->variables[sat->trail[--sat->trail_count] / 2].value = NONE;
    for (uint32_t literal = 0; literal < 2 * sat->variable_count; literal++)
        if (sat_is_fact(sat, literal) && sat->variables[literal / 2].value == NONE)
            assign(sat, literal, NONE);
}

bool sat_learn(struct sat *sat)
{
    sat->level = analyze(sat);
    uint32_t count = sat->conflict_count, nogood = (uint32_t)sat->nogood_size;
    if (count == 0)
        return false;
    for (uint32_t i = 0; i < count; i++)
        in_conflict(sat, i)->marked = false;
    sat->conflict_count = 0;
    while (sat->trail_count > 0 &&
           sat->variables[sat->trail[sat->trail_count - 1] / 2].level > sat->level)
        sat->variables[sat->trail[--sat->trail_count] / 2].value = NONE;
    sat->propagated = sat->trail_count;
    sat_imply(sat, sat->conflict[0] ^ 1, sat->conflict + 1, count - 1);
    for (uint32_t slot = 0; slot < 2 && count > 1 && !sat->work->out_of_memory; slot++)
        watch(sat, nogood, slot);
    return true;
}
