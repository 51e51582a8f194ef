#include "chaos/try/pool/share.h"

#include <assert.h>

#include "proxy/base/minmax.h"

enum choice : uint8_t { UNAVAILABLE, OFFERED, TAKEN };

/* A unit is a row with the rest of its group. Its first offered row stands for it. */
struct unit {
    size_t first;
    uint64_t length_ns; /* This is 0 if there is no such unit. */
    bool is_awaited;
};

/* A cluster that starts slowly also fails over and recovers slowly. */
static uint64_t estimate_ns(const struct scheduler *self, size_t row)
{
    return max_uint64(1, self->rows[row].task.estimate_ns + self->start_ns / 2);
}

static bool are_bound(const struct scheduler *self, size_t one, size_t other)
{
    unsigned group = self->rows[one].task.group;
    return one == other || (group && group == self->rows[other].task.group);
}

/* ---- the remaining work ---------------------------------------------------------------------- */

/* A row that is overdue is expected to need that long again. */
static uint64_t estimate_rest_ns(const struct scheduler *self, size_t index)
{
    const struct scheduler_row *row = &self->rows[index];
    bool is_starting = self->clusters[row->cluster].phase == CLUSTER_STARTING;
    uint64_t due_ns =
        row->began.now_ns + estimate_ns(self, index) + (is_starting ? self->start_ns : 0);
    return due_ns > self->clock.now_ns ? due_ns - self->clock.now_ns : self->clock.now_ns - due_ns;
}

struct outlook {
    uint64_t end_ns;      /* The pool could end in this time if it shared its work equally. */
    uint64_t longest_ns;  /* It cannot end sooner than this, because of a single row. */
    bool has_spare_place; /* The waiting rows do not need all free places, or cannot use one now. */
};

/* A blocked row cannot join the present round. */
static struct outlook look_ahead(const struct scheduler *self, struct share_limits limits)
{
    uint64_t work_ns = limits.room * self->start_ns, longest_ns = 0;
    for (size_t i = 0; i < self->row_count; i++) {
        const struct scheduler_row *row = &self->rows[i];
        bool is_blocked = row->admission.state == ADMISSION_BLOCKED;
        if (row->state > SCHEDULER_PLAYING || row->is_to_be_alone ||
            (is_blocked && self->size.works_in_rounds))
            continue;
        bool is_playing = row->state == SCHEDULER_PLAYING;
        uint64_t rest_ns = is_playing ? estimate_rest_ns(self, i) : estimate_ns(self, i);
        work_ns += rest_ns;
        if (!row->task.is_gate)
            longest_ns = max_uint64(longest_ns, rest_ns);
    }
    return (struct outlook){.end_ns = work_ns / limits.players, .longest_ns = longest_ns};
}

/* ---- the offer ------------------------------------------------------------------------------- */

static void offer_waiting(const struct scheduler *self, bool is_alone, enum choice *choices)
{
    for (size_t i = 0; i < self->row_count; i++) {
        const struct scheduler_row *row = &self->rows[i];
        if (row->state == SCHEDULER_WAITING && row->admission.state == ADMISSION_GRANTED &&
            row->is_to_be_alone == is_alone)
            choices[i] = OFFERED;
    }
}

/* Returns whether the cluster's rows from this index on may go to others. The earlier rows of a
 * group are in the list, or may have been played on this cluster. */
static bool can_cut(const struct scheduler *self, unsigned cluster, size_t cut)
{
    for (size_t later = cut; later < self->row_count; later++) {
        if (!scheduler_has_row(self, cluster, later))
            continue;
        if (self->rows[later].is_to_be_alone)
            return false;
        for (size_t i = 0; i < cut; i++)
            if (are_bound(self, i, later) &&
                (scheduler_has_row(self, cluster, i) || self->rows[i].state > SCHEDULER_PLAYING))
                return false;
    }
    return true;
}

/* The row would begin in this time on its cluster. A start is not free, so an awaited row moves
 * only if that gains as much time again. */
