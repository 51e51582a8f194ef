/* Runs experiments until no row is pending.
 *
 * 1. One run at a time plays faults. It gets all pending rows, except for those that the rows under
 *    suspicion may make unnecessary, and those that need a cluster of their own.
 * 2. Its timeline ends at the first trouble. That row is held until the run's verdict, and the rows
 *    that it has not reached are free again.
 * 3. The next run may start during that final audit, or during a slow recovery, unless both
 *    clusters could reach the same real data. If the first run has had no trouble, a cluster that
 *    starts quickly may do so during its last row.
 * 4. It may also start during the one long wait for a failover. Its rows are then provisional, and
 *    are played again if that wait shows that they were too short.
 * 5. If the cluster starts quickly, the compound power losses run beside the other compound rows.
 * 6. The try ends if a cluster never starts, hangs on its own output, or loses writes without a
 *    fault. */
#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>

#include "chaos/report/warnings.h"
#include "chaos/run/guest/virtual_lessons.h"
#include "chaos/run/lessons.h"
#include "chaos/run/pacing.h"
#include "chaos/run/story.h"
#include "chaos/run/watch.h"
#include "chaos/search/children.h"
#include "chaos/search/single.h"
#include "chaos/terminal/signals.h"
#include "chaos/try/internal.h"
#include "chaos/verdict/failover.h"
#include "proxy/base/ci.h"

#define QUICK_START_NS (4 * NS_PER_S)
enum { CLUSTERS_MAX = 4, NEW_STARTS_MAX = 8, RUN_NAME_MAX = 32 };

struct shared { /* The runs write to this memory. */
    struct run_lessons lessons;
    struct run_watch watches[CLUSTERS_MAX];
};

struct active_run {
    unsigned number; /* The rows of this run have this number. It is 0 if the place is free. */
    char name[RUN_NAME_MAX];
    size_t effects; /* This many entries of the run's faults.json are in their rows. */
    struct run_watch *watch;
};

struct runner {
    struct trial *trial;
    struct shared *shared;
    struct active_run runs[CLUSTERS_MAX];
    unsigned new_starts;
    bool starts_quickly; /* The first cluster has done so, and a second one may run beside it. */
    bool has_started;    /* The previous run has got as far as its faults. */
};

void try_set_error(struct trial *trial, const struct error *error)
{
    char message[ERROR_MESSAGE_MAX + ERROR_PLACE_MAX];
    text_append(&trial->error, "%s", error_text(error, message, sizeof(message)));
}

static bool has_similar_warning(const struct trial *trial, const char *line)
{
    const char *known;
    const json_t *unused;
    json_object_foreach(trial->warnings, known, unused)
    {
        if (warnings_match(known, line))
            return true;
    }
    return false;
}

static void collect_warnings(struct trial *trial, const char *lines)
{
    for (const char *end; (end = strchr(lines, '\n')); lines = end + 1) {
        char *line = memory_must(strndup(lines, (size_t)(end - lines)));
        if (!has_similar_warning(trial, line))
            json_object_set_new_nocheck(trial->warnings, line, json_true());
        free(line);
    }
}

static struct active_run *find_run(struct runner *runner, uint64_t number)
{
    struct active_run *run = runner->runs;
    while (run->number != number) {
        run++;
        assert(run < runner->runs + CLUSTERS_MAX);
    }
    return run;
}

/* Returns the row that the run is playing or auditing, or NULL. */
static struct try_row *find_open_row(const struct trial *trial, const struct active_run *run)
{
    for (size_t i = 0; i < trial->row_count; i++) {
        struct try_row *row = &trial->rows[i];
        if (row->run == run->number && (row->is_held || row->state == TRY_PENDING))
            return row;
    }
    return NULL;
}

/* Every active run has such a row, because its last one is held until the verdict. */
static struct try_row *find_present_row(const struct trial *trial, const struct active_run *run)
{
    struct try_row *row = find_open_row(trial, run);
    assert(row);
    return row;
}

static void release_rows(struct trial *trial, const struct active_run *run)
{
    for (size_t i = 0; i < trial->row_count; i++)
        if (trial->rows[i].run == run->number && trial->rows[i].state == TRY_PENDING)
            trial->rows[i].run = 0;
}

/* ---- starting a run -------------------------------------------------------------------------- */

/* Two clusters could disturb each other through a real server or directory. */
static bool is_isolated(const struct cluster_facts *facts)
{
    const json_t *allowed = facts_find_key(facts, "cluster", "allow");
    return allowed && !json_array_size(allowed) && !*facts->outside && !ci_is_set();
}

