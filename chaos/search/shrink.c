/* Runs the candidates that the minimizer asks for (chaos/nemesis/minimizer.h) in child processes.
 * Each candidate is written as YAML and read again, so shrunk.yaml is exactly what was tested.
 *
 * The lowest failing attempt wins, whichever child ends first, and the simulator's budget counts
 * virtual time. A simulated result therefore does not depend on the machine.
 *
 * In a guest, the same text always gives the same verdict, so verdicts are cached. Only the result
 * is run a second time, to check that its history repeats. */
#include "chaos/search/shrink.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/experiment/expect/optional.h"
#include "chaos/experiment/step/step.h"
#include "chaos/nemesis/minimizer.h"
#include "chaos/report/json_fields.h"
#include "chaos/run/directory.h"
#include "chaos/run/guest/virtual_record.h"
#include "chaos/run/saved_secrets.h"
#include "chaos/run/sim/heap.h"
#include "chaos/run/sim/report.h"
#include "chaos/search/candidate.h"
#include "chaos/search/children.h"
#include "chaos/search/failed_run.h"
#include "chaos/search/project_view.h"
#include "chaos/search/shrunk_file.h"
#include "chaos/terminal/signals.h"
#include "chaos/terminal/terminal.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/safe_path.h"
#include "proxy/base/units.h"

enum { SIMULATED_BUDGET = 500 }; /* This is a multiple of the original run's duration. */
#define REAL_TIME_NS (600 * NS_PER_S)
/* A shorter fault saves little time, and would race with the timeouts of a real system. */
#define REAL_FAULT_MIN_NS (10 * NS_PER_S)
#define CLEANUP_MAX_NS (30 * NS_PER_S)
#define PROGRESS_NS (2 * NS_PER_S)
#define REMINDER_NS (30 * NS_PER_S)

struct shrink {
    struct shrink_setup setup;
    struct failed_run run;
    struct experiment relaxed; /* This shallow copy has the expectations of the candidates. */
    struct minimizer minimizer;
    const struct experiment *best;       /* It belongs to the shrinker. */
    const struct experiment_step *saved; /* the steps of the version that is in shrunk.yaml */
    struct minimizer_tally rate;         /* how often the result fails, once that is known */
    uint64_t began_ns, cancel_ns, kill_ns, printed_ns;
    bool has_progress;
    char run_error[ERROR_MESSAGE_MAX]; /* the error of the last candidate that could not run */
    char control_failure[ERROR_MESSAGE_MAX]; /* why the last control run counted as failed */
    struct error error;                      /* An error here stops the shrinking. */
    char *scratch, *scratch_absolute;        /* the directory for real runs */
    int scratch_fd, lock_fd;
    struct private_view view; /* Each real run begins with the project as it is now. */
    uint64_t started; /* Each run gets a new directory, because a mount may keep an old one. */
    char file[SHRUNK_FILE_NAME_MAX];
    /* For guests, this maps a candidate's text to its verdict, or to null while it is running. */
    json_t *verdicts;
    uint64_t guests;    /* the number of guests that have given a verdict */
    json_t *repetition; /* whether the result's second run had the same history */
};

/* ---- writing experiments --------------------------------------------------------------------- */

/* A branch keeps the original's wording, in which the failed expectation may be optional. */
static char *failed_expectation(const struct shrink *shrink, bool is_branch)
{
    return (is_branch ? &shrink->run.experiment : shrink->best)->expectations->text;
}

[[nodiscard]]
static int write_attempt(struct shrink *shrink, uint64_t number, struct text *out)
{
    const struct minimizer *minimizer = &shrink->minimizer;
    struct experiment experiment = minimizer_experiment(minimizer, number);
    /* As in control.c, a run that checks the test itself has no thread stalls. */
    experiment.virtual.forbids_stalls |= shrink->run.experiment.virtual.enabled &&
                                         minimizer->attempts[number].is_control &&
                                         minimizer->shrinker.needs_fault;
    struct candidate candidate = {&experiment, .whole = minimizer->attempts[number].is_branch
                                                            ? minimizer->shrinker.versions
                                                            : NULL};
    int code = candidate_write(&shrink->run, &candidate, out, &shrink->error);
    free(experiment.steps);
    return code;
}

