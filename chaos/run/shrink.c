/* Runs the candidates that the shrinker proposes (chaos/nemesis/shrinker.h) in child processes.
 *
 * Each candidate is written as YAML and read again, so shrunk.yaml is exactly what was tested. The
 * candidates first get one run each, until none of them fails any more. A removed fault disturbs
 * everything after it, so those that change the faults then get further attempts: with other seeds
 * in the simulator, and as repetitions with real processes. After a success, the cycle starts over.
 *
 * The lowest failing attempt wins, whichever child ends first, and the simulator's budget counts
 * virtual time. A simulated result therefore does not depend on the machine. */
#include "chaos/run/shrink.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/experiment/step.h"
#include "chaos/experiment/write.h"
#include "chaos/nemesis/shrinker.h"
#include "chaos/report/json_fields.h"
#include "chaos/run/children.h"
#include "chaos/run/command_support.h"
#include "chaos/run/directory.h"
#include "chaos/run/failed_run.h"
#include "chaos/run/signals.h"
#include "chaos/run/sim_report.h"
#include "proxy/base/array.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/units.h"

enum {
    SIMULATED_BUDGET = 500, /* in durations of the original run */
    SIMULATED_ATTEMPTS = 30,
    SIMULATED_REPETITIONS = 50,
    REAL_ATTEMPTS = 3,
    REAL_REPETITIONS = 10,
};
#define REAL_TIME_NS (600 * NS_PER_S)
/* A shorter fault saves little time, and would race with the timeouts of a real system. */
#define REAL_FAULT_MIN_NS (10 * NS_PER_S)
#define CLEANUP_MAX_NS (30 * NS_PER_S)
#define PROGRESS_NS (2 * NS_PER_S)
#define REMINDER_NS (30 * NS_PER_S)
#define BEST SIZE_MAX /* in place of a candidate's index */

struct attempt {
    size_t candidate;
    uint64_t seed;
};

struct tally {
    size_t runs, failures;
};

struct batch {
    struct attempt *attempts; /* The number of a run is an index into this list. */
    size_t count;
    bool runs_all; /* Otherwise, the first attempt that fails ends the batch. */
    struct tally tally;
    size_t first_failure; /* It is `count` if no attempt has failed. */
};

struct shrink {
    struct shrink_setup setup;
    struct failed_run run;
    struct shrinker *shrinker;
    const struct experiment *best; /* It belongs to the shrinker. */
    struct batch batch;
    uint64_t began_ns, cancel_ns, kill_ns, printed_ns, budget_ns, runs;
    bool simulated, improved, is_news, cut_short;
    char obstacle[ERROR_MESSAGE_MAX]; /* why the last candidate that could not run did not */
    char *scratch, *scratch_absolute; /* the directory for real runs */
    int scratch_fd;
};

/* ---- one attempt ----------------------------------------------------------------------------- */

static int write_candidate(const struct shrink *shrink, size_t index, struct text *out,
                           struct error *error)
{
    struct experiment candidate =
        index == BEST ? *shrink->best : shrinker_candidate(shrink->shrinker, index);
    const struct experiment_workload *a = &shrink->run.experiment.workload,
                                     *b = &candidate.workload;
    const char *const keys[] = {"rate", "clients", "keys"};
    const unsigned before[] = {a->rate_per_s, a->clients - a->readers, a->keys};
    const unsigned after[] = {b->rate_per_s, b->clients - b->readers, b->keys};
    char numbers[3][TEXT_DECIMAL_MAX];
    struct experiment_edit edits[3];
    size_t count = 0;
    for (size_t i = 0; i < 3; i++) {
        text_format_decimal(after[i], numbers[i]);
        if (after[i] != before[i])
            edits[count++] = (struct experiment_edit){"workload", keys[i], numbers[i]};
    }
    int code = experiment_write(text_get(&shrink->run.replay), shrink->run.replay.length,
                                &candidate, edits, count, out, error);
    if (index != BEST)
        free(candidate.steps);
    return code;
}

