/* Decides a register without a search if each observed value was written by only one operation, as
 * Sever's workloads ensure. The times at which each value must have been present then give the
 * verdict in O(n log n) steps for any number of clients (Gibbons and Korach, "Testing shared
 * memories", 1997).
 *
 * All operations that saw a value come after the change that wrote it and before the next change. A
 * successful cas directly follows the operations that saw the value it replaced. A write, its
 * readers, the cas from its value, the readers of that cas, and so on, are therefore adjacent in
 * every order. They form a block. Two successful cas operations from one value, or a cycle of them,
 * are impossible. The initial value forms the first block.
 *
 * Within a block the changes have a fixed order, and each read lies between two changes. Each
 * operation must have been called before all later ones returned. If that holds for every pair, the
 * block has a valid order, because a cycle of constraints could only move upwards in rank. A change
 * therefore takes effect between `from`, the latest call of what precedes it, and `by`, the
 * earliest return of itself and of what follows it. This requires from < by.
 *
 * Block A must precede block B if an operation of A returned before one of B was called, that is,
 * if A's `by` (its earliest return) is before B's `until` (its latest call). An order of all blocks
 * exists if and only if no two blocks must each precede the other. To see this, suppose that there
 * is a longer cycle, and let X be its block with the earliest `by`. Every block of the cycle has a
 * predecessor, so its `until` is later than that predecessor's `by`, and thus later than X's. X
 * must then precede all of them, including its own predecessor, which gives a cycle of two.
 *
 * A write with an unknown outcome never returns. If nobody saw it, it fits at the end of every
 * order. An unknown cas happened if an operation that certainly happened saw its value, directly or
 * through other such operations. Otherwise it can be left out.
 *
 * A failed cas saw any value but the one it expected; zones_mismatch.c places those. A failure that
 * is found without them is a failure of the whole history.
 *
 * If an observed value has two writers, the history is left to the search. */
#include "chaos/check/register/zones.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/base/random.h"
#include "proxy/base/text.h"

/* ---- writers of values ---- */

static int64_t value_of(const struct zones *zones, uint32_t change)
{
    return change == zones->count ? HISTORY_NIL : zones->operations[change].value;
}

static uint32_t *find_slot(const struct zones *zones, int64_t value)
{
    size_t slot = (size_t)random_mix((uint64_t)value) & (zones->slots - 1);
    while (zones->makers[slot] != ZONE_NONE && value_of(zones, zones->makers[slot]) != value)
        slot = (slot + 1) & (zones->slots - 1);
    return &zones->makers[slot];
}

static void find_makers(struct zones *zones)
{
    memset(zones->makers, 0xff, zones->slots * sizeof(zones->makers[0]));
    *find_slot(zones, HISTORY_NIL) = zones->count;
    zones->flags[zones->count] = ZONE_TAKES_PART;
    for (uint32_t i = 0; i < zones->count; i++) {
        if (!register_is_change(&zones->operations[i]))
            continue;
        uint32_t *slot = find_slot(zones, zones->operations[i].value);
        if (*slot == ZONE_NONE)
            *slot = i;
        else
            zones->flags[*slot] |= ZONE_TWICE;
        if (!zones->operations[i].optional || zones->operations[i].kind == REGISTER_WRITE)
            zones->flags[i] |= ZONE_TAKES_PART;
    }
    zones->seen[zones->count] = ZONE_NONE;
    for (uint32_t i = 0; i < zones->count; i++) {
        const struct register_operation *operation = &zones->operations[i];
        zones->seen[i] = operation->kind == REGISTER_WRITE ? ZONE_NONE
                         : operation->kind == REGISTER_READ
                             ? *find_slot(zones, operation->value)
                             : *find_slot(zones, operation->expected);
        if (operation->kind == REGISTER_MISMATCH && zones->seen[i] != ZONE_NONE)
            zones->flags[zones->seen[i]] |= ZONE_EXPECTED;
    }
}

/* Marks each unknown cas whose value a required operation saw. Returns false if an observed value
 * has several writers. */