static bool is_worth_moving(const struct scheduler *self, size_t row, uint64_t begin_ns,
                            struct outlook outlook)
{
    uint64_t length_ns = estimate_ns(self, row);
    if (self->rows[row].is_awaited && begin_ns > 2 * self->start_ns)
        return true;
    return outlook.has_spare_place && begin_ns > self->start_ns &&
           begin_ns + length_ns / 2 > outlook.end_ns && begin_ns + length_ns > outlook.longest_ns;
}

static void offer_tail(const struct scheduler *self, unsigned cluster, struct outlook outlook,
                       enum choice *choices)
{
    size_t cut = 0;
    for (uint64_t begin_ns = 0; cut < self->row_count; cut++) {
        if (!scheduler_has_row(self, cluster, cut) || self->rows[cut].state > SCHEDULER_PLAYING)
            continue;
        if (self->rows[cut].state == SCHEDULER_PLAYING)
            begin_ns = estimate_rest_ns(self, cut);
        else if (is_worth_moving(self, cut, begin_ns, outlook) && can_cut(self, cluster, cut))
            break;
        else
            begin_ns += estimate_ns(self, cut);
    }
    for (size_t i = cut; i < self->row_count; i++)
        if (scheduler_has_row(self, cluster, i))
            choices[i] = OFFERED;
}

/* ---- the choice ------------------------------------------------------------------------------ */

static struct unit find_unit(const struct scheduler *self, const enum choice *choices, size_t first)
{
    struct unit unit = {.first = first};
    for (size_t i = 0; choices[first] == OFFERED && i < self->row_count; i++) {
        if (choices[i] != OFFERED || !are_bound(self, first, i))
            continue;
        if (i < first)
            return (struct unit){};
        unit.length_ns += estimate_ns(self, i);
        unit.is_awaited |= self->rows[i].is_awaited;
    }
    return unit;
}

static struct unit find_first_unit(const struct scheduler *self, const enum choice *choices)
{
    for (size_t i = 0; i < self->row_count; i++)
        if (choices[i] == OFFERED)
            return find_unit(self, choices, i);
    return (struct unit){};
}

static struct unit find_most_urgent(const struct scheduler *self, const enum choice *choices)
{
    struct unit best = {};
    for (size_t i = 0; i < self->row_count; i++) {
        struct unit unit = find_unit(self, choices, i);
        if (unit.is_awaited != best.is_awaited ? unit.is_awaited : unit.length_ns > best.length_ns)
            best = unit;
    }
    return best;
}

/* At least half of the unit has to fit. */
static struct unit find_longest_fitting(const struct scheduler *self, const enum choice *choices,
                                        uint64_t free_ns)
{
    struct unit best = {};
    for (size_t i = 0; i < self->row_count; i++) {
        struct unit unit = find_unit(self, choices, i);
        if (unit.length_ns > best.length_ns && unit.length_ns / 2 < free_ns)
            best = unit;
    }
    return best;
}

static void take_unit(const struct scheduler *self, struct unit unit, enum choice *choices)
{
    for (size_t i = 0; unit.length_ns && i < self->row_count; i++)
        if (choices[i] == OFFERED && are_bound(self, unit.first, i))
            choices[i] = TAKEN;
}

/* A share takes from only one cluster, so that it leaves no further rows without a place. */
static bool can_join(const struct scheduler_row *row, const struct scheduler_row *first)
{
    if (row->task.kind != first->task.kind)
        return false;
    return row->state == SCHEDULER_WAITING ||
           (first->state == SCHEDULER_QUEUED && row->cluster == first->cluster);
}

/* Withdraws the rows that cannot join the unit, and returns the length of the rest. A cluster plays
 * its rows in the order of their indexes, so an earlier row would delay an awaited one. */
static uint64_t keep_companions(const struct scheduler *self, struct unit unit,
                                enum choice *choices)
{
    uint64_t sum_ns = 0;
    for (size_t i = 0; i < self->row_count; i++) {
        bool delays_unit = unit.is_awaited && i < unit.first;
        if (!can_join(&self->rows[i], &self->rows[unit.first]) || delays_unit)
            choices[i] = UNAVAILABLE;
        sum_ns += choices[i] == OFFERED ? estimate_ns(self, i) : 0;
    }
    return sum_ns;
}

