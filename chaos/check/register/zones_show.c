/* Selects the few operations of a counterexample. Each is selected together with the changes that
 * it depends on, so that the counterexample proves a failure of the whole history (see shrink.c).
 */
#include "chaos/check/register/zones.h"

void zones_show(struct zones *zones, uint32_t operation)
{
    if (!zones->shows)
        return;
    if (zones->operations[operation].optional && zones->operations[operation].kind == REGISTER_CAS)
        operation = zones->reasons[operation];
    for (uint32_t at = operation; at != ZONE_NONE && at != zones->count && !zones->shows[at];
         at = zones->seen[at])
        zones->shows[at] = 1;
}

void zones_show_both(struct zones *zones, uint32_t root, uint32_t call, uint32_t returned,
                     uint32_t depth)
{
    bool open = true;
    for (uint32_t i = 0; zones->shows && i < zones->count; i++) {
        const struct register_operation *operation = &zones->operations[i];
        uint32_t change = register_is_change(operation) ? i : zones->seen[i];
        if (operation->kind == REGISTER_MISMATCH || !zones_takes_part(zones, change) ||
            zones->zones[change].root != root)
            continue;
        bool last =
            open && zones->zones[change].depth >= depth && zones_return(zones, i) == returned;
        if (last || i + 1 == call)
            zones_show(zones, i);
        open &= !last;
    }
}

/* Scores a change as evidence that a block is interrupted. Writes score highest, and then later
 * changes. Returns 0 if the change does not lie between the two times. */
static uint64_t worth(const struct zones *zones, uint32_t change, uint32_t root, uint32_t from,
                      uint32_t until)
{
    const struct register_operation *operation = &zones->operations[change];
    if (!register_is_change(operation) || !zones_takes_part(zones, change) ||
        zones->zones[change].root == root || change + 1 < from ||
        zones_return(zones, change) > until)
        return 0;
    return ((uint64_t)(operation->kind == REGISTER_WRITE) << 32) + change + 1;
}

/* Returns the earliest return time of the changes that an operation depends on. */
static uint32_t first_return(const struct zones *zones, uint32_t operation)
{
    bool change = register_is_change(&zones->operations[operation]);
    uint32_t first = zones->count + 1;
    for (uint32_t at = change ? operation : zones->seen[operation]; at != ZONE_NONE;
         at = zones->seen[at]) {
        uint32_t returned = at == zones->count ? 1 : zones_return(zones, at);
        first = returned < first ? returned : first;
    }
    return first;
}

static uint32_t best_between(const struct zones *zones, uint32_t root, uint32_t from)
{
    uint32_t until = zones->zones[root].until, best = ZONE_NONE;
    uint64_t most = 0;
    for (uint32_t i = from - 1; i + 1 < until; i++) {
        uint64_t here = worth(zones, i, root, from, until);
        best = here > most ? i : best;
        most = here > most ? here : most;
    }
    return best;
}

/* The shortest evidence is a change after those on which the last operation of the block depends.
 * Without one, another operation of the block must show that its value was present before. */
bool zones_show_between(struct zones *zones, uint32_t root)
{
    uint32_t until = zones->zones[root].until, by = zones->zones[root].by;
    if (!zones->shows || by > until)
        return false;
    uint32_t between = best_between(zones, root, first_return(zones, until - 1)), returned = 0;
    if (between == ZONE_NONE) {
        between = best_between(zones, root, by);
        returned = by;
    }
    if (between == ZONE_NONE)
        return false;
    zones_show(zones, between);
    zones_show_both(zones, root, until, returned, 0);
    return true;
}
