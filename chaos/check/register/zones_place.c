/* Each way to place a mismatch adds a constraint to one block: it must take effect later or
 * earlier, or be present at a certain time. That is equivalent to an operation of the block being
 * called later or returning earlier. The rules of zones_decide.c therefore still decide, in a few
 * steps, whether all blocks fit. */
#include "chaos/check/register/zones_place.h"

#include <stdlib.h>
#include <string.h>

#include "proxy/base/sorted.h"
#include "proxy/base/text.h"

enum { CANDIDATES_MAX = 1024 };

struct candidate {
    uint32_t root, rank;
};

/* ---- trees -------------------------------------------------------------------------------------
 */

static void put_least(struct zones_place *place, uint32_t call, uint32_t by)
{
    uint32_t *tree = place->least, at = place->width + call;
    tree[at] = by;
    while (at > 1) {
        at /= 2;
        tree[at] = tree[2 * at] < tree[2 * at + 1] ? tree[2 * at] : tree[2 * at + 1];
    }
}

/* Returns the least `by` of the blocks whose `until` is at least `call`, ignoring `except`. */
static uint32_t least_from(struct zones_place *place, uint32_t call, uint32_t except)
{
    const struct zone *zone = &place->zones->zones[except];
    const uint32_t *tree = place->least;
    put_least(place, zone->until, UINT32_MAX);
    uint32_t at = place->width + call, least = tree[at];
    for (; at > 1; at /= 2)
        if (at % 2 == 0 && tree[at + 1] < least)
            least = tree[at + 1];
    put_least(place, zone->until, zone->by);
    return least;
}

static void put_idle(struct zones_place *place, uint32_t call, bool idle)
{
    uint8_t *tree = place->idle;
    uint32_t at = place->width + call;
    tree[at] = idle;
    while (at > 1) {
        at /= 2;
        tree[at] = tree[2 * at] | tree[2 * at + 1];
    }
}

/* Returns the last call of an unused unknown write before `end`, or 0. */
static uint32_t last_idle(const struct zones_place *place, uint32_t end)
{
    const uint8_t *tree = place->idle;
    uint32_t at = place->width + end;
    while (at > 1 && !(at % 2 == 1 && tree[at - 1]))
        at /= 2;
    if (at <= 1)
        return 0;
    for (at--; at < place->width;)
        at = 2 * at + tree[2 * at + 1];
    return at - place->width;
}

/* Collects the blocks called before `end` whose `by` exceeds `passed`. The tree node `node` covers
 * `width` calls from `first` on. */
static void gather(const struct zones_place *place, uint32_t node, uint32_t first, uint32_t width,
                   uint32_t end, uint32_t passed, struct candidate *found, uint32_t *count)
{
    if (first >= end || *count == CANDIDATES_MAX || place->widest[node] <= passed)
        return;
    if (width == 1) {
        found[(*count)++].root = first ? first - 1 : place->zones->count;
        return;
    }
    gather(place, 2 * node, first, width / 2, end, passed, found, count);
    gather(place, 2 * node + 1, first + width / 2, width / 2, end, passed, found, count);
}

/* ---- changes that can be undone ----------------------------------------------------------------
 */

static void replace(struct zones_place *place, uint32_t change, struct zone zone)
{
    struct zone *here = &place->zones->zones[change];
    uint32_t never = place->zones->count + 1;
    if (here->root == change) {
        put_least(place, here->until, UINT32_MAX);
        put_least(place, zone.until, zone.by);
        if ((here->by == never) != (zone.by == never))
            put_idle(place, change + 1, zone.by == never);
    }
    *here = zone;
}

static void set_zone(struct zones_place *place, uint32_t change, struct zone zone)
{
    if (place->undo_count == place->undo_capacity) {
        zones_afford(place->zones, (place->undo_capacity + 64) * sizeof(place->undo[0]));
        place->undo_capacity = place->undo_capacity ? 2 * place->undo_capacity : 64;
        place->undo = memory_resize(place->undo, place->undo_capacity, sizeof(place->undo[0]));
    }
    place->undo[place->undo_count++] = (struct zones_undo){change, place->zones->zones[change]};
    replace(place, change, zone);
}