/* In virtual time, the rows of a run must not depend on which guest ends first. */
unsigned runner_count_clusters(const struct trial *trial)
{
    return is_isolated(&trial->facts) && !trial->options.virtual.is_requested ? CLUSTERS_MAX : 1;
}

static size_t count_scheduled(const struct trial *trial)
{
    size_t count = 0;
    for (size_t i = 0; i < trial->row_count; i++)
        count +=
            trial->rows[i].state == TRY_PENDING && trial->rows[i].run && !trial->rows[i].is_stuck;
    return count;
}

static bool has_only_power_schedules_left(const struct trial *trial)
{
    for (size_t i = 0; i < trial->row_count; i++)
        if (trial->rows[i].state == TRY_PENDING && !trial->rows[i].run)
            return trial->rows[i].fault == TRY_FIRST_POWER_SCHEDULE;
    return false;
}

/* The start of a heavy cluster would distort the times in the other one's last row. */
static bool may_start_run(const struct runner *runner, uint64_t index)
{
    if (runner->starts_quickly && has_only_power_schedules_left(runner->trial))
        return true;
    bool may_overlap = index == 1 && runner->starts_quickly;
    return count_scheduled(runner->trial) <= (may_overlap ? 1U : 0U);
}

/* Two rows get runs of their own, because they change the cluster: the power loss needs another
 * file system, and the scripts need another kind of restart. */
static void assign_rows(const struct runner *runner, unsigned number, struct try_timeline *timeline)
{
    struct trial *trial = runner->trial;
    for (size_t i = 0; i < trial->row_count; i++) {
        struct try_row *row = &trial->rows[i];
        if ((row->fault == TRY_POWER || row->fault == TRY_SCRIPTS) && timeline->steps.length)
            break;
        if (row->fault == TRY_FIRST_POWER_SCHEDULE && runner->starts_quickly &&
            timeline->steps.length)
            break;
        if (row->fault == TRY_COMPOUND ||
            (compound_rows_schedule(row->fault) && timeline->runs_scripts))
            break;
        if (row->state != TRY_PENDING || row->run || row_may_be_repeat(trial, row))
            continue;
        row->run = number;
        plan_add_step(trial, row, timeline);
    }
}

static uint64_t next_run(void *context, uint64_t index, size_t running)
{
    struct runner *runner = context;
    struct trial *trial = runner->trial;
    struct active_run *run = find_run(runner, 0);
    struct try_file file = {.name = run->name,
                            .comment = "sever try has run this experiment.",
                            .timeline.follows_isolations = trial->options.only_count == 0};
    struct error error = {0};
    (void)running;
    if (trial->error.length || !may_start_run(runner, index))
        return 0;
    compound_rows_decide(trial, &runner->shared->lessons);
    assign_rows(runner, (unsigned)index + 1, &file.timeline);
    if (!file.timeline.steps.length)
        return 0;
    snprintf(run->name, sizeof(run->name), "run-%" PRIu64, index + 1);
    if (try_file_write(trial, &file, trial->directory_fd, trial->directory, NULL, &error) < 0) {
        try_set_error(trial, &error);
        return 0;
    }
    run->number = (unsigned)index + 1;
    run->effects = 0;
    *run->watch = (struct run_watch){.activity = "starting the cluster"};
    if (is_isolated(&trial->facts))
        run->watch->began_ns = monotonic_now_ns();
    return CHILDREN_NO_LIMIT; /* The child has time limits of its own. */
}

static struct run_result do_run(void *context, uint64_t index)
{
    struct runner *runner = context;
    const struct active_run *run = find_run(runner, index + 1);
    struct text file = {0}, out = {0};
    text_append(&out, "%s/%s", runner->trial->directory, run->name);
    text_append(&file, "%s.yaml", text_get(&out));
    single_run_as_child(&(struct run_options){.file = text_get(&file),
                                              .out = text_get(&out),
                                              .results = runner->trial->absolute,
                                              .lessons = &runner->shared->lessons,
                                              .watch = run->watch,
                                              .ends_at_lag = true,
                                              .protects_files = true},
                        NULL);
}

/* ---- following the runs ---------------------------------------------------------------------- */

