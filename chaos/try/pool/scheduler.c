#include "chaos/try/pool/scheduler.h"

#include <assert.h>

#include "chaos/try/pool/share.h"

enum { SATURATED_PERCENT = 25, EXTRA_ATTEMPTS = 2 };

#define TO(state) (1U << SCHEDULER_##state)
static const unsigned transitions[SCHEDULER_STATES] = {
    [SCHEDULER_WAITING] = TO(QUEUED) | TO(DONE),
    [SCHEDULER_QUEUED] = TO(WAITING) | TO(QUEUED) | TO(PLAYING),
    [SCHEDULER_PLAYING] = TO(WAITING) | TO(AUDITING) | TO(HELD) | TO(DONE),
    [SCHEDULER_AUDITING] = TO(WAITING) | TO(HELD) | TO(DONE),
    [SCHEDULER_HELD] = TO(WAITING) | TO(DONE),
    [SCHEDULER_DONE] = 0,
};

static void move(struct scheduler_row *row, enum scheduler_state state)
{
    assert(transitions[row->state] >> state & 1);
    row->state = state;
}

size_t scheduler_add_row(struct scheduler *self, struct scheduler_task task)
{
    assert(self->row_count < SCHEDULER_ROWS_MAX);
    self->rows[self->row_count] = (struct scheduler_row){.task = task};
    return self->row_count++;
}

bool scheduler_has_row(const struct scheduler *self, unsigned cluster, size_t index)
{
    const struct scheduler_row *row = &self->rows[index];
    return row->cluster == cluster && row->state >= SCHEDULER_QUEUED &&
           row->state <= SCHEDULER_AUDITING;
}

/* Returns the cluster's first row in this state, or NULL. */
static struct scheduler_row *find_row(struct scheduler *self, unsigned cluster,
                                      enum scheduler_state state)
{
    for (size_t i = 0; i < self->row_count; i++)
        if (scheduler_has_row(self, cluster, i) && self->rows[i].state == state)
            return &self->rows[i];
    return NULL;
}

size_t scheduler_find_present_row(const struct scheduler *self, unsigned cluster)
{
    size_t index = self->row_count;
    do {
        assert(index > 0);
        index--;
    } while (!scheduler_has_row(self, cluster, index) ||
             self->rows[index].state == SCHEDULER_QUEUED);
    return index;
}

/* Counts the clusters that have not gone beyond this phase. */
static unsigned count_clusters(const struct scheduler *self, enum cluster_phase last)
{
    unsigned count = 0;
    for (unsigned i = 0; i < POOL_CLUSTERS_MAX; i++)
        count += self->clusters[i].phase != CLUSTER_FREE && self->clusters[i].phase <= last;
    return count;
}

unsigned scheduler_count_players(const struct scheduler *self)
{
    return count_clusters(self, CLUSTER_PLAYING) - count_clusters(self, CLUSTER_STARTING);
}

static unsigned find_limit(const struct scheduler *self)
{
    unsigned limit = self->size.clusters ?: 1;
    assert(limit <= POOL_CLUSTERS_MAX);
    return self->ceiling && self->ceiling < limit ? self->ceiling : limit;
}

/* ---- starting -------------------------------------------------------------------------------- */

static void begin_row(struct scheduler *self, struct scheduler_row *row)
{
    move(row, SCHEDULER_PLAYING);
    row->began = self->clock;
    row->had_company = row->was_saturated = false;
}

static bool has_lone_cluster(const struct scheduler *self)
{
    for (unsigned i = 0; i < POOL_CLUSTERS_MAX; i++)
        if (self->clusters[i].is_alone)
            return true;
    return false;
}

/* Returns how many more clusters may play rows now. */
static unsigned find_room(const struct scheduler *self)
{
    assert(self->size.auditors < (self->size.clusters ?: 1));
    int places = (int)find_limit(self) - (int)count_clusters(self, CLUSTER_ENDING);
    int players = (int)((self->size.clusters ?: 1) - self->size.auditors) -
                  (int)count_clusters(self, CLUSTER_PLAYING);
    int room = places < players ? places : players;
    return room > 0 ? (unsigned)room : 0;
}

static struct scheduler_action use_room(struct scheduler *self)
{
    unsigned running = count_clusters(self, CLUSTER_ENDING), cluster = 0;
    struct share share;
    if (!find_room(self) || has_lone_cluster(self) ||
        count_clusters(self, CLUSTER_STARTING) >= (self->size.starts ?: 1))
        return (struct scheduler_action){0};
    share_choose(self, find_room(self), &share);
    bool is_alone = !share.count && !running;
    if (is_alone)
        share_choose_doubted(self, &share);
    if (!share.count)
        return (struct scheduler_action){0};
    while (self->clusters[cluster].phase != CLUSTER_FREE)
        cluster++;
    self->clusters[cluster] =
        (struct scheduler_cluster){CLUSTER_STARTING, self->clock.now_ns, is_alone};
    for (size_t i = 0; i < share.count; i++) {
        move(&self->rows[share.rows[i]], SCHEDULER_QUEUED);
        self->rows[share.rows[i]].cluster = cluster;
    }
    begin_row(self, &self->rows[share.rows[0]]);
    return (struct scheduler_action){.kind = ACTION_START, .cluster = cluster};
}