void zones_place_undo(struct zones_place *place, size_t count)
{
    while (place->undo_count > count) {
        struct zones_undo undo = place->undo[--place->undo_count];
        replace(place, undo.change, undo.was);
    }
}

/* Returns true if the block still fits among the others with these bounds. */
static bool fits(struct zones_place *place, uint32_t root, uint32_t by, uint32_t until)
{
    return by > place->zones->count || least_from(place, by, root) > until;
}

/* The following functions place a mismatch that lasts from `call` to `returned` and expected the
 * value of `change`. */

static bool is_placed(struct zones_place *place, uint32_t change, uint32_t call, uint32_t returned)
{
    const struct zone *zones = place->zones->zones, *zone = &zones[change];
    return call <= zone->from || (zone->next != ZONE_NONE && zones[zone->next].by <= returned) ||
           least_from(place, call, zone->root) <= returned;
}

/* Places the mismatch as an observer of the block. */
static bool place_in(struct zones_place *place, uint32_t root, uint32_t call, uint32_t returned)
{
    struct zone zone = place->zones->zones[root];
    place->zones->steps++;
    zone.by = zone.by < returned ? zone.by : returned;
    zone.until = zone.until > call ? zone.until : call;
    if (zone.from >= zone.by || !fits(place, root, zone.by, zone.until))
        return false;
    set_zone(place, root, zone);
    return true;
}

/* Places the mismatch after an unused unknown write. Writes called before the mismatch are
 * interchangeable, so only one of them is tried. */
static bool place_in_idle(struct zones_place *place, uint32_t change, uint32_t call,
                          uint32_t returned)
{
    for (uint32_t end = returned; (end = last_idle(place, end)) > 0;) {
        uint32_t write = end - 1;
        if (write == change)
            continue;
        if (place_in(place, write, call, returned))
            return true;
        if (place->zones->zones[write].until < call)
            return false;
    }
    return false;
}

static bool place_before(struct zones_place *place, uint32_t change, uint32_t call)
{
    const struct zone *zones = place->zones->zones;
    uint32_t root = zones[change].root;
    for (uint32_t at = change; at != ZONE_NONE && zones[at].from < call; at = zones[at].next)
        if (zones[at].by <= call)
            return false;
    uint32_t until = zones[root].until > call ? zones[root].until : call;
    if (!fits(place, root, zones[root].by, until))
        return false;
    for (uint32_t at = change; at != ZONE_NONE && zones[at].from < call; at = zones[at].next) {
        struct zone zone = zones[at];
        zone.from = call;
        set_zone(place, at, zone);
    }
    struct zone zone = zones[root];
    zone.until = until;
    set_zone(place, root, zone);
    return true;
}

/* Constrains `change` and its predecessors in the block to take effect before `returned`. */
static bool hasten(struct zones_place *place, uint32_t change, uint32_t returned)
{
    const struct zone *zones = place->zones->zones;
    const uint32_t *seen = place->zones->seen;
    uint32_t root = zones[change].root;
    for (uint32_t at = change; at != ZONE_NONE && zones[at].by > returned; at = seen[at])
        if (zones[at].from >= returned)
            return false;
    uint32_t by = zones[root].by < returned ? zones[root].by : returned;
    if (!fits(place, root, by, zones[root].until))
        return false;
    for (uint32_t at = change; at != ZONE_NONE && zones[at].by > returned; at = seen[at]) {
        struct zone zone = zones[at];
        zone.by = returned;
        set_zone(place, at, zone);
    }
    return true;
}

/* Makes the spare cas the last of the block. */
static void append_spare(struct zones_place *place, uint32_t change, uint32_t spare)
{
    struct zone last = place->zones->zones[change];
    uint32_t call = spare + 1, root = last.root;
    uint32_t until = place->zones->zones[root].until;
    until = until > call ? until : call;
    set_zone(place, spare,
             (struct zone){.from = until,
                           .by = place->zones->count + 1,
                           .until = call,
                           .root = root,
                           .next = ZONE_NONE});
    last.next = spare;
    set_zone(place, change, last);
    struct zone first = place->zones->zones[root];
    first.until = until;
    set_zone(place, root, first);
}