static void read_effects(struct runner *runner, struct active_run *run)
{
    struct trial *trial = runner->trial;
    json_t *effects = try_read_json(trial, run->name, PACING_FILE);
    struct try_row *row;
    while (run->effects < json_array_size(effects) &&
           !(row = find_present_row(trial, run))->is_held) {
        struct episode_record episode;
        if (!episode_record_decode(json_array_get(effects, run->effects), &episode))
            break;
        run->effects++;
        row_take_episode(row, episode);
        row->awaits_audit =
            plan_checks_writes(trial) && !subject_of(&trial->facts)->checks_each_fault;
        row->is_provisional = run->effects == run->watch->provisional_episode;
        if (!row->episode.has_ended_well || run->effects == run->watch->last_episode)
            release_rows(trial, run);
        row->is_held = !find_open_row(trial, run);
        runner->has_started = true;
        if (run->number == 1 && runner_count_clusters(trial) > 1)
            runner->starts_quickly = run->watch->start_length_ns < QUICK_START_NS;
        output_print_rows(trial);
        if (row->episode.writes_missing)
            output_hurry_progress(trial);
    }
    if (run->effects + 1 == run->watch->last_episode) {
        row = find_present_row(trial, run);
        release_rows(trial, run);
        row->run = run->number;
        row->is_stuck = runner->has_started = true;
    }
    json_decref(effects);
}

/* Applies rule 4. A finding counts however short its fault was. */
static void settle_provisional_rows(struct runner *runner)
{
    struct trial *trial = runner->trial;
    const struct steady_memory *reactions = &runner->shared->lessons.reactions;
    for (size_t i = 0; !reactions->is_waiting && i < trial->row_count; i++) {
        struct try_row *row = &trial->rows[i];
        if (!row->is_provisional || row->is_held)
            continue;
        uint64_t length_ns = row->episode.length_ns;
        bool lacked_failover =
            row->episode.others.service != EFFECT_SERVES && length_ns < 2 * reactions->failover_ns;
        bool lacked_reaction =
            plan_leaves_minority(row->fault) && length_ns < reactions->reaction_ns;
        row->is_provisional = false;
        if (row->state == TRY_PASS && (lacked_failover || lacked_reaction)) {
            episode_record_free(&row->episode);
            row->state = TRY_PENDING;
            row->run = 0;
        }
        output_print_rows(trial);
    }
}

static void show_progress(struct trial *trial, const struct active_run *run)
{
    const struct run_watch watch = *run->watch;
    const struct try_row *suspect = NULL;
    struct text line = {0};
    size_t left = 0;
    for (size_t i = 0; i < trial->row_count; i++) {
        const struct try_row *row = &trial->rows[i];
        left += row->state == TRY_PENDING || row->is_held;
        if (row->is_held && row->episode.writes_missing)
            suspect = row;
    }
    if (suspect)
        text_append(&line, "'%s' may have lost writes; ", text_get(&suspect->name));
    if (!trial->options.virtual.is_requested) /* A guest reports its rows only at its end. */
        text_append(&line, "%s, ", text_get(&find_present_row(trial, run)->name));
    text_append(&line, "%zu row%s left: %s", left, left == 1 ? "" : "s", watch.activity);
    if (*watch.response)
        text_append(&line, "; %s", watch.response);
    try_show_progress(trial, text_get(&line));
    text_free(&line);
}

static void follow_runs(void *context)
{
    struct runner *runner = context;
    const struct active_run *newest = runner->runs;
    for (struct active_run *run = runner->runs; run < runner->runs + CLUSTERS_MAX; run++) {
        if (run->number)
            read_effects(runner, run);
        if (run->number > newest->number)
            newest = run;
    }
    settle_provisional_rows(runner);
    show_progress(runner->trial, newest);
}

/* ---- the end of a run ------------------------------------------------------------------------ */

/* A finding that belongs to no fault may need the whole run. */
static void write_repetition(const struct runner *runner, const struct active_run *run,
                             struct try_row *row)
{
    struct trial *trial = runner->trial;
    struct try_file file = {.name = run->name,
                            .comment = "This experiment repeats a finding of sever try."};
    struct error error = {0};
    struct text path = {0};
    bool is_exact = trial->options.virtual.is_requested;
    if (!is_exact && row->fault != TRY_FINAL_AUDIT && row->fault != TRY_NO_FAULT) {
        file.name = plan_fault_name(row->fault);
        plan_add_steps_for_any_leader(trial, row, &file.timeline);
        if (try_file_write(trial, &file, trial->directory_fd, trial->directory, NULL, &error) < 0)
            try_set_error(trial, &error);
    }
    text_append(&path, "%s/%s%s.yaml", trial->directory, file.name, is_exact ? "/replay" : "");
    text_append(&row->again, "sever run ");
    report_append_shell_word(&row->again, text_get(&path));
    text_free(&path);
}

