#include "chaos/try/pool/admission.h"

#include <assert.h>

constexpr size_t REPEATS_MAX = 2;

#define IS(standing) (1U << STANDING_##standing)
/* Each need has the standings of the other row that block a row, and those that rule it out. */
static const struct {
    enum scheduler_need need;
    unsigned blocking, excluding;
} rules[] = {
    {NEED_PLAY, .blocking = IS(UNPLAYED)},
    {NEED_RESULT, .blocking = IS(UNPLAYED) | IS(PROMISING) | IS(TROUBLED) | IS(SPOILED)},
    {NEED_TEST, .excluding = IS(UNTESTED)},
    {NEED_NO_FAILURE, .blocking = IS(TROUBLED) | IS(SPOILED), .excluding = IS(FAILED)},
    {NEED_PASS, .blocking = IS(UNPLAYED) | IS(PROMISING) | IS(TROUBLED),
     .excluding = IS(SPOILED) | IS(FAILED) | IS(UNTESTED) | IS(INCONCLUSIVE)},
};

/* ---- repeated findings ----------------------------------------------------------------------- */

static bool is_alike(const struct scheduler_task *task, const struct scheduler_task *other)
{
    return task->alike_types >> other->type & 1;
}

/* Returns how many rows that are like this one share a finding. */
static size_t count_repeats(const struct scheduler *self, const struct scheduler_task *task)
{
    size_t counts[UINT64_WIDTH] = {}, most = 0;
    for (size_t i = 0; i < self->row_count; i++) {
        const struct scheduler_task *other = &self->rows[i].task;
        for (uint64_t left = is_alike(task, other) ? other->shown.findings : 0; left;
             left &= left - 1) {
            size_t count = ++counts[__builtin_ctzll(left)];
            most = count > most ? count : most;
        }
    }
    return most;
}

static enum admission_state judge_repeats(const struct scheduler *self,
                                          const struct scheduler_task *task)
{
    size_t count = count_repeats(self, task);
    if (count >= REPEATS_MAX)
        return ADMISSION_REPEATS_FINDING;
    for (size_t i = 0; i < self->row_count; i++)
        count += is_alike(task, &self->rows[i].task) && self->rows[i].task.shown.is_suspect;
    return count >= REPEATS_MAX ? ADMISSION_BLOCKED : ADMISSION_GRANTED;
}

/* ---- prerequisites --------------------------------------------------------------------------- */

static size_t count_takeovers(const struct scheduler *self, enum task_takeover takeover)
{
    size_t count = 0;
    for (size_t i = 0; i < self->row_count; i++)
        count += self->rows[i].task.shown.takeover == takeover;
    return count;
}

static enum admission_state judge_failovers(const struct scheduler *self)
{
    if (count_takeovers(self, TAKEOVER_MISSED))
        return ADMISSION_LACKS_FAILOVER;
    if (count_takeovers(self, TAKEOVER_SEEN))
        return ADMISSION_GRANTED;
    if (count_takeovers(self, TAKEOVER_POSSIBLE) || count_takeovers(self, TAKEOVER_EXPECTED))
        return ADMISSION_BLOCKED;
    return count_takeovers(self, TAKEOVER_SERVED) > 1 ? ADMISSION_GRANTED
                                                      : ADMISSION_LACKS_FAILOVER;
}

static enum admission_state judge_other_row(const struct scheduler *self,
                                            struct task_prerequisite prerequisite)
{
    unsigned blocking = 0, excluding = 0;
    assert(prerequisite.row < self->row_count);
    for (size_t i = 0; i < sizeof(rules) / sizeof(rules[0]); i++) {
        if (!(prerequisite.needs & rules[i].need))
            continue;
        blocking |= rules[i].blocking;
        excluding |= rules[i].excluding;
    }
    enum task_standing standing = self->rows[prerequisite.row].task.shown.standing;
    if (excluding >> standing & 1)
        return ADMISSION_LACKS_PREREQUISITE;
    return blocking >> standing & 1 ? ADMISSION_BLOCKED : ADMISSION_GRANTED;
}

bool admission_awaits(const struct scheduler *self, size_t row, size_t other)
{
    enum task_takeover takeover = self->rows[other].task.shown.takeover;
    for (size_t i = 0; i < TASK_PREREQUISITES_MAX; i++) {
        struct task_prerequisite prerequisite = self->rows[row].task.prerequisites[i];
        if (prerequisite.row == other && judge_other_row(self, prerequisite) == ADMISSION_BLOCKED)
            return true;
        if (!(prerequisite.needs & NEED_FAILOVER) || judge_failovers(self) != ADMISSION_BLOCKED)
            continue;
        if (takeover == TAKEOVER_EXPECTED ||
            (takeover == TAKEOVER_POSSIBLE && !count_takeovers(self, TAKEOVER_EXPECTED)))
            return true;
    }
    return false;
}

/* ---- budgets --------------------------------------------------------------------------------- */

/* The cost of a gate is that of its rows, so it does not count beside them. */
static bool exceeds_budget(const struct scheduler *self, size_t row)
{
    const struct task_cost *cost = &self->rows[row].task.cost;
    uint64_t sum_ns = cost->length_ns;
    for (size_t i = 0; i < self->row_count; i++) {
        const struct scheduler_task *other = &self->rows[i].task;
        bool goes_first =
            other->cost.rank < cost->rank || (other->cost.rank == cost->rank && i < row);
        if (other->cost.budget == cost->budget && goes_first && !other->is_gate)
            sum_ns += other->cost.length_ns;
    }
    return cost->budget && cost->rank && sum_ns > cost->limit_ns;
}

/* ---- the decision ---------------------------------------------------------------------------- */

/* The first reason to leave a row out is the one that counts. */
static void add_reason(struct admission *admission, enum admission_state state, size_t cause)
{
    if (admission->state <= ADMISSION_BLOCKED && state > admission->state)
        *admission = (struct admission){state, cause};
}

struct admission admission_decide(const struct scheduler *self, size_t row, bool is_new)
{
    const struct scheduler_task *task = &self->rows[row].task;
    struct admission admission = {ADMISSION_GRANTED, row};
    if (task->shown.has_doubted_failure)
        return admission;
    if (is_new && !task->is_gate && exceeds_budget(self, row))
        add_reason(&admission, ADMISSION_EXCEEDS_BUDGET, row);
    add_reason(&admission, judge_repeats(self, task), row);
    for (size_t i = 0; i < TASK_PREREQUISITES_MAX; i++) {
        struct task_prerequisite prerequisite = task->prerequisites[i];
        add_reason(&admission, judge_other_row(self, prerequisite), prerequisite.row);
        if (prerequisite.needs & NEED_FAILOVER)
            add_reason(&admission, judge_failovers(self), row);
    }
    if (task->is_gate && admission.state == ADMISSION_GRANTED && exceeds_budget(self, row))
        add_reason(&admission, ADMISSION_EXCEEDS_BUDGET, row);
    return admission;
}