/* Places the mismatch after an unused unknown cas. Mismatches that expected the new value of that
 * cas were unconstrained so far, and must be checked now. */
static bool place_after_spare(struct zones_place *place, uint32_t change, uint32_t returned)
{
    uint32_t spare = place->spare[change];
    size_t undo = place->undo_count;
    if (spare == ZONE_NONE || spare + 1 >= returned)
        return false;
    append_spare(place, change, spare);
    bool placed = hasten(place, spare, returned);
    for (uint32_t i = place->expects[spare]; placed && i != ZONE_NONE; i = place->another[i]) {
        placed = is_placed(place, spare, i + 1, zones_return(place->zones, i));
        place->incomplete |= !placed;
    }
    if (!placed)
        zones_place_undo(place, undo);
    return placed;
}

static bool place_after(struct zones_place *place, uint32_t change, uint32_t returned)
{
    uint32_t next = place->zones->zones[change].next;
    return next == ZONE_NONE ? place_after_spare(place, change, returned)
                             : hasten(place, next, returned);
}

static int compare_candidates(const void *left, const void *right)
{
    const struct candidate *a = left, *b = right;
    return COMPARE(a->rank, b->rank) ?: COMPARE(a->root, b->root);
}

/* Places the mismatch in the first block that fits, skipping *skip candidates. It prefers blocks
 * that can still take effect at a single instant. */
static bool place_elsewhere(struct zones_place *place, uint32_t change, uint32_t call,
                            uint32_t returned, uint32_t *skip)
{
    const struct zone *zones = place->zones->zones;
    struct candidate found[CANDIDATES_MAX];
    uint32_t count = 0;
    gather(place, 1, 0, place->width, returned, place->passed[call], found, &count);
    place->incomplete |= count == CANDIDATES_MAX;
    for (uint32_t i = 0; i < count; i++) {
        const struct zone *zone = &zones[found[i].root];
        bool point = zone->by > call && zone->until < returned;
        found[i].rank = point ? zone->by : UINT32_MAX - zone->by;
    }
    qsort(found, count, sizeof(found[0]), compare_candidates);
    for (; *skip < count; ++*skip)
        if (found[*skip].root != zones[change].root &&
            place_in(place, found[*skip].root, call, returned))
            return true;
    return false;
}

bool zones_place_next(struct zones_place *place, struct zones_open *open)
{
    uint32_t change = place->zones->seen[open->mismatch], call = open->mismatch + 1;
    uint32_t returned = zones_return(place->zones, open->mismatch);
    open->undo = place->undo_count;
    place->zones->steps++;
    if (open->way == ZONES_AS_IT_IS && is_placed(place, change, call, returned)) {
        open->way = ZONES_NO_WAY; /* Every alternative would add constraints. */
        return true;
    }
    while (open->way < ZONES_ELSEWHERE) {
        enum zones_way way = (enum zones_way)open->way++;
        if ((way == ZONES_IDLE && place_in_idle(place, change, call, returned)) ||
            (way == ZONES_BEFORE && place_before(place, change, call)) ||
            (way == ZONES_AFTER && place_after(place, change, returned)))
            return true;
    }
    if (open->way == ZONES_NO_WAY)
        return false;
    uint32_t skip = open->way - ZONES_ELSEWHERE;
    bool placed = place_elsewhere(place, change, call, returned, &skip);
    open->way = ZONES_ELSEWHERE + skip + 1;
    return placed;
}

/* ---- setting up --------------------------------------------------------------------------------
 */