/* A rate from the simulator would say nothing about real variations. */
[[nodiscard]]
static int write_best(struct shrink *shrink, struct text *out)
{
    const struct minimizer *minimizer = &shrink->minimizer;
    struct candidate best = {shrink->best, .whole = shrink->best->steps == minimizer->branch
                                                        ? minimizer->shrinker.versions
                                                        : NULL};
    struct text attempt = {0};
    int code = candidate_write(&shrink->run, &best, &attempt, &shrink->error);
    best.record = json_object_get(json_object_get(shrink->verdicts, text_get(&attempt)), "record");
    text_free(&attempt);
    best.failure.is_recorded = true;
    best.failure.expectation = failed_expectation(shrink, best.whole != NULL);
    best.failure.status = shrink->run.violation.status;
    snprintf(best.failure.kind, sizeof(best.failure.kind), "%s",
             text_get(&shrink->run.violation.kind));
    if (!cluster_mode_of(shrink->run.options.mode)->is_model) {
        best.failure.runs = (unsigned)shrink->rate.runs;
        best.failure.failures = (unsigned)shrink->rate.failures;
    }
    return code ?: candidate_write(&shrink->run, &best, out, &shrink->error);
}

/* For real programs, --seed would turn off the variations. */
static void append_command(const struct shrink *shrink, const char *file, struct text *out)
{
    const struct cluster_mode_type *mode = cluster_mode_of(shrink->run.options.mode);
    text_append(out, "sever %s ", mode->subcommand);
    report_append_shell_word(out, file);
    if (mode->is_model)
        text_append(out, " --seed %" PRIu64, shrink->best->seed);
}

/* Brings shrunk.yaml up to date. Returns false after an error. */
static bool save(struct shrink *shrink)
{
    struct report run = {.directory = shrink->setup.directory,
                         .directory_fd = shrink->run.directory_fd};
    struct text text = {0};
    if (shrink->minimizer.reproduced && shrink->saved != shrink->best->steps) {
        shrink->saved = shrink->best->steps;
        shrink->has_progress = true;
        text_append(&text, FORMAT_SHRUNK_HEADER " To reproduce it:\n#   ");
        shrunk_file_choose_name(run.directory_fd, shrink->file);
        append_command(shrink, shrink->file, &text);
        text_append(&text, "\n");
        if (write_best(shrink, &text) == 0) {
            shrunk_file_append_checksum(&text);
            (void)report_write_file(&run, shrink->file, &text, &shrink->error);
        }
    }
    text_free(&text);
    return !shrink->error.code;
}

/* Nothing is replaced, because an edit would change the history of a run in virtual time. */
static void warn_of_secrets(struct shrink *shrink)
{
    struct text text = {0};
    if (shrink->minimizer.reproduced && write_best(shrink, &text) == 0)
        saved_secrets_check_and_print(&text, false, shrink->file);
    text_free(&text);
}

/* ---- a batch of attempts --------------------------------------------------------------------- */

static json_t *describe(const struct experiment *experiment)
{
    json_int_t faults = 0;
    for (size_t i = 0; i < experiment->step_count; i++)
        faults += step_type_of(experiment->steps[i].action)->family != STEP_COMMAND ||
                  step_is_named_command(&experiment->steps[i]);
    return json_pack("{s:I, s:I, s:i, s:i, s:i}", "faults", faults, "duration_ns",
                     (json_int_t)experiment->duration_ns, "clients",
                     experiment->workload.is_absent ? 0 : experiment->workload.clients, "keys",
                     experiment->workload.keys, "rate", experiment->workload.rate_per_s);
}