/* Returns the verdict, or NULL with an error. */
static json_t *simulate(const struct shrink *shrink, const struct text *text, uint64_t seed,
                        struct error *error)
{
    struct experiment experiment;
    struct sim_result result = {0};
    struct report report = {.file = "shrunk.yaml"};
    struct sim_setup setup = {.experiment = &experiment,
                              .seed = seed,
                              .arguments = shrink->run.options.extra,
                              .argument_count = shrink->run.options.extra_count};
    if (experiment_parse(text_get(text), text->length, report.file, &experiment, error) < 0 ||
        sim_check(&setup, error) < 0)
        return NULL;
    sim_report_check(&setup, &result, &report);
    return report_verdict_json(&report);
}

/* Returns only if the candidate's file can't be written. */
static void run_for_real(const struct shrink *shrink, const struct text *text, uint64_t number,
                         struct error *error)
{
    struct run_options options = shrink->run.options;
    struct report scratch = {.directory = shrink->scratch, .directory_fd = shrink->scratch_fd};
    struct text file = {0}, out = {0};
    text_append(&out, "%s/%" PRIu64, shrink->scratch, number);
    text_append(&file, "%s.yaml", text_get(&out));
    options.file = text_get(&file);
    options.out = text_get(&out);
    if (report_write_file(&scratch, strrchr(options.file, '/') + 1, text, error) == 0)
        children_become_run(&options);
}

static json_t *run_attempt(void *context, uint64_t number)
{
    const struct shrink *shrink = context;
    const struct attempt *attempt = &shrink->batch.attempts[number];
    struct text text = {0};
    struct error error = {0};
    json_t *verdict = NULL;
    int code = write_candidate(shrink, attempt->candidate, &text, &error);
    if (code == 0 && shrink->simulated)
        verdict = simulate(shrink, &text, attempt->seed, &error);
    else if (code == 0)
        run_for_real(shrink, &text, number, &error);
    return verdict ? verdict : json_pack("{s:s?}", "obstacle", error.message);
}

/* ---- a batch of attempts --------------------------------------------------------------------- */

static json_t *describe(const struct experiment *experiment)
{
    return json_pack("{s:I, s:I, s:i, s:i, s:i}", "faults", (json_int_t)experiment->step_count,
                     "duration_ns", (json_int_t)experiment->duration_ns, "clients",
                     experiment->workload.clients, "keys", experiment->workload.keys, "rate",
                     experiment->workload.rate_per_s);
}

static void print_size(const char *before, const json_t *size)
{
    char duration[UNITS_TEXT_MAX];
    command_print_line(stdout,
                       "%s%" PRIu64 " fault%s in %s, %" PRIu64 " clients, %" PRIu64
                       " operations per second",
                       before, number_of(size, "faults"), number_of(size, "faults") == 1 ? "" : "s",
                       units_format_duration(number_of(size, "duration_ns"), duration),
                       number_of(size, "clients"), number_of(size, "rate"));
}

static void show_progress(void *context)
{
    struct shrink *shrink = context;
    uint64_t now_ns = monotonic_now_ns();
    char before[80];
    if (shrink->setup.quiet ||
        now_ns - shrink->printed_ns < (shrink->is_news ? PROGRESS_NS : REMINDER_NS))
        return;
    json_t *size = describe(shrink->best);
    snprintf(before, sizeof(before), "shrinking for %llu s: ",
             (unsigned long long)((now_ns - shrink->began_ns) / NS_PER_S));
    print_size(before, size);
    fflush(stdout);
    json_decref(size);
    shrink->printed_ns = now_ns;
    shrink->is_news = false;
}

