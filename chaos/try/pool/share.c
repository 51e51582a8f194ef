#include "chaos/try/pool/share.h"

#include <assert.h>
#include <string.h>

#include "proxy/base/minmax.h"

/* A cluster that starts slowly also fails over and recovers slowly. */
static uint64_t estimate_ns(const struct scheduler *self, size_t row)
{
    return self->rows[row].task.estimate_ns + self->start_ns / 2;
}

static uint64_t sum_ns(const struct scheduler *self, const struct share *list, size_t first,
                       size_t end)
{
    uint64_t total_ns = 0;
    for (size_t i = first; i < end; i++)
        total_ns += estimate_ns(self, list->rows[i]);
    return total_ns;
}

static bool are_bound(const struct scheduler_task *one, const struct scheduler_task *other)
{
    return one->group && one->group == other->group;
}

/* Returns whether the rows before this position may go to another cluster than the rest. */
static bool can_cut(const struct scheduler *self, const struct share *list, size_t position)
{
    for (size_t i = 0; i < position; i++)
        for (size_t k = position; k < list->count; k++)
            if (are_bound(&self->rows[list->rows[i]].task, &self->rows[list->rows[k]].task))
                return false;
    return true;
}

/* ---- waiting rows ---------------------------------------------------------------------------- */

static bool is_available(const struct scheduler_row *row, bool is_alone)
{
    return row->state == SCHEDULER_WAITING && !row->is_blocked && row->is_to_be_alone == is_alone;
}

/* Lists the available rows that have the kind of the first. Returns whether there are others. */
static bool list_waiting(const struct scheduler *self, bool is_alone, struct share *list)
{
    bool has_others = false;
    list->count = 0;
    for (size_t i = 0; i < self->row_count; i++) {
        if (!is_available(&self->rows[i], is_alone))
            continue;
        if (list->count && self->rows[i].task.kind != self->rows[list->rows[0]].task.kind)
            has_others = true;
        else
            list->rows[list->count++] = i;
    }
    return has_others;
}

/* Keeps the beginning of the list, as one of this many equal parts. A part takes at least as long
 * as the start of its cluster delays other starts. */
static void keep_first_part(const struct scheduler *self, unsigned parts, struct share *list)
{
    uint64_t wanted_ns = max_uint64(sum_ns(self, list, 0, list->count) / parts,
                                    self->start_ns / (self->size.starts ?: 1));
    size_t end = 1;
    while (end < list->count) {
        bool is_enough =
            sum_ns(self, list, 0, end) + estimate_ns(self, list->rows[end]) / 2 > wanted_ns;
        if (is_enough && can_cut(self, list, end))
            break;
        end++;
    }
    list->count = end;
}

void share_choose_doubted(const struct scheduler *self, struct share *share)
{
    list_waiting(self, true, share);
}

/* ---- the rows of another cluster ------------------------------------------------------------- */

/* A row that is overdue is expected to need that long again. */
static uint64_t estimate_rest_ns(const struct scheduler *self, size_t index)
{
    const struct scheduler_row *row = &self->rows[index];
    bool is_starting = self->clusters[row->cluster].phase == CLUSTER_STARTING;
    uint64_t due_ns =
        row->began.now_ns + estimate_ns(self, index) + (is_starting ? self->start_ns : 0);
    return due_ns > self->clock.now_ns ? due_ns - self->clock.now_ns : self->clock.now_ns - due_ns;
}

/* Lists the row that the cluster plays and the later ones, and returns how long they will take. */
static uint64_t list_unplayed(const struct scheduler *self, unsigned cluster, struct share *list)
{
    list->count = 0;
    for (size_t i = 0; i < self->row_count; i++)
        if (scheduler_has_row(self, cluster, i) && self->rows[i].state <= SCHEDULER_PLAYING)
            list->rows[list->count++] = i;
    if (!list->count)
        return 0;
    assert(self->rows[list->rows[0]].state == SCHEDULER_PLAYING);
    return estimate_rest_ns(self, list->rows[0]) + sum_ns(self, list, 1, list->count);
}

/* The earlier rows of its group may have been played on the cluster that has this one. */
static bool follows_group(const struct scheduler *self, const struct scheduler_row *row)
{
    for (const struct scheduler_row *other = self->rows; other < row; other++)
        if (other->state > SCHEDULER_PLAYING && are_bound(&other->task, &row->task))
            return true;
    return false;
}

/* Returns where the end of the list begins that a new cluster should take, or 0. */
static size_t find_tail(const struct scheduler *self, const struct share *list, uint64_t rest_ns,
                        unsigned room)
{
    uint64_t gain_ns = rest_ns - min_uint64(rest_ns, self->start_ns);
    size_t chosen = 0;
    for (size_t first = list->count; first-- > 1;) {
        const struct scheduler_row *row = &self->rows[list->rows[first]];
        uint64_t tail_ns = sum_ns(self, list, first, list->count);
        if (row->is_blocked || row->is_to_be_alone || follows_group(self, row) ||
            tail_ns >= gain_ns)
            break;
        if (chosen && tail_ns > gain_ns / (room + 1))
            break;
        if (can_cut(self, list, first))
            chosen = first;
    }
    return chosen;
}

static void take_from_longest(const struct scheduler *self, unsigned room, struct share *share)
{
    struct share list;
    uint64_t longest_ns = 0;
    for (unsigned cluster = 0; cluster < POOL_CLUSTERS_MAX; cluster++) {
        uint64_t rest_ns = list_unplayed(self, cluster, &list);
        size_t first = rest_ns > longest_ns ? find_tail(self, &list, rest_ns, room) : 0;
        if (!first)
            continue;
        longest_ns = rest_ns;
        share->count = list.count - first;
        memcpy(share->rows, list.rows + first, share->count * sizeof(*share->rows));
    }
}

void share_choose(const struct scheduler *self, unsigned room, struct share *share)
{
    assert(room > 0);
    bool has_other_kinds = list_waiting(self, false, share);
    if (share->count)
        keep_first_part(self, has_other_kinds && room > 1 ? room - 1 : room, share);
    else
        take_from_longest(self, room, share);
}