static void print_size(const char *before, const json_t *size, bool is_status)
{
    struct text line = {0};
    char duration[UNITS_TEXT_MAX];
    text_append(
        &line,
        "%s%" PRIu64 " fault%s in %s, %" PRIu64 " client%s, %" PRIu64 " operations per second",
        before, number_of(size, "faults"), number_of(size, "faults") == 1 ? "" : "s",
        units_format_duration(number_of(size, "duration_ns"), duration), number_of(size, "clients"),
        number_of(size, "clients") == 1 ? "" : "s", number_of(size, "rate"));
    if (is_status)
        terminal_show_status(stdout, text_get(&line));
    else
        terminal_print_line(stdout, "%s", text_get(&line));
    text_free(&line);
}

static void pass_on_progress(const struct shrink *shrink)
{
    struct text line = {0};
    char limit[UNITS_TEXT_MAX];
    json_t *size = describe(shrink->best);
    text_append(&line, "shrinking for up to %s; faults left: %" PRIu64,
                units_format_duration(shrink->setup.time_ns, limit), number_of(size, "faults"));
    shrink->setup.show_progress(shrink->setup.context, text_get(&line));
    json_decref(size);
    text_free(&line);
}

static void show_progress(void *context)
{
    struct shrink *shrink = context;
    uint64_t now_ns = monotonic_now_ns();
    char before[80];
    if (shrink->setup.show_progress) {
        pass_on_progress(shrink);
        return;
    }
    if (shrink->setup.quiet ||
        now_ns - shrink->printed_ns < (shrink->has_progress ? PROGRESS_NS : REMINDER_NS))
        return;
    json_t *size = describe(shrink->best);
    snprintf(before, sizeof(before), "shrinking for %llu s: ",
             (unsigned long long)((now_ns - shrink->began_ns) / NS_PER_S));
    print_size(before, size, terminal_is_interactive(stdout));
    fflush(stdout);
    json_decref(size);
    shrink->printed_ns = now_ns;
    shrink->has_progress = false;
}

/* Returns false if an identical attempt is running, whose verdict this one has to wait for. */
static bool reserve_verdict(struct shrink *shrink, uint64_t number)
{
    struct text text = {0};
    (void)write_attempt(shrink, number, &text);
    const json_t *known = json_object_get(shrink->verdicts, text_get(&text));
    if (!known)
        json_object_set_new(shrink->verdicts, text_get(&text), json_null());
    text_free(&text);
    return !json_is_null(known);
}

/* Only a failure can be saved, so the records of other runs are dropped. */
static void store_verdict(struct shrink *shrink, const struct child_result *result)
{
    struct text text = {0};
    (void)write_attempt(shrink, result->number, &text);
    bool is_new = json_is_null(json_object_get(shrink->verdicts, text_get(&text)));
    struct run_result kept = result->run;
    if (verdict_of_run(&kept) != VERDICT_FAIL)
        kept.record = NULL;
    if (is_new && result->cancelled)
        json_object_del(shrink->verdicts, text_get(&text));
    else if (is_new)
        json_object_set_new(shrink->verdicts, text_get(&text), run_result_encode(&kept));
    shrink->guests += is_new && !result->cancelled;
    text_free(&text);
}

static uint64_t next_attempt(void *context, uint64_t number, size_t running)
{
    struct shrink *shrink = context;
    /* A real repetition is not begun if the time limit would certainly cut it off. */
    bool fits = shrink->minimizer.enough != SIZE_MAX || shrink->best->workload.command.count ||
                shrink->minimizer.is_deterministic ||
                monotonic_now_ns() + shrink->best->duration_ns < shrink->cancel_ns;
    (void)running;
    if (number == shrink->minimizer.count || !fits ||
        (shrink->verdicts && !reserve_verdict(shrink, number)))
        return 0;
    shrink->started++;
    return run_timeout_ns(shrink->best, &shrink->run.options);
}

static struct run_result describe_error(const struct shrink *shrink)
{
    struct run_result result = {0};
    run_result_set_error(&result, shrink->error.message);
    return result;
}

