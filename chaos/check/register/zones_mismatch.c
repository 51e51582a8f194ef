/* Places the failed cas operations ("mismatches"). The blocks of zones_decide.c may have many valid
 * orders. A mismatch needs one in which the register held another value than the expected one at
 * some time between its call and its return.
 *
 * Most mismatches impose nothing, because every order has a change or another value in that time.
 * If the expected value was present throughout in every order, the history fails. Each remaining
 * mismatch can be placed in exactly these ways:
 *
 * - It comes before the expected value was written, which must not be before its call.
 * - It comes after a cas replaced the value, which must be before its return. That cas is either a
 *   known one or an unknown one that nothing else needed.
 * - It lies in another block, like a read of that block.
 *
 * Each way only moves a bound of one block, so the rule for blocks decides whether everything still
 * fits. The mismatches are placed one after the other, each in the first way that fits. One that
 * finds no place is moved to the front, and the process restarts; all ways are tried for the
 * mismatches at the front. If those run out, no order has a place for these few together, and the
 * history fails. This can take long but rarely does. A case that needs more than a few steps for
 * each operation is left to the search. */
#include <stdlib.h>
#include <string.h>

#include "chaos/check/register/zones_place.h"
#include "proxy/base/text.h"

/* These give the step budget, per operation and as a base, before the search takes over. */
enum { STEPS_EACH = 100, STEPS_LEAST = 100000 };

struct list {
    struct zones_open *items;
    uint32_t count, capacity;
};

static void append(struct list *list, uint32_t mismatch, struct zones *zones)
{
    if (list->count == list->capacity) {
        zones_afford(zones, (list->capacity + 64) * sizeof(list->items[0]));
        list->capacity = list->capacity ? 2 * list->capacity : 64;
        list->items = memory_resize(list->items, list->capacity, sizeof(list->items[0]));
    }
    list->items[list->count++] = (struct zones_open){.mismatch = mismatch};
}

/* Returns true if the mismatch fits into every valid order of the other operations. */
static bool is_free(const struct zones *zones, uint32_t mismatch)
{
    uint32_t change = zones->seen[mismatch], call = mismatch + 1;
    if (change == ZONE_NONE)
        return true;
    if (zones->flags[change] & ZONE_TWICE)
        return false;
    if (!zones_takes_part(zones, change))
        return true;
    const struct zone *zone = &zones->zones[change];
    if (call <= zone->from)
        return true;
    uint32_t returned = zones_return(zones, mismatch);
    if (zone->next != ZONE_NONE && zones->zones[zone->next].by <= returned)
        return true;
    uint32_t other = zones_least(zones, call, zone->root);
    return other != ZONE_NONE && zones->zones[other].by <= returned;
}

/* Returns true if the expected value was present throughout the mismatch. */
static bool is_covered(const struct zones *zones, uint32_t mismatch)
{
    const struct zone *zone = &zones->zones[zones->seen[mismatch]];
    uint32_t until =
        zone->next == ZONE_NONE ? zones->zones[zone->root].until : zones->zones[zone->next].from;
    return zone->by <= mismatch + 1 && zones_return(zones, mismatch) <= until;
}

/* Returns true if an unknown cas that was not tried may have replaced the expected value. */
static bool is_untried(const struct zones_place *place, uint32_t mismatch)
{
    const struct zones *zones = place->zones;
    uint32_t returned = zones_return(zones, mismatch), change = zones->seen[mismatch];
    for (uint32_t i = 0; i + 1 < returned && i < zones->count; i++)
        if (zones->operations[i].kind == REGISTER_CAS && zones->seen[i] == change &&
            !zones_takes_part(zones, i) && (zones->flags[i] & ZONE_EXPECTED) &&
            place->spare[change] != i)
            return true;
    return false;
}

/* Returns the verdict when the first `hard` mismatches could not be placed together. */
static enum check_verdict exhausted(const struct zones_place *place, const struct list *open,
                                    uint32_t hard)
{
    if (place->incomplete)
        return CHECK_UNKNOWN;
    for (uint32_t i = 0; i < hard; i++)
        if (is_untried(place, open->items[i].mismatch))
            return CHECK_UNKNOWN;
    return CHECK_FAIL;
}

/* Moves the mismatch that could not be placed to the front, and restarts. */
static void begin_with(struct list *open, uint32_t at, struct zones_place *place)
{
    struct zones_open last = open->items[at];
    memmove(open->items + 1, open->items, at * sizeof(open->items[0]));
    open->items[0] = last;
    zones_place_undo(place, 0);
    for (uint32_t i = 0; i <= at; i++)
        open->items[i].way = ZONES_AS_IT_IS;
}

static enum check_verdict place_all(struct list *open, struct zones_place *place)
{
    struct zones *zones = place->zones;
    uint64_t limit = zones->steps + STEPS_LEAST + STEPS_EACH * (uint64_t)zones->count;
    limit = limit < zones->limits->steps ? limit : zones->limits->steps;
    uint32_t hard = 0;
    for (uint32_t i = 0; i < open->count;) {
        struct zones_open *here = &open->items[i];
        if (zones->steps > limit || zones->out_of_memory || zones_are_over(zones))
            return CHECK_UNKNOWN;
        if (zones_place_next(place, here)) {
            i++;
        } else if (i >= hard) {
            begin_with(open, i, place);
            hard++;
            i = 0;
        } else if (i == 0) {
            return exhausted(place, open, hard);
        } else {
            here->way = ZONES_AS_IT_IS;
            here = &open->items[--i];
            place->incomplete |= here->way == ZONES_IDLE + 1;
            zones_place_undo(place, here->undo);
        }
    }
    return CHECK_PASS;
}

enum check_verdict zones_place_mismatches(struct zones *zones)
{
    struct list open = {0};
    enum check_verdict verdict = CHECK_PASS;
    for (uint32_t i = 0; i < zones->count && verdict != CHECK_FAIL; i++) {
        if (zones->operations[i].kind != REGISTER_MISMATCH || is_free(zones, i))
            continue;
        if (zones->flags[zones->seen[i]] & ZONE_TWICE)
            verdict = CHECK_UNKNOWN;
        else if (is_covered(zones, i))
            verdict = CHECK_FAIL;
        append(&open, i, zones);
    }
    if (verdict == CHECK_PASS && open.count > 0) {
        struct zones_place place;
        verdict = zones_place_create(&place, zones) ? place_all(&open, &place) : CHECK_UNKNOWN;
        zones_place_free(&place);
    }
    free(open.items);
    return verdict;
}