static bool find_needed(struct zones *zones)
{
    for (uint32_t i = 0; i < zones->count; i++) {
        const struct register_operation *operation = &zones->operations[i];
        if (operation->optional || operation->kind == REGISTER_MISMATCH)
            continue;
        for (uint32_t maker = zones->seen[i]; maker != ZONE_NONE; maker = zones->seen[maker]) {
            if (zones->flags[maker] & ZONE_TWICE)
                return false;
            if (zones_takes_part(zones, maker))
                break;
            zones->flags[maker] |= ZONE_TAKES_PART;
            if (zones->reasons)
                zones->reasons[maker] = i;
        }
    }
    return true;
}

/* Returns true if an operation saw a value that was never written. */
static bool find_unwritten(struct zones *zones)
{
    for (uint32_t i = 0; i < zones->count; i++) {
        const struct register_operation *operation = &zones->operations[i];
        if (operation->kind == REGISTER_MISMATCH || operation->kind == REGISTER_WRITE ||
            (operation->optional && !zones_takes_part(zones, i)) || zones->seen[i] != ZONE_NONE)
            continue;
        zones_show(zones, i);
        return true;
    }
    return false;
}

/* ---- blocks ------------------------------------------------------------------------------------
 */

/* Links the changes into blocks. Returns false if two cas operations replaced the same value. */
static bool join(struct zones *zones)
{
    for (uint32_t i = 0; i <= zones->count; i++)
        zones->zones[i] = (struct zone){.root = ZONE_NONE, .next = ZONE_NONE};
    zones->zones[zones->count].by = 1;
    for (uint32_t i = 0; i < zones->count; i++) {
        const struct register_operation *operation = &zones->operations[i];
        if (!register_is_change(operation) || !zones_takes_part(zones, i))
            continue;
        zones->zones[i].from = zones->zones[i].until = i + 1;
        zones->zones[i].by = zones_return(zones, i);
        if (operation->kind != REGISTER_CAS)
            continue;
        uint32_t *next = &zones->zones[zones->seen[i]].next;
        if (*next != ZONE_NONE) {
            zones_show(zones, *next);
            zones_show(zones, i);
            return false;
        }
        *next = i;
    }
    for (uint32_t i = 0; i < zones->count; i++) {
        if (zones->operations[i].kind != REGISTER_READ)
            continue;
        struct zone *zone = &zones->zones[zones->seen[i]];
        uint32_t returned = zones_return(zones, i);
        zone->until = i + 1 > zone->until ? i + 1 : zone->until;
        zone->by = returned < zone->by ? returned : zone->by;
    }
    return true;
}

/* Orders each change of a block after the earlier ones and their observers. Returns false if their
 * times forbid that. */
static bool line_up(struct zones *zones, uint32_t root)
{
    uint32_t until = 0, last = root, depth = 0;
    for (uint32_t at = root; at != ZONE_NONE; at = zones->zones[at].next) {
        struct zone *zone = &zones->zones[at];
        zone->root = root;
        zone->depth = depth++;
        zone->from = until > zone->from ? until : zone->from;
        until = zone->until > until ? zone->until : until;
        last = at;
    }
    zones->zones[root].until = until;
    uint32_t by = zones->count + 1;
    for (uint32_t at = last; at != ZONE_NONE; at = zones->seen[at]) {
        struct zone *zone = &zones->zones[at];
        by = zone->by < by ? zone->by : by;
        zone->by = by;
        if (zone->from >= by) {
            zones_show_both(zones, root, zone->from, by, zone->depth);
            return false;
        }
    }
    return true;
}

static bool line_up_all(struct zones *zones)
{
    if (!line_up(zones, zones->count))
        return false;
    for (uint32_t i = 0; i < zones->count; i++)
        if (zones->operations[i].kind == REGISTER_WRITE && !line_up(zones, i))
            return false;
    for (uint32_t i = 0; i < zones->count; i++) {
        const struct register_operation *operation = &zones->operations[i];
        uint32_t change = register_is_change(operation) ? i : zones->seen[i];
        if (operation->optional || operation->kind == REGISTER_MISMATCH ||
            zones->zones[change].root != ZONE_NONE)
            continue;
        zones_show(zones, i); /* Some cas operations form a cycle. */
        return false;
    }
    return true;
}