/* The start of a cluster, which may well saturate the machine, is no part of its first row. */
static void note_ready(struct scheduler *self, unsigned number)
{
    struct scheduler_cluster *cluster = &self->clusters[number];
    assert(cluster->phase == CLUSTER_STARTING);
    cluster->phase = CLUSTER_PLAYING;
    self->start_ns = self->start_ns ?: self->clock.now_ns - cluster->began_ns;
    struct scheduler_row *row = &self->rows[scheduler_find_present_row(self, number)];
    row->began = self->clock;
    self->started_kinds |= UINT64_C(1) << row->task.kind;
}

/* ---- results --------------------------------------------------------------------------------- */

bool scheduler_was_saturated(struct scheduler_clock from, struct scheduler_clock to)
{
    uint64_t saturated_ns = to.saturated_ns - from.saturated_ns;
    return saturated_ns && saturated_ns >= (to.now_ns - from.now_ns) / 100 * SATURATED_PERCENT;
}

/* Clusters may keep each other from starting without any load, as through a shared lock. */
static bool is_doubted(const struct scheduler *self, struct scheduler_row *row,
                       enum scheduler_result result)
{
    row->was_saturated |= scheduler_was_saturated(row->began, self->clock);
    return row->had_company &&
           (result == RESULT_NO_START || (result == RESULT_DOUBTFUL && row->was_saturated));
}

static void play_again_alone(struct scheduler *self, struct scheduler_row *row)
{
    move(row, SCHEDULER_WAITING);
    row->is_to_be_alone = true;
    for (size_t i = 0; row->task.group && i < self->row_count; i++) {
        struct scheduler_row *member = &self->rows[i];
        if (member->task.group != row->task.group || member->state == SCHEDULER_DONE)
            continue;
        member->is_to_be_alone = true;
        if (member->state == SCHEDULER_HELD)
            move(member, SCHEDULER_WAITING);
    }
}

static void settle(struct scheduler *self, struct scheduler_row *row, enum scheduler_result result)
{
    bool is_repeated = row->is_to_be_alone && !self->clusters[row->cluster].is_alone;
    if (result == RESULT_CLEAN && !is_repeated && row->extra_attempts) {
        row->extra_attempts--;
        is_repeated = true;
    }
    if (result == RESULT_VOID || (result == RESULT_CLEAN && is_repeated))
        move(row, SCHEDULER_WAITING);
    else if (is_doubted(self, row, result))
        play_again_alone(self, row);
    else if (result == RESULT_CLEAN && row->task.group && row->had_company)
        move(row, SCHEDULER_HELD);
    else
        move(row, SCHEDULER_DONE);
}

static void release_queue(struct scheduler *self, unsigned cluster)
{
    for (struct scheduler_row *row; (row = find_row(self, cluster, SCHEDULER_QUEUED));)
        move(row, SCHEDULER_WAITING);
}

/* The rest of a doubted row's group would only be played twice if it went on during the audit. */
static void hold_back_group(struct scheduler *self, const struct scheduler_row *doubted)
{
    for (struct scheduler_row *row = self->rows; row < self->rows + self->row_count; row++)
        if (doubted->task.group && row->task.group == doubted->task.group &&
            row->state == SCHEDULER_WAITING)
            row->is_to_be_alone = true;
}

/* A pool that has shrunk to one cluster must get rid of the others soon. */
static bool may_go_on(const struct scheduler *self, const struct scheduler_row *next)
{
    if (find_limit(self) == 1 && count_clusters(self, CLUSTER_ENDING) > 1)
        return false;
    return next && (!next->is_to_be_alone || self->clusters[next->cluster].is_alone);
}

/* A doubted row may have harmed its cluster, so that plays no further one. */
static struct scheduler_action end_row(struct scheduler *self, const struct scheduler_event *event)
{
    struct scheduler_row *row = find_row(self, event->cluster, SCHEDULER_PLAYING);
    struct scheduler_row *next = find_row(self, event->cluster, SCHEDULER_QUEUED);
    assert(row && self->clusters[event->cluster].phase == CLUSTER_PLAYING);
    struct scheduler_action action = {ACTION_STOP, event->cluster,
                                      is_doubted(self, row, event->result)};
    if (event->has_trouble || action.is_doubted || !may_go_on(self, next)) {
        move(row, SCHEDULER_AUDITING);
        release_queue(self, event->cluster);
        if (action.is_doubted)
            hold_back_group(self, row);
        self->clusters[event->cluster].phase = CLUSTER_ENDING;
        return action;
    }
    if (row->task.needs_audit)
        move(row, SCHEDULER_AUDITING);
    else
        settle(self, row, event->result);
    begin_row(self, next);
    action.kind = ACTION_GO_ON;
    return action;
}

