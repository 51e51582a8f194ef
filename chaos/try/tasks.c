/* Describes the rows and their results to the scheduler (chaos/try/pool/task.h), and enters its
 * decisions into the table.
 *
 * 1. The rows of --only stay together, unless the user has given --jobs. They have no budget, and
 *    are played whatever the other rows show.
 * 2. The isolations of replicas stay together, because only within one cluster does one of them hit
 *    the leader. A split joins them, and so learns how long a minority needs to react. If the split
 *    selects the leader by its role, they do not need each other.
 *    The pauses or the kills that hit a group in turn stay together for the same reason. They name
 *    the voters of the survey, so they get a cluster of their own if standbys can replace those.
 * 3. A restart waits for `kill all` if that may excuse its failure (failed_restarts.c).
 * 4. The added rows have a budget for each cluster of the pool, unless the try is thorough. The
 *    compound rows have one that does not grow, so every machine gets the same ones. */
#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>

#include "chaos/experiment/times.h"
#include "chaos/try/internal.h"
#include "proxy/base/minmax.h"

static_assert(5 * EXPERIMENT_NODES_MAX + TRY_FAULTS + TRY_LIST_MAX + PLAN_HALFWAY_ROWS_MAX <=
                  SCHEDULER_ROWS_MAX,
              "every row has room");
/* A series that needs a cluster of its own has the kind ROW_SETUPS plus its fault. */
static_assert(ROW_SETUPS + (int)TRY_FAULTS <= 64, "the scheduler can tell all kinds apart");

enum {
    GROUP_OF_ISOLATIONS = 1,
    FIRST_GROUP_OF_SELECTED,
    FIRST_GROUP_OF_SERIES = FIRST_GROUP_OF_SELECTED + ROW_SETUPS
};
enum { BUDGET_OF_ADDED_ROWS = 1, BUDGET_OF_COMPOUND_ROWS };

static bool is_gate(const struct try_row *row)
{
    return plan_row_types[row->fault].targets == TARGETS_SCHEDULES;
}

/* ---- costs ----------------------------------------------------------------------------------- */

/* The plan assumes a quick cluster, but the rows so far may have shown a slow failover. The
 * recovery then tends to take half as long again. */
static uint64_t estimate_fault_ns(const struct trial *trial, enum try_fault fault,
                                  const char *target)
{
    const struct plan_input input = table_plan_input(trial);
    uint64_t expected_ns = 0;
    if (plan_find_schedule(fault))
        expected_ns = compound_rows_estimate_ns(trial, fault);
    else if (plan_expects_failover(&trial->facts, fault, target))
        expected_ns = trial->lessons.reactions.failover_ns * 3 / 2;
    return max_uint64(plan_estimate_ns(&input, fault, target), expected_ns);
}

static uint64_t estimate_ns(const struct trial *trial, const struct try_row *row)
{
    uint64_t sum_ns = 0;
    if (!is_gate(row))
        return estimate_fault_ns(trial, row->fault, text_get(&row->target));
    for (enum try_fault fault = 0; fault < TRY_FAULTS; fault++)
        sum_ns += plan_find_schedule(fault) ? estimate_fault_ns(trial, fault, "") : 0;
    return sum_ns;
}

/* The compound rows need only fit without the longest, so that one is the first to be left out. */
static struct task_cost find_compound_cost(const struct trial *trial, const struct try_row *row,
                                           uint64_t limit_ns)
{
    enum try_fault longest = compound_rows_find_longest(trial);
    uint64_t length_ns = compound_rows_estimate_ns(trial, row->fault);
    if (is_gate(row))
        length_ns -= compound_rows_estimate_ns(trial, longest);
    return (struct task_cost){.budget = BUDGET_OF_COMPOUND_ROWS,
                              .rank = is_gate(row) || row->fault == longest,
                              .length_ns = length_ns,
                              .limit_ns = limit_ns};
}

/* Each cluster has to start once more for these rows. One that starts slowly also recovers
 * slowly. */