static uint64_t next_attempt(void *context, uint64_t number, size_t running)
{
    const struct shrink *shrink = context;
    /* A real repetition is not begun if the time limit would certainly cut it off. */
    bool fits = !shrink->batch.runs_all || shrink->simulated ||
                monotonic_now_ns() + shrink->best->duration_ns < shrink->cancel_ns;
    (void)running;
    if (number == shrink->batch.count || !fits)
        return 0;
    return children_timeout_ns(shrink->best, &shrink->run.options);
}

static bool take_attempt(void *context, struct run_result *result)
{
    struct shrink *shrink = context;
    struct batch *batch = &shrink->batch;
    const char *obstacle = string_of(result->verdict, "obstacle");
    if (result->cancelled)
        return false;
    batch->tally.runs++;
    if (run_result_find_failure(result->verdict, shrink->best->expectations->text)) {
        if (batch->tally.failures++ == 0)
            batch->first_failure = result->number;
    } else if (*obstacle) {
        snprintf(shrink->obstacle, sizeof(shrink->obstacle), "%s", obstacle);
    }
    return batch->runs_all || !batch->tally.failures;
}

static void run_batch(struct shrink *shrink, bool runs_all)
{
    struct batch *batch = &shrink->batch;
    batch->runs_all = runs_all;
    batch->tally = (struct tally){0};
    batch->first_failure = batch->count;
    children_run(&(struct planner){.context = shrink,
                                   .next = next_attempt,
                                   .work = run_attempt,
                                   .take = take_attempt,
                                   .show_progress = show_progress,
                                   .jobs = shrink->setup.jobs,
                                   .cancel_ns = shrink->cancel_ns,
                                   .kill_ns = shrink->kill_ns});
    shrink->cut_short |= signals_count() || monotonic_now_ns() >= shrink->cancel_ns;
    if (shrink->scratch)
        directory_discard(shrink->scratch_fd, shrink->scratch_absolute, true);
}

/* Runs one candidate several times. In the simulator, the seeds count up from its own plus skip. */
static struct tally repeat(struct shrink *shrink, size_t candidate, unsigned skip, unsigned count)
{
    shrink->batch.count = 0;
    for (unsigned i = 0; i < count; i++)
        ARRAY_APPEND(shrink->batch.attempts, shrink->batch.count,
                     ((struct attempt){candidate, (shrink->best->seed + skip + i) & INT64_MAX}));
    run_batch(shrink, true);
    return shrink->batch.tally;
}

/* ---- the strategy ---------------------------------------------------------------------------- */

static void append_command(const struct shrink *shrink, const char *file, struct text *out)
{
    report_append_command(&(struct report){.experiment = shrink->best,
                                           .file = file,
                                           .seed = shrink->best->seed,
                                           .simulated = shrink->simulated,
                                           .extra_arguments = shrink->run.options.extra,
                                           .extra_count = shrink->run.options.extra_count},
                          out);
}

static int save(const struct shrink *shrink, struct error *error)
{
    struct report run = {.directory = shrink->setup.directory,
                         .directory_fd = shrink->run.directory_fd};
    struct text text = {0};
    text_append(&text, "# Sever shrank a failed run to this experiment. To reproduce it:\n#   ");
    append_command(shrink, "shrunk.yaml", &text);
    text_append(&text, "\n");
    int code = write_candidate(shrink, BEST, &text, error);
    code = code < 0 ? code : report_write_file(&run, "shrunk.yaml", &text, error);
    text_free(&text);
    return code;
}

/* Lists the attempts for the candidates from `first` on, as far as the budget reaches. */
static void plan(struct shrink *shrink, size_t first, bool is_retry)
{
    bool simulated = shrink->simulated;
    unsigned rounds = !is_retry ? 1 : simulated ? SIMULATED_ATTEMPTS - 1 : REAL_ATTEMPTS - 1;
    size_t count = shrinker_count(shrink->shrinker);
    shrink->batch.count = 0;
    for (size_t i = first; i < count * rounds; i++) {
        if (is_retry && !shrinker_changes_faults(shrink->shrinker, i % count))
            continue;
        if (simulated && shrink->batch.count >= shrink->budget_ns / shrink->best->duration_ns)
            break;
        uint64_t seed =
            is_retry && simulated ? shrink->runs + shrink->batch.count : shrink->best->seed;
        /* While the steps name nodes, every later candidate depends on who wins the election. */
        bool insists = !simulated && !is_retry && shrinker_names_roles(shrink->shrinker, i);
        for (int n = insists ? REAL_ATTEMPTS : 1; n > 0; n--)
            ARRAY_APPEND(shrink->batch.attempts, shrink->batch.count,
                         ((struct attempt){i % count, seed}));
    }
}