static void take_first_kind(const struct scheduler *self, bool is_alone, enum choice *choices)
{
    offer_waiting(self, is_alone, choices);
    keep_companions(self, find_first_unit(self, choices), choices);
    for (size_t i = 0; i < self->row_count; i++)
        choices[i] = choices[i] == OFFERED ? TAKEN : UNAVAILABLE;
}

/* Returns how many lists of this length the waiting rows need, apart from the offered ones. */
static uint64_t count_other_lists(const struct scheduler *self, const enum choice *choices,
                                  uint64_t length_ns)
{
    uint64_t kinds_ns[UINT64_WIDTH] = {}, count = 0;
    for (size_t i = 0; i < self->row_count; i++)
        if (self->rows[i].state == SCHEDULER_WAITING && choices[i] != OFFERED)
            kinds_ns[self->rows[i].task.kind] += estimate_ns(self, i);
    for (size_t i = 0; i < UINT64_WIDTH; i++)
        count += (kinds_ns[i] + length_ns - 1) / length_ns;
    return count;
}

/* The rows of the kind are divided into equal parts, so that no cluster starts for a small rest.
 * The other waiting rows must still find places for lists of the same length. */
static void take_part(const struct scheduler *self, uint64_t capacity_ns, unsigned places,
                      enum choice *choices)
{
    struct unit unit = find_most_urgent(self, choices);
    uint64_t sum_ns = keep_companions(self, unit, choices);
    uint64_t parts = max_uint64(1, (sum_ns + capacity_ns / 2) / capacity_ns);
    while (parts > 1 &&
           parts + count_other_lists(self, choices, max_uint64(capacity_ns, sum_ns / parts)) >
               places)
        parts--;
    uint64_t free_ns = sum_ns / parts;
    for (; unit.length_ns; unit = find_longest_fitting(self, choices, free_ns)) {
        take_unit(self, unit, choices);
        free_ns -= min_uint64(unit.length_ns, free_ns);
    }
}

static void list_taken(const struct scheduler *self, const enum choice *choices,
                       struct share *share)
{
    share->count = 0;
    share->cut = self->row_count;
    for (size_t i = 0; i < self->row_count; i++) {
        if (choices[i] == TAKEN)
            share->rows[share->count++] = i;
        if (choices[i] != UNAVAILABLE && self->rows[i].state == SCHEDULER_QUEUED && i < share->cut)
            share->cut = i;
    }
}

/* A list takes at least as long as the start of its cluster delays other starts. */
static void take_share(const struct scheduler *self, struct share_limits limits,
                       enum choice *choices)
{
    struct outlook outlook = look_ahead(self, limits);
    uint64_t least_ns = max_uint64(1, self->start_ns / (self->size.starts ?: 1));
    uint64_t capacity_ns =
        max_uint64(outlook.end_ns - min_uint64(outlook.end_ns, self->start_ns), least_ns);
    outlook.has_spare_place = limits.places > count_other_lists(self, choices, capacity_ns);
    offer_waiting(self, false, choices);
    outlook.has_spare_place |= !find_first_unit(self, choices).length_ns;
    for (unsigned i = 0; i < POOL_CLUSTERS_MAX && !self->size.works_in_rounds; i++)
        offer_tail(self, i, outlook, choices);
    take_part(self, capacity_ns, limits.places, choices);
}

void share_choose(const struct scheduler *self, struct share_limits limits, struct share *share)
{
    enum choice choices[SCHEDULER_ROWS_MAX] = {};
    assert(limits.players > 0);
    if (limits.players == 1)
        take_first_kind(self, false, choices);
    else
        take_share(self, limits, choices);
    list_taken(self, choices, share);
}

void share_choose_first(const struct scheduler *self, struct share *share)
{
    enum choice choices[SCHEDULER_ROWS_MAX] = {};
    offer_waiting(self, false, choices);
    take_unit(self, find_first_unit(self, choices), choices);
    list_taken(self, choices, share);
}

void share_choose_doubted(const struct scheduler *self, struct share *share)
{
    enum choice choices[SCHEDULER_ROWS_MAX] = {};
    take_first_kind(self, true, choices);
    list_taken(self, choices, share);
}