static struct task_cost find_cost(const struct trial *trial, const struct try_row *row)
{
    const struct plan_input input = table_plan_input(trial);
    uint64_t limit_ns = TIMES_BUDGET_NS - min_uint64(trial->pace.start_ns, TIMES_BUDGET_NS);
    if (is_gate(row) || plan_find_schedule(row->fault))
        return find_compound_cost(trial, row, limit_ns);
    if (!row->is_added || row->state == TRY_SKIPPED || plan_is_thorough(&trial->facts))
        return (struct task_cost){};
    return (struct task_cost){.budget = BUDGET_OF_ADDED_ROWS,
                              .rank = row->rank,
                              .length_ns =
                                  plan_estimate_ns(&input, row->fault, text_get(&row->target)) +
                                  trial->pace.start_ns / 2,
                              .limit_ns = limit_ns * trial->pace.clusters};
}

/* ---- prerequisites --------------------------------------------------------------------------- */

/* Only an earlier row counts. The nodes that a victim awaits make no difference. */
static struct task_prerequisite find_prerequisite(const struct trial *trial,
                                                  const struct try_row *row, const char *target,
                                                  struct row_prerequisite wanted)
{
    size_t length = strcspn(target, " ");
    for (const struct try_row *other = trial->rows; wanted.needs && other < row; other++)
        if (other->fault == wanted.fault && other->task && other->target.length == length &&
            strncmp(text_get(&other->target), target, length) == 0)
            return (struct task_prerequisite){other->task - 1, wanted.needs};
    return (struct task_prerequisite){};
}

static void add_conditions(const struct trial *trial, const struct try_row *row,
                           struct scheduler_task *task)
{
    if (plan_restarts_nodes(row->fault) && failed_restarts_need_kill_of_all(trial))
        task->prerequisites[1] =
            find_prerequisite(trial, row, "", (struct row_prerequisite){TRY_KILL_ALL, NEED_RESULT});
    if (trial->options.only_count)
        return;
    task->prerequisites[0] = find_prerequisite(trial, row, text_get(&row->target),
                                               plan_row_types[row->fault].prerequisite);
    for (enum try_fault other = 0; other < TRY_FAULTS; other++)
        task->alike_types |= (uint64_t)plan_are_alike(other, row->fault) << other;
    task->cost = find_cost(trial, row);
}

/* ---- the table ------------------------------------------------------------------------------- */

struct scheduler_task tasks_describe(const struct trial *trial, const struct try_row *row)
{
    const struct row_type *type = &plan_row_types[row->fault];
    struct scheduler_task task = {.kind = type->setup,
                                  .needs_audit =
                                      plan_checks_writes(&trial->facts) &&
                                      !checks_find_load(&trial->facts)->checks_each_fault,
                                  .needs_luck = type->compound || type->halfway,
                                  .may_not_start = type->setup == SETUP_SCRIPTS,
                                  .is_gate = is_gate(row),
                                  .estimate_ns = estimate_ns(trial, row),
                                  .type = row->fault,
                                  .shown = standing_report(trial, row)};
    if (trial->options.only_count && !trial->options.jobs) {
        task.group = FIRST_GROUP_OF_SELECTED + task.kind;
    } else if (type->leaves_minority &&
               plan_expects_failover(&trial->facts, row->fault, text_get(&row->target))) {
        task.group = plan_splits_off_leader(&trial->facts) ? 0 : GROUP_OF_ISOLATIONS;
    } else if (row->series) {
        task.group = FIRST_GROUP_OF_SERIES + row->series;
        task.kind =
            plan_has_standbys(&trial->facts) ? ROW_SETUPS + (unsigned)row->fault : task.kind;
    }
    add_conditions(trial, row, &task);
    return task;
}

/* A simple row that cannot be played may still be the prerequisite of another. A cluster has been
 * given its rows for their kind and group, so these stay although the map changes. */