/* A failed start shrinks the pool only if such a cluster has started before. Otherwise the cause
 * may be what its kind needs, such as another file system. */
static struct scheduler_action end_cluster(struct scheduler *self,
                                           const struct scheduler_event *event)
{
    struct scheduler_row *row = &self->rows[scheduler_find_present_row(self, event->cluster)];
    struct scheduler_action action = {.is_doubted = is_doubted(self, row, event->result)};
    if (action.is_doubted && event->result == RESULT_NO_START &&
        self->started_kinds >> row->task.kind & 1)
        self->ceiling = (find_limit(self) + 1) / 2;
    release_queue(self, event->cluster);
    settle(self, row, event->result);
    while ((row = find_row(self, event->cluster, SCHEDULER_AUDITING))) {
        if (action.is_doubted) /* The audit of these earlier rows does not count either. */
            play_again_alone(self, row);
        else
            settle(self, row, RESULT_CLEAN);
    }
    self->clusters[event->cluster] = (struct scheduler_cluster){0};
    return action;
}

/* ---- after each event ------------------------------------------------------------------------ */

static bool is_group_open(const struct scheduler *self, unsigned group)
{
    for (size_t i = 0; i < self->row_count; i++)
        if (self->rows[i].task.group == group && self->rows[i].state < SCHEDULER_HELD)
            return true;
    return false;
}

static void update_rows(struct scheduler *self)
{
    bool has_company = count_clusters(self, CLUSTER_ENDING) > 1;
    for (struct scheduler_row *row = self->rows; row < self->rows + self->row_count; row++) {
        if (row->state == SCHEDULER_PLAYING || row->state == SCHEDULER_AUDITING)
            row->had_company |= has_company;
        if (row->state == SCHEDULER_HELD && !is_group_open(self, row->task.group))
            move(row, SCHEDULER_DONE);
    }
}

static void check_cluster(const struct scheduler *self, unsigned number)
{
    const struct scheduler_cluster *cluster = &self->clusters[number];
    size_t counts[SCHEDULER_STATES] = {0};
    const struct scheduler_row *previous = NULL;
    for (size_t i = 0; i < self->row_count; i++) {
        if (!scheduler_has_row(self, number, i))
            continue;
        assert(!previous || previous->task.kind == self->rows[i].task.kind);
        assert(!previous || previous->state >= self->rows[i].state);
        previous = &self->rows[i];
        counts[previous->state]++;
    }
    bool plays = cluster->phase == CLUSTER_STARTING || cluster->phase == CLUSTER_PLAYING;
    assert((cluster->phase == CLUSTER_FREE) == !previous);
    assert(counts[SCHEDULER_PLAYING] == plays);
    assert(plays || !counts[SCHEDULER_QUEUED]);
    assert(!cluster->is_alone || count_clusters(self, CLUSTER_ENDING) == 1);
}

struct scheduler_action scheduler_step(struct scheduler *self, const struct scheduler_event *event)
{
    struct scheduler_action action = {0};
    assert(event->clock.now_ns >= self->clock.now_ns);
    assert(event->clock.saturated_ns >= self->clock.saturated_ns);
    assert(event->cluster < POOL_CLUSTERS_MAX && event->row < SCHEDULER_ROWS_MAX);
    self->clock = event->clock;
    switch (event->kind) {
    case EVENT_ROOM:
        action = use_room(self);
        break;
    case EVENT_READY:
        note_ready(self, event->cluster);
        break;
    case EVENT_ROW_ENDED:
        action = end_row(self, event);
        break;
    case EVENT_CLUSTER_ENDED:
        action = end_cluster(self, event);
        break;
    case EVENT_LEFT_OUT:
        assert(event->row < self->row_count && self->rows[event->row].state == SCHEDULER_WAITING);
        move(&self->rows[event->row], SCHEDULER_DONE);
        break;
    case EVENT_ROW_REVISED:
        self->rows[event->row].task.estimate_ns = event->estimate_ns;
        self->rows[event->row].is_blocked = event->is_blocked;
        break;
    case EVENT_FAILURE_DOUBTED:
        if (self->rows[event->row].task.needs_luck)
            self->rows[event->row].extra_attempts = EXTRA_ATTEMPTS;
        break;
    case EVENT_RESIZED:
        self->size = event->size;
        break;
    }
    update_rows(self);
    for (unsigned i = 0; i < POOL_CLUSTERS_MAX; i++)
        check_cluster(self, i);
    return action;
}
