#include "chaos/try/pool/scheduler.h"

#include <assert.h>

#include "chaos/try/pool/admission.h"
#include "chaos/try/pool/share.h"
#include "proxy/base/monotonic.h"

enum { SATURATED_PERCENT = 25, EXTRA_ATTEMPTS = 2, NEW_STARTS_MAX = 8 };
/* An audit that lasts this long without saturating the machine is waiting for something. */
constexpr uint64_t CALM_NS = 5 * NS_PER_S;

#define TO(state) (1U << SCHEDULER_##state)
static const unsigned transitions[SCHEDULER_STATES] = {
    [SCHEDULER_WAITING] = TO(QUEUED) | TO(DONE),
    [SCHEDULER_QUEUED] = TO(WAITING) | TO(PLAYING),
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
    unsigned limit = self->size.works_in_rounds ? POOL_CLUSTERS_MAX : self->size.clusters ?: 1;
    assert(limit <= POOL_CLUSTERS_MAX);
    return self->ceiling && self->ceiling < limit ? self->ceiling : limit;
}

static void release_queue(struct scheduler *self, unsigned cluster, size_t first)
{
    for (size_t i = first; i < self->row_count; i++)
        if (scheduler_has_row(self, cluster, i) && self->rows[i].state == SCHEDULER_QUEUED)
            move(&self->rows[i], SCHEDULER_WAITING);
}

/* ---- admitting ------------------------------------------------------------------------------- */

static void take_task(struct scheduler_row *row, const struct scheduler_task *task)
{
    if (task->needs_luck && task->shown.has_doubted_failure && !row->task.shown.has_doubted_failure)
        row->extra_attempts = EXTRA_ATTEMPTS;
    row->task = *task;
    row->is_awaited = false;
}

/* A row may have its result from the beginning, if its fault is impossible. */
static void admit(struct scheduler *self, size_t index, bool is_new)
{
    struct scheduler_row *row = &self->rows[index];
    if (row->task.shown.standing != STANDING_UNPLAYED) {
        move(row, SCHEDULER_DONE);
        return;
    }
    row->admission = admission_decide(self, index, is_new);
    if (row->admission.state == ADMISSION_BLOCKED) {
        for (size_t i = 0; i < self->row_count; i++)
            self->rows[i].is_awaited |= admission_awaits(self, index, i);
    } else if (row->admission.state != ADMISSION_GRANTED || row->task.is_gate) {
        move(row, SCHEDULER_DONE);
    }
}

static void take_tasks(struct scheduler *self, const struct scheduler_task *tasks, size_t count)
{
    size_t known = self->row_count;
    assert(known <= count && count <= SCHEDULER_ROWS_MAX);
    self->row_count = count;
    for (size_t i = 0; i < count; i++)
        take_task(&self->rows[i], &tasks[i]);
    for (size_t i = 0; i < count; i++)
        if (self->rows[i].state == SCHEDULER_WAITING)
            admit(self, i, i >= known);
}

/* ---- starting -------------------------------------------------------------------------------- */

static void begin_row(struct scheduler *self, struct scheduler_row *row)
{
    move(row, SCHEDULER_PLAYING);
    row->began = self->clock;
    row->had_company = row->was_saturated = false;
}

static bool is_calm(const struct scheduler *self)
{
    return !count_clusters(self, CLUSTER_ENDING) || self->clock.now_ns >= self->busy_ns + CALM_NS;
}

static bool forbids_company(const struct scheduler *self)
{
    for (unsigned i = 0; i < POOL_CLUSTERS_MAX; i++)
        if (self->clusters[i].needs_empty_pool || (self->clusters[i].is_alone && !is_calm(self)))
            return true;
    return false;
}

static bool needs_empty_pool(const struct scheduler *self, const struct share *share)
{
    for (size_t i = 0; i < share->count; i++)
        if (self->rows[share->rows[i]].needs_empty_pool)
            return true;
    return false;
}

static unsigned count_players(const struct scheduler *self)
{
    assert(self->size.auditors < (self->size.clusters ?: 1));
    unsigned players = (self->size.clusters ?: 1) - self->size.auditors;
    return players < find_limit(self) ? players : find_limit(self);
}

/* Returns how many more clusters may play rows now. */
static unsigned find_room(const struct scheduler *self)
{
    int places = (int)find_limit(self) - (int)count_clusters(self, CLUSTER_ENDING);
    int players = (int)count_players(self) - (int)count_clusters(self, CLUSTER_PLAYING);
    int room = places < players ? places : players;
    return room > 0 ? (unsigned)room : 0;
}

/* The first cluster shows which rows the table needs, and only at its end. It therefore gets as few
 * rows as possible if the others can then be played side by side. */
static void choose_for_round(struct scheduler *self, struct share *share)
{
    unsigned running = count_clusters(self, CLUSTER_ENDING);
    self->is_round_open |= !running;
    if (!self->is_round_open || running == POOL_CLUSTERS_MAX || (running && !self->started_kinds))
        return;
    if (!self->started_kinds && count_players(self) > 1)
        share_choose_first(self, share);
    else
        share_choose(self,
                     (struct share_limits){.players = count_players(self),
                                           .places = POOL_CLUSTERS_MAX - running},
                     share);
}