/* A shorter or lighter real run must fail twice, or the result would rarely reproduce. */
static bool needs_confirmation(const struct shrink *shrink, size_t index)
{
    struct experiment candidate = shrinker_candidate(shrink->shrinker, index);
    free(candidate.steps);
    return !shrink->simulated && (candidate.duration_ns < shrink->best->duration_ns ||
                                  !shrinker_changes_faults(shrink->shrinker, index));
}

/* Accepts the first candidate of the sweep that fails. Returns 1, or 0 if none does. */
static int advance(struct shrink *shrink, bool is_retry, struct error *error)
{
    const struct batch *batch = &shrink->batch;
    for (size_t first = 0;;) {
        plan(shrink, first, is_retry);
        run_batch(shrink, false);
        size_t used = batch->first_failure + (batch->tally.failures > 0);
        shrink->runs += shrink->simulated && !shrink->cut_short ? used : batch->tally.runs;
        shrink->budget_ns -= shrink->simulated ? used * shrink->best->duration_ns : 0;
        shrink->cut_short |= shrink->budget_ns < shrink->best->duration_ns;
        if (!batch->tally.failures)
            return 0;
        struct attempt found = batch->attempts[batch->first_failure];
        if (needs_confirmation(shrink, found.candidate))
            shrink->runs += repeat(shrink, found.candidate, 0, 1).runs;
        if (batch->tally.failures) {
            shrinker_accept(shrink->shrinker, found.candidate, found.seed);
            shrink->improved = shrink->is_news = true;
            int code = save(shrink, error);
            return code < 0 ? code : 1;
        }
        first = found.candidate + 1;
    }
}

static int minimize(struct shrink *shrink, struct error *error)
{
    int code = 1;
    while (code > 0) {
        bool progress = false;
        shrinker_begin_sweep(shrink->shrinker);
        while ((code = advance(shrink, false, error)) > 0)
            progress = true;
        if (code == 0)
            code = progress ? 1 : advance(shrink, true, error);
    }
    return code;
}

/* Measures how often the result fails with real processes. A candidate can be accepted by luck, so
 * earlier results are tried until one fails in most of its runs. It keeps the most reliable. */
static int confirm(struct shrink *shrink, struct tally *tally, struct error *error)
{
    struct tally trial = {.runs = REAL_ATTEMPTS};
    size_t chosen = 0;
    for (size_t back = 0; trial.runs == REAL_ATTEMPTS && 2 * trial.failures < trial.runs &&
                          shrinker_go_back(shrink->shrinker, back);
         back++) {
        trial = repeat(shrink, BEST, 0, REAL_ATTEMPTS);
        shrink->runs += trial.runs;
        if (back == 0 || trial.failures > tally->failures) {
            *tally = trial;
            chosen = back;
        }
    }
    shrink->runs -= tally->runs;
    shrinker_go_back(shrink->shrinker, chosen);
    int code = chosen ? save(shrink, error) : 0;
    if (code < 0)
        return code;
    trial = repeat(shrink, BEST, 0, REAL_REPETITIONS - REAL_ATTEMPTS);
    tally->runs += trial.runs;
    tally->failures += trial.failures;
    return 0;
}

/* ---- the beginning and the end --------------------------------------------------------------- */

