/* Runs experiments until no row is pending. */
#include <inttypes.h>
#include <stdio.h>

#include "chaos/report/warnings.h"
#include "chaos/run/pacing.h"
#include "chaos/search/children.h"
#include "chaos/search/single.h"
#include "chaos/terminal/signals.h"
#include "chaos/try/internal.h"
#include "chaos/verdict/failover.h"
#include "proxy/base/text_file.h"

/* These limit the loads that make up for missing writes. The first limit is low, because the writes
 * were slower during the faults than they will be without them. */
enum { FIRST_LOAD_S = 90, SECOND_LOAD_S = 600 };

struct runner {
    struct trial *trial;
    unsigned number; /* The rows of the present run have this number. */
    char name[32];
    size_t effects;   /* This many entries of the run's faults.json are in their rows. */
    size_t latest;    /* the row of the last of them */
    size_t printed;   /* The rows before this one have been printed. */
    bool is_held;     /* That row waits for the run's verdict. */
    bool has_started; /* The previous run has started its cluster. */
    uint64_t took_ns; /* the length of all runs */
};

/* Returns the number of rows if none is pending. */
static size_t find_pending(const struct trial *trial)
{
    size_t index = 0;
    while (index < trial->row_count && trial->rows[index].state != TRY_PENDING)
        index++;
    return index;
}

static bool run_has_pending_row(const struct runner *runner)
{
    size_t index = find_pending(runner->trial);
    return index < runner->trial->row_count && runner->trial->rows[index].run == runner->number;
}

static void print_finished_rows(struct runner *runner)
{
    size_t end = runner->is_held ? runner->latest : find_pending(runner->trial);
    for (; runner->printed < end; runner->printed++) {
        if (runner->printed == 0)
            output_print_row(runner->trial, NULL);
        output_print_row(runner->trial, &runner->trial->rows[runner->printed]);
    }
}

static void read_effects(struct runner *runner)
{
    struct trial *trial = runner->trial;
    struct text content = {0};
    char path[sizeof(runner->name) + sizeof(PACING_FILE)];
    snprintf(path, sizeof(path), "%s/" PACING_FILE, runner->name);
    text_file_read_beneath(trial->directory_fd, trial->directory, path, REPORT_FILE_MAX, &content,
                           &(struct error){0}); /* It appears after the first fault. */
    json_t *effects = json_loads(text_get(&content), 0, NULL);
    while (runner->effects < json_array_size(effects) && run_has_pending_row(runner)) {
        json_t *effect = json_array_get(effects, runner->effects++);
        runner->latest = find_pending(trial);
        row_take_effect(&trial->rows[runner->latest], effect);
        runner->is_held =
            json_is_false(json_object_get(effect, "ended_well")) || !run_has_pending_row(runner);
    }
    json_decref(effects);
    text_free(&content);
}

static void follow_run(void *context)
{
    struct runner *runner = context;
    struct trial *trial = runner->trial;
    struct text what = {0};
    read_effects(runner);
    if (runner->effects)
        print_finished_rows(runner);
    if (runner->is_held)
        text_append(&what, "auditing the cluster after '%s'",
                    text_get(&trial->rows[runner->latest].name));
    else
        text_append(&what, "%strying '%s'", runner->effects ? "" : "starting the cluster and ",
                    text_get(&trial->rows[find_pending(trial)].name));
    try_show_progress(trial, text_get(&what));
    text_free(&what);
}

static struct run_result do_run(void *context, uint64_t number)
{
    const struct runner *runner = context;
    struct text file = {0}, out = {0};
    (void)number;
    text_append(&out, "%s/%s", runner->trial->directory, runner->name);
    text_append(&file, "%s.yaml", text_get(&out));
    single_run_as_child(&(struct run_options){.file = text_get(&file),
                                              .out = text_get(&out),
                                              .results = runner->trial->absolute,
                                              .ends_at_lag = true,
                                              .protects_files = true},
                        NULL);
}

void try_set_error(struct trial *trial, const struct error *error)
{
    char message[ERROR_MESSAGE_MAX + ERROR_PLACE_MAX];
    text_append(&trial->error, "%s", error_text(error, message, sizeof(message)));
}

/* A finding of the final audit may need all the faults of its run. */
static void write_repetition(const struct runner *runner, struct try_row *row)
{
    struct trial *trial = runner->trial;
    struct try_file file = {.name = runner->name,
                            .comment = "This experiment repeats a finding of sever try."};
    struct error error = {0};
    struct text path = {0};
    if (row->fault != TRY_FINAL_AUDIT) {
        file.name = plan_fault_name(row->fault);
        plan_add_steps_for_any_leader(trial, row, &file.timeline);
        if (try_file_write(trial, &file, trial->directory_fd, trial->directory, &error) < 0)
            try_set_error(trial, &error);
    }
    text_append(&path, "%s/%s.yaml", trial->directory, file.name);
    text_append(&row->again, "sever run ");
    report_append_shell_word(&row->again, text_get(&path));
    text_free(&path);
}