/* Returns whether the cluster has to run alone. */
static bool choose_for_room(const struct scheduler *self, struct share *share)
{
    if (!find_room(self) || forbids_company(self) ||
        count_clusters(self, CLUSTER_STARTING) >= (self->size.starts ?: 1))
        return false;
    unsigned running = count_clusters(self, CLUSTER_ENDING);
    const struct share_limits limits = {count_players(self), find_room(self),
                                        find_limit(self) - running};
    share_choose(self, limits, share);
    if (share->count || !is_calm(self))
        return false;
    share_choose_doubted(self, share);
    if (running && needs_empty_pool(self, share))
        share->count = 0;
    return true;
}

static struct scheduler_action use_room(struct scheduler *self)
{
    unsigned cluster = 0;
    struct share share = {};
    bool is_alone = false;
    if (self->size.works_in_rounds)
        choose_for_round(self, &share);
    else
        is_alone = choose_for_room(self, &share);
    if (!share.count)
        return (struct scheduler_action){};
    while (self->clusters[cluster].phase != CLUSTER_FREE)
        cluster++;
    self->clusters[cluster] = (struct scheduler_cluster){CLUSTER_STARTING, self->clock.now_ns,
                                                         is_alone, needs_empty_pool(self, &share)};
    self->busy_ns = self->clock.now_ns;
    for (size_t i = 0; i < share.count; i++) {
        struct scheduler_row *row = &self->rows[share.rows[i]];
        if (row->state == SCHEDULER_QUEUED)
            release_queue(self, row->cluster, share.cut);
        move(row, SCHEDULER_QUEUED);
        row->cluster = cluster;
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
    self->start_ns = self->clock.now_ns - cluster->began_ns;
    self->is_round_open = false;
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
    const struct scheduler_cluster *cluster = &self->clusters[row->cluster];
    move(row, SCHEDULER_WAITING);
    row->is_to_be_alone = true;
    row->needs_empty_pool |= cluster->is_alone || cluster->phase == CLUSTER_STARTING;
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
    self->has_played = true;
    if (event->has_trouble || action.is_doubted || !may_go_on(self, next)) {
        move(row, SCHEDULER_AUDITING);
        release_queue(self, event->cluster, 0);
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
static struct scheduler_action judge_end(struct scheduler *self, struct scheduler_row *row,
                                         const struct scheduler_event *event)
{
    if (event->wants_new_start && self->new_starts < NEW_STARTS_MAX) {
        self->new_starts++;
        return (struct scheduler_action){.kind = ACTION_START_AGAIN};
    }
    if (is_doubted(self, row, event->result)) {
        if (event->result == RESULT_NO_START && self->started_kinds >> row->task.kind & 1)
            self->ceiling = (find_limit(self) + 1) / 2;
        return (struct scheduler_action){.is_doubted = true};
    }
    bool gives_up = !event->has_played && !self->has_played && !row->task.may_not_start;
    self->has_played = event->has_played;
    return (struct scheduler_action){.kind = gives_up ? ACTION_GIVE_UP : ACTION_NONE};
}

static struct scheduler_action end_cluster(struct scheduler *self,
                                           const struct scheduler_event *event)
{
    struct scheduler_row *row = &self->rows[scheduler_find_present_row(self, event->cluster)];
    struct scheduler_action action = judge_end(self, row, event);
    self->is_round_open = false;
    release_queue(self, event->cluster, 0);
    settle(self, row, action.kind == ACTION_START_AGAIN ? RESULT_VOID : event->result);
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

/* A blocked member does not count, because it may wait for the result of a held one. */
static bool is_group_open(const struct scheduler *self, unsigned group)
{
    for (const struct scheduler_row *row = self->rows; row < self->rows + self->row_count; row++)
        if (row->task.group == group && row->state < SCHEDULER_HELD &&
            row->admission.state != ADMISSION_BLOCKED)
            return true;
    return false;
}

static void update_rows(struct scheduler *self)
{
    bool has_company = count_clusters(self, CLUSTER_ENDING) > 1 && !self->size.works_in_rounds;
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
    assert(!cluster->is_alone || !plays || count_clusters(self, CLUSTER_PLAYING) == 1);
    assert(!cluster->needs_empty_pool || count_clusters(self, CLUSTER_ENDING) == 1);
}

struct scheduler_action scheduler_step(struct scheduler *self, const struct scheduler_event *event)
{
    struct scheduler_action action = {0};
    assert(event->clock.now_ns >= self->clock.now_ns);
    assert(event->clock.saturated_ns >= self->clock.saturated_ns);
    assert(event->cluster < POOL_CLUSTERS_MAX);
    if (event->clock.saturated_ns > self->clock.saturated_ns ||
        count_clusters(self, CLUSTER_PLAYING))
        self->busy_ns = event->clock.now_ns;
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
    case EVENT_DESCRIBED:
        take_tasks(self, event->tasks, event->task_count);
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