static void find_least(struct zones *zones)
{
    uint32_t least = ZONE_NONE, other = ZONE_NONE;
    memset(zones->least, 0xff, (zones->count + 2) * sizeof(zones->least[0]));
    for (uint32_t i = 0; i <= zones->count; i++)
        if (zones->zones[i].root == i)
            zones->least[zones->zones[i].until] = i;
    for (uint32_t call = zones->count + 2; call-- > 0;) {
        uint32_t here = zones->least[call];
        if (here != ZONE_NONE) {
            uint32_t by = zones->zones[here].by;
            if (least == ZONE_NONE || by < zones->zones[least].by) {
                other = least;
                least = here;
            } else if (other == ZONE_NONE || by < zones->zones[other].by) {
                other = here;
            }
        }
        zones->least[call] = least;
        zones->other[call] = other;
    }
}

/* Returns false if two blocks must each precede the other. */
static bool blocks_fit(struct zones *zones)
{
    find_least(zones);
    for (uint32_t i = 0; i <= zones->count; i++) {
        const struct zone *zone = &zones->zones[i];
        if (zone->root != i)
            continue;
        uint32_t against = zones_least(zones, zone->by, i);
        if (against == ZONE_NONE || zones->zones[against].by > zone->until)
            continue;
        if (zones_show_between(zones, i) || zones_show_between(zones, against))
            return false;
        zones_show_both(zones, i, zone->until, zone->by, 0);
        zones_show_both(zones, against, zones->zones[against].until, zones->zones[against].by, 0);
        return false;
    }
    return true;
}

/* ---- all together ------------------------------------------------------------------------------
 */

static enum check_verdict decide(struct zones *zones)
{
    find_makers(zones);
    if (find_unwritten(zones))
        return CHECK_FAIL;
    if (!find_needed(zones) || zones_are_over(zones))
        return CHECK_UNKNOWN;
    if (find_unwritten(zones) || !join(zones) || !line_up_all(zones) || !blocks_fit(zones))
        return CHECK_FAIL;
    return zones_are_over(zones) ? CHECK_UNKNOWN : zones_place_mismatches(zones);
}

static void allocate(struct zones *zones)
{
    size_t count = zones->count;
    zones->makers = memory_allocate(zones->slots * sizeof(zones->makers[0]));
    zones->seen = memory_allocate_zeroed(count + 1, sizeof(zones->seen[0]));
    zones->flags = memory_allocate_zeroed(count + 1, sizeof(zones->flags[0]));
    zones->zones = memory_allocate_zeroed(count + 1, sizeof(zones->zones[0]));
    zones->least = memory_allocate_zeroed(count + 2, sizeof(zones->least[0]));
    zones->other = memory_allocate_zeroed(count + 2, sizeof(zones->other[0]));
    if (zones->shows)
        zones->reasons = memory_allocate_zeroed(count + 1, sizeof(zones->reasons[0]));
}

static void release(struct zones *zones)
{
    free(zones->makers);
    free(zones->seen);
    free(zones->flags);
    free(zones->zones);
    free(zones->least);
    free(zones->other);
    free(zones->reasons);
}

void register_zones(const struct register_operation *operations, size_t count,
                    const struct check_linearizable_limits *limits, uint8_t *shows,
                    struct register_result *result)
{
    enum { EACH = sizeof(struct zone) + 4 * sizeof(uint32_t) + 1 };
    assert(count < ZONE_NONE / 4);
    struct zones zones = {.operations = operations,
                          .count = (uint32_t)count,
                          .slots = 4,
                          .shows = shows,
                          .limits = limits,
                          .steps = count};
    while (zones.slots < 2 * count + 2)
        zones.slots *= 2;
    *result = (struct register_result){
        .verdict = CHECK_UNKNOWN, .reached = count, .blocked_ns = HISTORY_NEVER};
    if (zones_afford(&zones, zones.slots * sizeof(zones.makers[0]) + (count + 2) * EACH)) {
        allocate(&zones);
        result->verdict = decide(&zones);
        release(&zones);
    }
    result->out_of_memory = zones.out_of_memory;
    result->steps = zones.steps;
}