static int prepare(struct shrink *shrink, struct error *error)
{
    struct shrink_setup *setup = &shrink->setup;
    struct failed_run *run = &shrink->run;
    struct text path = {0};
    int code = failed_run_read(setup->directory, setup->expectation, run, error);
    if (code < 0)
        return code;
    struct experiment experiment = run->experiment;
    experiment.expectation_count = 1;
    shrink->shrinker = shrinker_create(&experiment, run->roles, run->role_count,
                                       run->options.simulated ? 0 : REAL_FAULT_MIN_NS);
    shrink->best = shrinker_best(shrink->shrinker);
    shrink->simulated = run->options.simulated;
    if (experiment.cluster.network == EXPERIMENT_ADOPT)
        setup->jobs = 1; /* All runs would share the adopted nodes. */
    else if (!setup->jobs)
        setup->jobs = children_default_jobs(shrink->simulated);
    setup->time_ns = setup->time_ns || shrink->simulated ? setup->time_ns : REAL_TIME_NS;
    shrink->budget_ns = setup->time_ns ? UINT64_MAX : SIMULATED_BUDGET * experiment.duration_ns;
    if (shrink->simulated)
        return 0;
    text_append(&path, "%s/try-%d", setup->directory, (int)getpid());
    shrink->scratch_fd =
        directory_make(text_get(&path), NULL, &shrink->scratch, &shrink->scratch_absolute, error);
    text_free(&path);
    return shrink->scratch_fd < 0 ? shrink->scratch_fd : 0;
}

static void summarize(const struct shrink *shrink, const struct tally *tally, json_t *summary)
{
    struct text file = {0}, again = {0}, step = {0};
    json_t *timeline = json_array();
    for (size_t i = 0; i < shrink->best->step_count; i++, text_clear(&step)) {
        step_format(&shrink->best->steps[i], &step);
        json_array_append_new(timeline, json_string(text_get(&step)));
    }
    if (shrink->improved) {
        text_append(&file, "%s/shrunk.yaml", shrink->setup.directory);
        append_command(shrink, text_get(&file), &again);
    }
    json_object_update_new(
        summary,
        json_pack("{s:s, s:b, s:b, s:o, s:I, s:o, s:I, s:I, s:I, s:o?, s:o?, s:o?}", "expectation",
                  shrink->best->expectations->text, "simulated", shrink->simulated, "reproduced",
                  shrink->improved, "after", describe(shrink->best), "seed",
                  (json_int_t)shrink->best->seed, "timeline", timeline, "runs",
                  (json_int_t)shrink->runs, "repetitions", (json_int_t)tally->runs, "failures",
                  (json_int_t)tally->failures, "file", json_string(file.data), "again",
                  json_string(again.data), "obstacle",
                  !shrink->improved && *shrink->obstacle ? json_string(shrink->obstacle) : NULL));
    text_free(&file);
    text_free(&again);
    text_free(&step);
}

/* Lets the runs go on for this many quarters of the time limit. The end of the limit is reserved
 * for cleaning up, and a run that takes too long for that is killed. An adopted cluster outlives
 * its run, which must therefore be allowed to undo its faults. */
static void allow_time(struct shrink *shrink, unsigned quarters)
{
    uint64_t time_ns = shrink->setup.time_ns;
    uint64_t cleanup_ns = time_ns / 10 < CLEANUP_MAX_NS ? time_ns / 10 : CLEANUP_MAX_NS;
    uint64_t share_ns = quarters < 4 ? time_ns / 4 * quarters : time_ns - cleanup_ns;
    shrink->cancel_ns = time_ns ? shrink->began_ns + share_ns : UINT64_MAX;
    if (time_ns && shrink->best->cluster.network != EXPERIMENT_ADOPT)
        shrink->kill_ns = shrink->began_ns + time_ns - cleanup_ns / 2;
}