/* This takes a fifth less time than an ordinary run, which keeps logs and explains its verdict. */
static struct run_result simulate(struct shrink *shrink, const struct text *text)
{
    struct experiment experiment;
    struct sim_result result = {0};
    struct report report = {.options.file = "shrunk.yaml"};
    struct sim_setup setup = {.experiment = &experiment,
                              .arguments = shrink->best->arguments.items,
                              .argument_count = shrink->best->arguments.count};
    if (experiment_parse(text_get(text), text->length, report.options.file, &experiment,
                         &shrink->error) < 0 ||
        sim_check(&setup, &shrink->error) < 0)
        return describe_error(shrink);
    setup.seed = experiment.seed;
    heap_use_huge_pages();
    run_sim_report_check(&setup, &result, &report);
    return report_result(&report);
}

/* Only a child calls this. */
[[nodiscard]]
static int enter_view(struct shrink *shrink, const char *commands)
{
    struct text path = {0};
    text_append(&path, "%s/.view%" PRIu64, shrink->scratch_absolute, shrink->started);
    int code = private_view_enter(&shrink->view, text_get(&path), commands, &shrink->error);
    text_free(&path);
    return code;
}

static struct run_result run_text(struct shrink *shrink, const struct text *text)
{
    struct run_options options = shrink->run.options;
    struct text out = {0};
    if (shrink->view.count && enter_view(shrink, text_get(text)) < 0)
        return describe_error(shrink);
    text_append(&out, "%s/%" PRIu64, shrink->scratch, shrink->started);
    options.text = text_get(text);
    options.out = text_get(&out);
    return run_once(&options);
}

static struct run_result run_attempt(void *context, uint64_t number)
{
    struct shrink *shrink = context;
    struct text text = {0};
    if (write_attempt(shrink, number, &text) < 0)
        return describe_error(shrink);
    if (cluster_mode_of(shrink->run.options.mode)->runs_in_process)
        return simulate(shrink, &text);
    json_t *known = json_object_get(shrink->verdicts, text_get(&text));
    if (json_is_object(known))
        return run_result_decode(known);
    return run_text(shrink, &text);
}

/* A control that could not be run does not vouch for its candidate. */
static bool control_has_failed(struct shrink *shrink, const struct child_result *result,
                               const struct result_expectation *entry)
{
    const struct minimizer *minimizer = &shrink->minimizer;
    enum check_cause cause = entry ? entry->cause : CAUSE_ABORTED;
    const char *obstacle = text_get(&result->run.run_error);
    if (!minimizer->shrinker.needs_fault)
        return failed_run_has_same_cause(&shrink->run, entry);
    snprintf(shrink->control_failure, sizeof(shrink->control_failure), "%s",
             *obstacle || !entry ? obstacle : text_get(&entry->summary));
    return cause == CAUSE_VIOLATION || cause == CAUSE_BROKEN_TEST ||
           (cause == CAUSE_ABORTED &&
            minimizer->attempts[result->number].candidate != MINIMIZER_BEST);
}

static bool take_attempt(void *context, struct child_result *result)
{
    struct shrink *shrink = context;
    const struct minimizer_attempt *attempt = &shrink->minimizer.attempts[result->number];
    const char *run_error = text_get(&result->run.run_error);
    const struct result_expectation *entry =
        run_result_find(&result->run, failed_expectation(shrink, attempt->is_branch));
    if (shrink->verdicts)
        store_verdict(shrink, result);
    if (result->cancelled)
        return false;
    if (!shrink->run.has_violation && !attempt->is_control)
        failed_run_set_violation(&shrink->run, entry);
    bool failed = attempt->is_control ? control_has_failed(shrink, result, entry)
                                      : failed_run_has_same_cause(&shrink->run, entry) &&
                                            (attempt->candidate == MINIMIZER_BEST ||
                                             shrink->minimizer.is_bisecting ||
                                             failed_run_is_as_thorough(&shrink->run, entry));
    /* Branches are valid only while the programs still give the recorded history. The first cut
     * does not reach the end of that history, so its inputs have to vouch for it. */
    if (attempt->is_branch && attempt->candidate == MINIMIZER_BEST)
        failed &= virtual_record_has_history(&shrink->run.exact, result->run.record);
    else if (attempt->is_branch && !shrink->minimizer.reproduced)
        failed = failed && virtual_record_has_inputs(&shrink->run.exact, result->run.record);
    if (!failed && *run_error)
        snprintf(shrink->run_error, sizeof(shrink->run_error), "%s", run_error);
    return minimizer_take(&shrink->minimizer, result->number, failed);
}