static void build_trees(struct zones_place *place)
{
    const struct zones *zones = place->zones;
    for (uint32_t i = 0; i <= zones->count; i++) {
        const struct zone *zone = &zones->zones[i];
        if (zone->root != i)
            continue;
        uint32_t leaf = place->width + (i == zones->count ? 0 : i + 1);
        place->least[place->width + zone->until] = zone->by;
        place->idle[leaf] = zone->by > zones->count;
        place->widest[leaf] = place->idle[leaf] ? 0 : zone->by;
    }
    for (uint32_t i = place->width; i-- > 1;) {
        uint32_t *least = place->least, *widest = place->widest;
        least[i] = least[2 * i] < least[2 * i + 1] ? least[2 * i] : least[2 * i + 1];
        widest[i] = widest[2 * i] > widest[2 * i + 1] ? widest[2 * i] : widest[2 * i + 1];
        place->idle[i] = place->idle[2 * i] | place->idle[2 * i + 1];
    }
}

/* A block that is present at a call or later follows every block whose `by` is at most that call,
 * so its own `by` exceeds their `until`. It may be one of them itself, so the bound is the second
 * greatest `until`. */
static void find_passed(struct zones_place *place)
{
    const struct zones *zones = place->zones;
    uint32_t calls = zones->count + 2, greatest = 0, second = 0;
    uint32_t *most = memory_allocate_zeroed(calls, sizeof(uint32_t));
    for (uint32_t i = 0; i <= zones->count; i++) {
        const struct zone *zone = &zones->zones[i];
        if (zone->root != i)
            continue;
        uint32_t *next = &place->passed[zone->by], least = zone->until;
        if (least > most[zone->by]) {
            least = most[zone->by];
            most[zone->by] = zone->until;
        }
        *next = least > *next ? least : *next;
    }
    for (uint32_t call = 0; call < calls; call++) {
        uint32_t less = most[call] < greatest ? most[call] : greatest;
        greatest = most[call] > greatest ? most[call] : greatest;
        second = less > second ? less : second;
        second = place->passed[call] > second ? place->passed[call] : second;
        place->passed[call] = second;
    }
    free(most);
}

/* Chooses an unused unknown cas for each value, preferably one whose result no mismatch
 * expected. */
static void find_spare(struct zones_place *place)
{
    const struct zones *zones = place->zones;
    for (uint32_t i = zones->count; i-- > 0;) {
        uint32_t change = zones->seen[i];
        if (change == ZONE_NONE)
            continue;
        if (zones->operations[i].kind == REGISTER_MISMATCH) {
            place->another[i] = place->expects[change];
            place->expects[change] = i;
        } else if (zones->operations[i].kind == REGISTER_CAS && !zones_takes_part(zones, i)) {
            uint32_t *spare = &place->spare[change];
            if (*spare == ZONE_NONE || !(zones->flags[i] & ZONE_EXPECTED) ||
                (zones->flags[*spare] & ZONE_EXPECTED))
                *spare = i;
        }
    }
}

static uint32_t *allocate(size_t count, int byte)
{
    uint32_t *array = memory_allocate(count * sizeof(*array));
    memset(array, byte, count * sizeof(*array));
    return array;
}

bool zones_place_create(struct zones_place *place, struct zones *zones)
{
    enum { LEAF = 2 * (2 * sizeof(uint32_t) + 1), CALL = 5 * sizeof(uint32_t) };
    size_t calls = (size_t)zones->count + 2;
    *place = (struct zones_place){.zones = zones, .width = 1};
    while (place->width < calls)
        place->width *= 2;
    if (!zones_afford(zones, (uint64_t)place->width * LEAF + calls * CALL))
        return false;
    place->least = allocate(2 * (size_t)place->width, 0xff);
    place->widest = allocate(2 * (size_t)place->width, 0);
    place->idle = memory_allocate_zeroed(2 * (size_t)place->width, 1);
    place->passed = allocate(calls, 0);
    place->spare = allocate(calls, 0xff);
    place->expects = allocate(calls, 0xff);
    place->another = allocate(calls, 0xff);
    build_trees(place);
    find_passed(place);
    find_spare(place);
    return true;
}

void zones_place_free(struct zones_place *place)
{
    free(place->least);
    free(place->widest);
    free(place->idle);
    free(place->passed);
    free(place->spare);
    free(place->expects);
    free(place->another);
    free(place->undo);
}