/* Returns the row in which the run has ended. */
static struct try_row *find_last_row(struct runner *runner, const struct run_result *result)
{
    struct trial *trial = runner->trial;
    if (!runner->is_held)
        return &trial->rows[find_pending(trial)];
    struct try_row *row = &trial->rows[runner->latest];
    bool ended_well = json_is_true(json_object_get(row->effect, "ended_well"));
    if (!ended_well || runner->effects == 1 || !row_is_needed_for(result))
        return row;
    row = plan_insert_row(trial, runner->latest + 1, TRY_FINAL_AUDIT, "");
    row->run = runner->number;
    return row;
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

static bool take_run(void *context, struct child_result *child)
{
    struct runner *runner = context;
    struct trial *trial = runner->trial;
    const struct run_result *result = &child->run;
    read_effects(runner);
    struct try_row *row = find_last_row(runner, result);
    bool has_started = (result->operations > 0 && !result->lacks_server) || runner->effects > 0;
    runner->is_held = false;
    runner->took_ns += child->took_ns;
    /* This row cannot fail, so its writes do not count as checked. */
    if (row->fault != TRY_SCRIPTS)
        trial->writes_checked += number_of(result->audit, "writes_checked");
    collect_warnings(trial, text_get(&result->warnings));
    /* The table shows whether the others took over. */
    json_object_del(trial->warnings, failover_warning(FAILOVER_UNTESTED));
    if (child->cancelled) {
        row->state = TRY_PENDING;
    } else if (!has_started && !runner->has_started && row->fault != TRY_SCRIPTS) {
        text_append(&trial->error, "%s", run_result_describe_error(result));
    } else {
        row_take_result(trial, row, result);
        if (row->state == TRY_FAIL)
            write_repetition(runner, row);
        print_finished_rows(runner);
    }
    runner->has_started = has_started;
    return true;
}

/* Two rows get runs of their own, because they change the cluster: the power loss needs another
 * file system, and the scripts need another kind of restart. */
static void run_pending_rows(struct runner *runner, uint64_t first_step_ns)
{
    struct trial *trial = runner->trial;
    struct try_file file = {.name = runner->name,
                            .comment = "sever try has run this experiment.",
                            .timeline.next_ns = first_step_ns};
    struct error error = {0};
    runner->effects = 0;
    snprintf(runner->name, sizeof(runner->name), "run-%u", ++runner->number);
    for (size_t i = find_pending(trial); i < trial->row_count; i++) {
        struct try_row *row = &trial->rows[i];
        if ((row->fault == TRY_POWER || row->fault == TRY_SCRIPTS) && file.timeline.steps.length)
            break;
        if (row->state != TRY_PENDING)
            continue;
        row->run = runner->number;
        plan_add_step(trial, row, &file.timeline);
    }
    if (try_file_write(trial, &file, trial->directory_fd, trial->directory, &error) < 0) {
        try_set_error(trial, &error);
        return;
    }
    children_run(
        &(struct planner){.context = runner,
                          .limit_ns = CHILDREN_NO_LIMIT, /* The child has limits of its own. */
                          .work = do_run,
                          .take = take_run,
                          .show_progress = follow_run,
                          .jobs = 1});
}

static bool lacks_writes(const struct trial *trial)
{
    if (signals_count() || trial->options.only_count || rows_decide(trial) != VERDICT_PASS)
        return false;
    return trial->writes_checked > 0 && trial->writes_checked < TRY_WRITES_MIN;
}

/* A clean table with few writes would say little. The last fault that was played is therefore
 * repeated after a longer load. */
static void make_up_writes(struct runner *runner, uint64_t limit_s)
{
    struct trial *trial = runner->trial;
    if (!lacks_writes(trial))
        return;
    uint64_t write_ns = runner->took_ns / trial->writes_checked;
    uint64_t load_s = 2 + (TRY_WRITES_MIN - trial->writes_checked) * write_ns / NS_PER_S;
    const struct try_row *last = &trial->rows[trial->row_count - 1];
    while (last->state != TRY_PASS || last->fault == TRY_SCRIPTS) {
        if (last == trial->rows)
            return;
        last--;
    }
    plan_insert_row(trial, trial->row_count, last->fault, text_get(&last->target));
    text_append(&trial->rows[trial->row_count - 1].name, " again");
    run_pending_rows(runner, (load_s < limit_s ? load_s : limit_s) * NS_PER_S);
}

void try_run(struct trial *trial)
{
    struct runner runner = {.trial = trial};
    while (!signals_count() && !trial->error.length && find_pending(trial) < trial->row_count)
        run_pending_rows(&runner, 0);
    make_up_writes(&runner, FIRST_LOAD_S);
    make_up_writes(&runner, SECOND_LOAD_S);
    if (lacks_writes(trial))
        collect_warnings(trial, "the client is so slow that fewer than 300 writes were checked\n");
    if (signals_count())
        text_append(&trial->error, "interrupted");
    if (!trial->error.length)
        print_finished_rows(&runner);
}