static bool run_batch(void *context)
{
    struct shrink *shrink = context;
    const struct shrinker *shrinker = &shrink->minimizer.shrinker;
    /* If the minimizer has gone back to an earlier version, that is saved only at the end. */
    bool is_latest = shrink->best->steps == shrinker->versions[shrinker->version_count - 1].steps;
    if (is_latest && !save(shrink))
        return false;
    children_run(&(struct planner){.context = shrink,
                                   .next = next_attempt,
                                   .work = run_attempt,
                                   .take = take_attempt,
                                   .show_progress = show_progress,
                                   .jobs = shrink->setup.jobs,
                                   .cancel_ns = shrink->cancel_ns,
                                   .kill_ns = shrink->kill_ns});
    if (shrink->scratch)
        directory_discard(shrink->scratch_fd, shrink->scratch_absolute, true);
    return !signals_count() && monotonic_now_ns() < shrink->cancel_ns;
}

/* ---- the second run of a result in virtual time ---------------------------------------------- */

static uint64_t next_repetition(void *context, uint64_t number, size_t running)
{
    struct shrink *shrink = context;
    (void)running;
    shrink->started++;
    return number ? 0 : run_timeout_ns(shrink->best, &shrink->run.options);
}

static struct run_result run_repetition(void *context, uint64_t number)
{
    struct text text = {0};
    (void)number;
    (void)write_best(context, &text);
    return run_text(context, &text);
}

static bool take_repetition(void *context, struct child_result *result)
{
    struct shrink *shrink = context;
    shrink->repetition = json_incref(result->run.as_recorded);
    shrink->guests += !result->cancelled;
    return true;
}

static void repeat_result(struct shrink *shrink, json_t *summary)
{
    if (shrink->minimizer.reproduced)
        children_run(&(struct planner){.context = shrink,
                                       .next = next_repetition,
                                       .work = run_repetition,
                                       .take = take_repetition,
                                       .jobs = 1,
                                       .cancel_ns = shrink->cancel_ns,
                                       .kill_ns = shrink->kill_ns});
    json_object_update_new(summary,
                           json_pack("{s:b, s:I, s:O*}", "virtual", true, "runs",
                                     (json_int_t)shrink->guests, "repeatable", shrink->repetition));
}

/* ---- the beginning and the end --------------------------------------------------------------- */

/* A replay names the project's own path, so a copy in another place would not protect it. */
static void prepare_view(struct shrink *shrink)
{
    struct run_options options = shrink->run.options;
    struct text path = {0};
    options.results = shrink->scratch_absolute;
    project_view_prepare(&shrink->run.experiment, text_get(&shrink->run.replay), &options,
                         &shrink->view);
    text_append(&path, "%s/.view", shrink->scratch_absolute);
    if (shrink->view.count && !private_view_keeps_paths(&shrink->view, text_get(&path))) {
        private_view_free(&shrink->view);
        terminal_print_line(stderr, "warning: the project cannot be covered in a mount namespace, "
                                    "so the runs of shrinking may change its files");
    }
    text_free(&path);
}