/* The last quarter of a time limit is left for measuring how often the result fails. */
static int perform(struct shrink *shrink, json_t **summary, struct error *error)
{
    bool simulated = shrink->simulated;
    struct tally tally = {0};
    *summary = json_pack("{s:o}", "before", describe(shrink->best));
    allow_time(shrink, 3);
    int code = minimize(shrink, error);
    json_object_set_new(*summary, "complete", json_boolean(!shrink->cut_short));
    allow_time(shrink, 4);
    /* If no candidate has failed, the result is the original, provided that it fails again. */
    if (code == 0 && !simulated)
        code = confirm(shrink, &tally, error);
    else if (code == 0 && !shrink->improved)
        tally = repeat(shrink, BEST, 0, 1);
    if (code == 0 && !shrink->improved && (shrink->improved = tally.failures > 0))
        code = save(shrink, error);
    if (code == 0 && simulated && shrink->improved)
        tally = repeat(shrink, BEST, 1, SIMULATED_REPETITIONS);
    summarize(shrink, &tally, *summary);
    return code;
}

json_t *shrink_run(const struct shrink_setup *setup)
{
    struct error error = {0};
    struct shrink shrink = {.setup = *setup, .scratch_fd = -1};
    json_t *summary = NULL;
    shrink.began_ns = shrink.printed_ns = monotonic_now_ns();
    int code = prepare(&shrink, &error);
    signals_catch(true);
    if (code == 0)
        code = perform(&shrink, &summary, &error);
    if (shrink.scratch_fd >= 0) {
        directory_discard(shrink.scratch_fd, shrink.scratch_absolute, false);
        close(shrink.scratch_fd);
    }
    signals_catch(false);
    if (shrink.shrinker)
        shrinker_destroy(shrink.shrinker);
    failed_run_free(&shrink.run);
    free(shrink.batch.attempts);
    free(shrink.scratch);
    free(shrink.scratch_absolute);
    if (code == 0)
        return summary;
    command_print_error(&error);
    json_decref(summary);
    return NULL;
}

void shrink_print(const json_t *summary)
{
    const json_t *timeline = json_object_get(summary, "timeline");
    const char *expectation = string_of(summary, "expectation");
    uint64_t failures = number_of(summary, "failures"),
             repetitions = number_of(summary, "repetitions");
    if (!json_is_true(json_object_get(summary, "reproduced"))) {
        command_print_line(stdout, "not shrunk: '%s' did not fail again in %" PRIu64 " runs",
                           expectation, number_of(summary, "runs") + repetitions);
        if (*string_of(summary, "obstacle"))
            command_print_line(stdout, "last error: %s", string_of(summary, "obstacle"));
        if (!json_is_true(json_object_get(summary, "complete")))
            command_print_line(stdout, "the work was cut short: try again with a longer --time");
        return;
    }
    print_size("before:  ", json_object_get(summary, "before"));
    print_size("shrunk:  ", json_object_get(summary, "after"));
    for (size_t i = 0; i < json_array_size(timeline); i++)
        command_print_line(stdout, "  - %s", json_string_value(json_array_get(timeline, i)));
    if (!repetitions)
        command_print_line(stdout, "result:  '%s' failed, but no time was left to repeat that",
                           expectation);
    else if (json_is_true(json_object_get(summary, "simulated")))
        command_print_line(stdout,
                           "result:  '%s' fails with seed %" PRIu64 ", and with %" PRIu64
                           " of %" PRIu64 " other seeds",
                           expectation, number_of(summary, "seed"), failures, repetitions);
    else
        command_print_line(stdout,
                           "result:  '%s' failed in %" PRIu64 " of %" PRIu64 " further runs",
                           expectation, failures, repetitions);
    command_print_line(stdout, "effort:  %" PRIu64 " runs%s", number_of(summary, "runs"),
                       json_is_true(json_object_get(summary, "complete"))
                           ? ""
                           : "; sever shrink with a longer --time may remove more");
    command_print_line(stdout, "repeat:  %s", string_of(summary, "again"));
}