static void describe_all(struct trial *trial, struct scheduler *scheduler)
{
    struct scheduler_task *tasks = memory_allocate_zeroed(SCHEDULER_ROWS_MAX, sizeof(*tasks));
    size_t count = scheduler->row_count;
    for (size_t i = 0; i < count; i++)
        tasks[i] = scheduler->rows[i].task;
    for (struct try_row *row = trial->rows; row < trial->rows + trial->row_count; row++) {
        if (!row->task && (row->state == TRY_PENDING || plan_row_types[row->fault].steps[0]))
            row->task = ++count;
        if (!row->task)
            continue;
        struct scheduler_task task = tasks_describe(trial, row);
        if (row->task <= scheduler->row_count) {
            task.kind = tasks[row->task - 1].kind;
            task.group = tasks[row->task - 1].group;
        }
        tasks[row->task - 1] = task;
    }
    scheduler_step(scheduler, &(struct scheduler_event){.kind = EVENT_DESCRIBED,
                                                        .clock = scheduler->clock,
                                                        .tasks = tasks,
                                                        .task_count = count});
    free(tasks);
}

static void explain_length(const struct trial *trial, struct try_row *row)
{
    if (row->is_added)
        text_append(&row->reason,
                    "the table would grow by over %" PRIu64 " s; --only '%s' plays this row",
                    TIMES_BUDGET_NS / NS_PER_S, text_get(&row->name));
    else
        text_append(&row->reason, "this would take about %" PRIu64 " s; --only '%s' plays it",
                    compound_rows_estimate_ns(trial, row->fault) / NS_PER_S / 10 * 10,
                    text_get(&row->name));
}

/* A compound row whose simple fault is impossible could not be played by --only either. */
static void explain_prerequisite(struct try_row *row, const struct try_row *simple)
{
    row->is_left_out =
        !plan_find_schedule(row->fault) || simple->state != TRY_SKIPPED || simple->is_left_out;
    if (row->is_left_out)
        text_append(&row->reason, "'%s' was not clean; --only '%s' plays this row",
                    text_get(&simple->name), text_get(&row->name));
    else
        text_append(&row->reason, "the reason is the same as for '%s'", text_get(&simple->name));
}

static void leave_out(const struct trial *trial, struct try_row *row, struct admission admission)
{
    assert(admission.state > ADMISSION_BLOCKED);
    row->state = TRY_SKIPPED;
    row->is_left_out = true;
    if (admission.state == ADMISSION_REPEATS_FINDING)
        text_append(&row->reason,
                    "two similar rows had the same finding; --only '%s' plays this one",
                    text_get(&row->name));
    else if (admission.state == ADMISSION_LACKS_FAILOVER)
        text_append(&row->reason, "these rows need a failover; --only %s plays them",
                    text_get(&row->name));
    else if (admission.state == ADMISSION_EXCEEDS_BUDGET)
        explain_length(trial, row);
    else
        explain_prerequisite(row, tasks_find_row(trial, admission.cause));
}

/* Returns whether the table has changed. */
static bool take_decisions(struct trial *trial, const struct scheduler *scheduler)
{
    bool has_changed = false;
    for (size_t i = 0; i < trial->row_count; i++) {
        struct try_row *row = &trial->rows[i];
        if (!row->task || row->stage != SCHEDULER_WAITING)
            continue;
        const struct scheduler_row *scheduled = &scheduler->rows[row->task - 1];
        row->stage = scheduled->state;
        if (row->stage != SCHEDULER_DONE || row->state != TRY_PENDING)
            continue;
        has_changed = true;
        if (scheduled->admission.state == ADMISSION_GRANTED)
            compound_rows_expand(trial, i);
        else
            leave_out(trial, row, scheduled->admission);
    }
    return has_changed;
}

void tasks_update(struct trial *trial, struct scheduler *scheduler)
{
    for (struct try_row *row = trial->rows; row < trial->rows + trial->row_count; row++) {
        if (!row->task)
            continue;
        row->stage = scheduler->rows[row->task - 1].state;
        if (row->stage == SCHEDULER_WAITING && row->run)
            table_reset_row(row);
        if (row->stage == SCHEDULER_DONE)
            doubts_count_crash(trial, row);
    }
    do
        describe_all(trial, scheduler);
    while (take_decisions(trial, scheduler));
}

struct try_row *tasks_find_row(const struct trial *trial, size_t task)
{
    size_t index = 0;
    while (trial->rows[index].task != task + 1) {
        index++;
        assert(index < trial->row_count);
    }
    return &trial->rows[index];
}