[[nodiscard]]
static int prepare(struct shrink *shrink)
{
    struct shrink_setup *setup = &shrink->setup;
    struct failed_run *run = &shrink->run;
    struct text path = {0};
    int code = failed_run_read(setup->directory, setup->expectation, run, &shrink->error);
    if (code < 0)
        return code;
    /* A search that shrinks its failure still has the lock of the directory itself. */
    int replay =
        safe_path_open_beneath(run->directory_fd, setup->directory, "replay.yaml", &shrink->error);
    shrink->lock_fd = directory_lock(replay, setup->directory, &shrink->error);
    if (shrink->lock_fd < 0)
        return shrink->lock_fd;
    const struct cluster_mode_type *mode = cluster_mode_of(run->options.mode);
    shrink->relaxed = run->experiment;
    optional_relax_others(&shrink->relaxed, run->experiment.expectations);
    shrink->verdicts = mode->runs_in_guest ? json_object() : NULL;
    run->options.jobs = setup->jobs;
    run->options.protects_files = setup->protects_files;
    setup->jobs = children_choose_jobs(&shrink->relaxed, &run->options);
    setup->time_ns = setup->time_ns || mode->has_simulated_time ? setup->time_ns : REAL_TIME_NS;
    shrink->minimizer = (struct minimizer){
        .shrinker = shrinker_create(&shrink->relaxed, run->roles, run->role_count,
                                    mode->has_simulated_time ? 0 : REAL_FAULT_MIN_NS),
        .is_deterministic = mode->is_deterministic,
        .is_slow = mode->runs_in_guest,
        .budget_ns = setup->time_ns ? UINT64_MAX : SIMULATED_BUDGET * run->experiment.duration_ns,
        .context = shrink,
        .run = run_batch};
    shrink->minimizer.shrinker.needs_fault &= !run->has_own_faults;
    shrink->best = &shrink->minimizer.shrinker.best;
    if (mode->runs_in_process)
        return 0;
    text_append(&path, "%s/try-%d", setup->directory, (int)getpid());
    shrink->scratch_fd = directory_make(text_get(&path), NULL, &shrink->scratch,
                                        &shrink->scratch_absolute, &shrink->error);
    text_free(&path);
    if (shrink->scratch_fd < 0)
        return shrink->scratch_fd;
    prepare_view(shrink);
    return 0;
}

static void summarize(const struct shrink *shrink, const struct minimizer_tally *tally,
                      json_t *summary)
{
    const struct minimizer_tally *original = &shrink->minimizer.original;
    struct text file = {0}, again = {0}, step = {0};
    json_t *timeline = json_array();
    for (size_t i = 0; i < shrink->best->step_count; i++, text_clear(&step)) {
        step_format(&shrink->best->steps[i], &step);
        json_array_append_new(timeline, json_string(text_get(&step)));
    }
    if (!shrink->minimizer.is_deterministic || original->runs)
        json_object_update_new(json_object_get(summary, "before"),
                               json_pack("{s:I, s:I}", "repetitions", (json_int_t)original->runs,
                                         "failures", (json_int_t)original->failures));
    if (shrink->minimizer.reproduced) {
        text_append(&file, "%s/%s", shrink->setup.directory, shrink->file);
        append_command(shrink, text_get(&file), &again);
    }
    json_object_update_new(
        summary, json_pack("{s:s, s:b, s:b, s:o, s:I, s:o, s:I, s:I, s:I, s:o?, s:o?, s:o?}",
                           "expectation", shrink->best->expectations->text, "simulated",
                           cluster_mode_of(shrink->run.options.mode)->is_model, "reproduced",
                           shrink->minimizer.reproduced, "after", describe(shrink->best), "seed",
                           (json_int_t)shrink->best->seed, "timeline", timeline, "runs",
                           (json_int_t)shrink->minimizer.runs, "repetitions",
                           (json_int_t)tally->runs, "failures", (json_int_t)tally->failures, "file",
                           json_string(file.data), "again", json_string(again.data), "obstacle",
                           !shrink->minimizer.reproduced && *shrink->run_error
                               ? json_string(shrink->run_error)
                               : NULL));
    json_object_update_new(summary,
                           json_pack("{s:I, s:b, s:b}", "isolation_runs",
                                     (json_int_t)shrink->minimizer.isolation_runs, "controlled",
                                     shrink->minimizer.is_controlled || !shrink->best->step_count,
                                     "needs_faults", shrink->best->step_count > 0));
    if (!json_is_true(json_object_get(summary, "controlled")) && shrink->minimizer.cut_short)
        json_object_set_new(summary, "control_cut_short", json_true());
    if (shrink->run.has_own_faults)
        json_object_set_new(summary, "has_own_faults", json_true());
    text_free(&file);
    text_free(&again);
    text_free(&step);
}