/* Gives the result to the row in which the run has ended, or to a new one. */
static void take_verdict(struct runner *runner, const struct active_run *run, struct try_row *row,
                         const struct run_result *result)
{
    struct trial *trial = runner->trial;
    size_t index = (size_t)(row - trial->rows);
    if (run->watch->loses_without_fault) {
        row->state = TRY_PENDING; /* Its fault is innocent, and has not been tested. */
        row = plan_insert_row(trial, index, TRY_NO_FAULT, "");
    } else if (row->episode.has_ended_well && run->effects > 1 && row_is_needed_for(result)) {
        row = plan_insert_row(trial, index + 1, TRY_FINAL_AUDIT, "");
    }
    row->run = run->number;
    row_take_result(trial, row, result);
    if (row->state != TRY_FAIL)
        return;
    row->story = try_read_json(trial, run->name, STORY_FILE);
    write_repetition(runner, run, row);
}

/* A row whose own check was clean keeps its result. Any other would need the final audit. */
static void take_interruption(struct trial *trial, struct try_row *row)
{
    struct text warning = {0};
    if (row->episode.has_ended_well)
        return;
    row->state = TRY_PENDING;
    if (row->episode.was_played && signals_count())
        text_append(&warning,
                    "'%s' did not end well, and its audit was interrupted; --only plays it again\n",
                    text_get(&row->name));
    collect_warnings(trial, text_get(&warning));
    text_free(&warning);
}

static bool take_run(void *context, struct child_result *child)
{
    struct runner *runner = context;
    struct trial *trial = runner->trial;
    struct run_lessons *lessons = &runner->shared->lessons;
    struct active_run *run = find_run(runner, child->number + 1);
    const struct run_result *result = &child->run;
    virtual_lessons_take(trial->directory_fd, run->name, lessons, run->watch);
    read_effects(runner, run);
    struct try_row *row = find_present_row(trial, run);
    bool has_started = run->effects > 0 || row->is_stuck || result->is_complete;
    row->is_held = row->is_stuck = false;
    rows_take_audit(trial, run->number, result);
    /* This row cannot fail, so its writes do not count as checked. */
    if (row->fault != TRY_SCRIPTS)
        trial->writes_checked += number_of(result->audit, "writes_checked");
    collect_warnings(trial, text_get(&result->warnings));
    /* The table shows whether the others took over. */
    json_object_del(trial->warnings, failover_warning(FAILOVER_UNTESTED));
    if (child->cancelled) {
        take_interruption(trial, row);
    } else if (!run->effects && lessons->wants_new_start && runner->new_starts++ < NEW_STARTS_MAX) {
        const struct calibrate_memory *learned = &lessons->calibration;
        lessons->wants_new_start = false;
        facts_avoid_ports(&trial->facts, learned->avoided_ports, learned->avoided_count);
        if (learned->has_replicas)
            facts_use_primary(&trial->facts, learned->router);
        else if (*learned->router)
            facts_use_router(&trial->facts, learned->router);
    } else if (run->watch->has_unread_output ||
               (lessons->rehearsal.reads_one_page && !result->is_complete)) {
        row->state = TRY_PENDING;
        if (!trial->error.length)
            text_append(&trial->error, "%s", run_result_describe_error(result));
    } else if (!has_started && !runner->has_started && row->fault != TRY_SCRIPTS) {
        text_append(&trial->error, "%s", run_result_describe_error(result));
    } else {
        take_verdict(runner, run, row, result);
        runner->has_started = has_started;
    }
    release_rows(trial, run);
    run->number = 0;
    if (run->watch->awaits_failover) /* It has broken off. */
        lessons->reactions.is_waiting = false;
    settle_provisional_rows(runner);
    rows_leave_out_repeats(trial);
    if (run->effects || !trial->error.length)
        output_print_rows(trial);
    return !run->watch->loses_without_fault && !run->watch->has_unread_output;
}

void try_run(struct trial *trial)
{
    struct shared *shared =
        mmap(NULL, sizeof(*shared), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    struct runner runner = {.trial = trial,
                            .shared = memory_must(shared == MAP_FAILED ? NULL : shared)};
    for (size_t i = 0; i < CLUSTERS_MAX; i++)
        runner.runs[i].watch = &shared->watches[i];
    children_run(&(struct planner){.context = &runner,
                                   .next = next_run,
                                   .work = do_run,
                                   .take = take_run,
                                   .show_progress = follow_runs,
                                   .takes_any_order = true,
                                   .jobs = runner_count_clusters(trial)});
    trial->reactions = shared->lessons.reactions;
    trial->lessons = memory_allocate(sizeof(*trial->lessons));
    *trial->lessons = shared->lessons;
    munmap(shared, sizeof(*shared));
    trial->is_interrupted = signals_count() && !trial->error.length;
    if (trial->is_interrupted)
        text_append(&trial->error, "interrupted");
    if (!trial->error.length)
        output_print_rows(trial);
}