/* Lets the runs go on until this share of the time limit has passed. The end of the limit is
 * reserved for cleaning up, and a run that takes too long for that is killed. An adopted cluster
 * outlives its run, which must therefore be allowed to undo its faults. */
static void allow_time(struct shrink *shrink, uint64_t share_ns)
{
    uint64_t time_ns = shrink->setup.time_ns;
    uint64_t cleanup_ns = time_ns / 10 < CLEANUP_MAX_NS ? time_ns / 10 : CLEANUP_MAX_NS;
    share_ns = share_ns < time_ns - cleanup_ns ? share_ns : time_ns - cleanup_ns;
    shrink->cancel_ns = time_ns ? shrink->began_ns + share_ns : UINT64_MAX;
    if (time_ns && !cluster_type_of(shrink->best->cluster.network)->adopts_nodes)
        shrink->kill_ns = shrink->began_ns + time_ns - cleanup_ns / 2;
}

/* Real processes get up to half of the time limit for finding one fault, and then up to a
 * quarter for measuring how often the original fails. The last quarter is left for measuring how
 * often the result fails. In virtual time, the first measurement takes as long as it needs. */
static json_t *perform(struct shrink *shrink)
{
    struct minimizer *minimizer = &shrink->minimizer;
    uint64_t time_ns = shrink->setup.time_ns;
    json_t *summary = json_pack("{s:o}", "before", describe(shrink->best));
    allow_time(shrink, time_ns / 2);
    bool is_single = minimizer->is_slow && minimizer_cut(minimizer, &shrink->run.clues);
    if (!minimizer_check_original(minimizer)) {
        error_set(&shrink->error, -EINVAL,
                  "there is nothing to shrink, because '%s' fails even without faults: %s",
                  shrink->best->expectations->text, shrink->control_failure);
        return summary;
    }
    if (!shrink->run.has_violation)
        minimizer_reproduce(minimizer);
    if (minimizer->is_slow) {
        if (!is_single && !minimizer_omit(minimizer))
            minimizer_isolate(minimizer, &shrink->run.clues);
        allow_time(shrink, time_ns / 6 * 5);
        minimizer_measure(minimizer);
    } else if (!minimizer_isolate(minimizer, &shrink->run.clues) && !minimizer->is_deterministic) {
        allow_time(shrink, monotonic_now_ns() - shrink->began_ns + time_ns / 4);
        minimizer_measure(minimizer);
    }
    allow_time(shrink, minimizer->is_slow ? time_ns / 3 * 2 : time_ns / 4 * 3);
    minimizer_reduce(minimizer);
    json_object_set_new(summary, "complete", json_boolean(!minimizer->cut_short));
    allow_time(shrink, shrink->verdicts ? time_ns / 6 * 5 : time_ns);
    shrink->rate = minimizer_confirm(minimizer);
    shrink->saved = NULL;
    if (save(shrink))
        warn_of_secrets(shrink);
    summarize(shrink, &shrink->rate, summary);
    allow_time(shrink, time_ns);
    if (shrink->verdicts)
        repeat_result(shrink, summary);
    return summary;
}

json_t *shrink_run(const struct shrink_setup *setup)
{
    struct shrink shrink = {.setup = *setup, .scratch_fd = -1, .lock_fd = -1};
    shrink.began_ns = shrink.printed_ns = monotonic_now_ns();
    signals_catch(true);
    int code = prepare(&shrink);
    json_t *summary = code == 0 ? perform(&shrink) : NULL;
    if (shrink.scratch_fd >= 0) {
        directory_discard(shrink.scratch_fd, shrink.scratch_absolute, false);
        close(shrink.scratch_fd);
    }
    signals_catch(false);
    kernel_close(&shrink.lock_fd);
    private_view_free(&shrink.view);
    minimizer_free(&shrink.minimizer);
    optional_free(&shrink.relaxed);
    failed_run_free(&shrink.run);
    json_decref(shrink.verdicts);
    json_decref(shrink.repetition);
    free(shrink.scratch);
    free(shrink.scratch_absolute);
    if (summary && !shrink.error.code)
        return summary;
    terminal_print_error(&shrink.error);
    json_decref(summary);
    return NULL;
}

static const char *describe_control(const json_t *summary)
{
    bool has_own_faults = json_is_true(json_object_get(summary, "has_own_faults"));
    if (!json_is_true(json_object_get(summary, "needs_faults")))
        return has_own_faults ? "the command's own faults suffice for this failure"
                              : "no fault is needed for this failure";
    if (has_own_faults && json_is_true(json_object_get(summary, "controlled")))
        return "the failure did not occur with the command's own faults alone";
    if (json_is_true(json_object_get(summary, "controlled")))
        return "the failure did not occur without the faults";
    return json_is_true(json_object_get(summary, "control_cut_short"))
               ? "the result was not run without its faults, because the work was cut short: try "
                 "again with a longer --time"
               : "the result was not run without its faults, because its steps or its seed were "
                 "chosen after the last control run";
}

static const char *describe_repetition(const json_t *repeatable)
{
    if (!repeatable)
        return "the result's second run did not finish, so it may not be repeatable";
    return json_is_true(repeatable) ? "identical in two runs, so the failure is repeatable"
                                    : "different in a second run, so the failure is not repeatable";
}

void shrink_print(const json_t *summary)
{
    const json_t *timeline = json_object_get(summary, "timeline");
    const json_t *before = json_object_get(summary, "before");
    const char *expectation = string_of(summary, "expectation");
    bool is_virtual = json_is_true(json_object_get(summary, "virtual"));
    uint64_t failures = number_of(summary, "failures"),
             repetitions = number_of(summary, "repetitions");
    if (!json_is_true(json_object_get(summary, "reproduced"))) {
        terminal_print_line(stdout, "not shrunk: '%s' did not fail again in %" PRIu64 " runs",
                            expectation, number_of(summary, "runs") + repetitions);
        if (*string_of(summary, "obstacle"))
            terminal_print_line(stdout, "last error: %s", string_of(summary, "obstacle"));
        if (!json_is_true(json_object_get(summary, "complete")))
            terminal_print_line(stdout, "the work was cut short: try again with a longer --time");
        return;
    }
    print_size("before:  ", before, false);
    if (number_of(before, "repetitions"))
        terminal_print_line(stdout, "         it failed again in %" PRIu64 " of %" PRIu64 " runs",
                            number_of(before, "failures"), number_of(before, "repetitions"));
    print_size("shrunk:  ", json_object_get(summary, "after"), false);
    for (size_t i = 0; i < json_array_size(timeline); i++)
        terminal_print_line(stdout, "  - %s", json_string_value(json_array_get(timeline, i)));
    if (!repetitions && is_virtual)
        terminal_print_line(stdout, "result:  '%s' fails with seed %" PRIu64, expectation,
                            number_of(summary, "seed"));
    else if (!repetitions)
        terminal_print_line(stdout, "result:  '%s' failed, but no time was left to repeat that",
                            expectation);
    else if (is_virtual || json_is_true(json_object_get(summary, "simulated")))
        terminal_print_line(stdout,
                            "result:  '%s' fails with seed %" PRIu64 ", and with %" PRIu64
                            " of %" PRIu64 " other seeds",
                            expectation, number_of(summary, "seed"), failures, repetitions);
    else
        terminal_print_line(stdout,
                            "result:  '%s' failed in %" PRIu64 " of %" PRIu64 " further runs",
                            expectation, failures, repetitions);
    if (is_virtual)
        terminal_print_line(stdout, "history: %s",
                            describe_repetition(json_object_get(summary, "repeatable")));
    terminal_print_line(stdout, "control: %s", describe_control(summary));
    terminal_print_line(stdout, "effort:  %" PRIu64 " runs%s", number_of(summary, "runs"),
                        json_is_true(json_object_get(summary, "complete"))
                            ? ""
                            : "; a longer --time or more --jobs may remove more");
    terminal_print_line(stdout, "repeat:  %s", string_of(summary, "again"));
}
