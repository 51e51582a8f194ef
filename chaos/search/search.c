/* Seeds are started in ascending order, and are counted in that order too: a result waits until all
 * lower seeds have ended. So a simulated search reports the same seed and the same summary for any
 * number of jobs. */
#include "chaos/search/search.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/experiment/variables.h"
#include "chaos/report/render.h"
#include "chaos/report/summaries.h"
#include "chaos/run/publish.h"
#include "chaos/search/children.h"
#include "chaos/search/project_view.h"
#include "chaos/search/seed_log.h"
#include "chaos/search/shrink.h"
#include "chaos/search/single.h"
#include "chaos/search/totals.h"
#include "chaos/terminal/signals.h"
#include "chaos/terminal/terminal.h"
#include "proxy/base/file_tree.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/plain.h"
#include "proxy/base/units.h"

enum { HOPELESS_SEEDS = 5, HOPELESS_LATER_SEEDS = 100 };

struct search {
    struct run_context *context;
    const struct run_options *options;
    const struct cluster_mode_type *mode;
    search_seed_fn *run_seed;
    const struct search_caller *caller; /* This may be NULL. */
    uint64_t first_seed, limit;         /* At most `limit` seeds are tried. */
    uint64_t awaited_seed;              /* the lowest seed whose result has not been taken */
    /* A doubted seed ends one batch of children, and forms the next. */
    uint64_t batch_seed; /* the first seed of the present batch */
    bool has_company, is_doubted, is_repetition;
    uint64_t unstarted; /* This many seeds in a row had a broken test, or no operation. */
    uint64_t began_ns, progress_ns;
    struct totals totals;
    struct seed_log log;
    bool protects_files;
    bool has_ended, gave_up;
    bool is_cluster_broken, is_test_broken; /* These have ended the search early. */
};

/* ---- running the seeds ----------------------------------------------------------------------- */

_Noreturn static void run_real_seed(const struct search *search, uint64_t seed)
{
    const struct run_context *context = search->context;
    struct run_options options = context->options;
    struct text out = {0};
    text_append(&out, "%s/seed-%" PRIu64, context->directory, seed);
    options.out = text_get(&out);
    options.text = text_get(&context->text); /* The file may be edited during a long search. */
    options.seed = seed;
    options.has_seed = true;
    if (options.extra == context->experiment.arguments.items)
        options.extra = NULL; /* This seed may draw other values for them. */
    options.search = options.time_ns = 0;
    options.protects_files = search->protects_files;
    single_run_as_child(&options, search->totals.causes);
}

/* Seeds that are running when the time is up may finish, and the first seed always runs. */
static uint64_t next_seed(void *argument, uint64_t number, size_t running)
{
    const struct search *search = argument;
    uint64_t time_ns = search->options->time_ns;
    uint64_t seed = search->batch_seed + number;
    bool is_late =
        seed > search->first_seed && time_ns && monotonic_now_ns() - search->began_ns >= time_ns;
    (void)running;
    if (search->is_repetition ? number > 0 : is_late || seed - search->first_seed == search->limit)
        return 0;
    if (!search->run_seed)
        return CHILDREN_NO_LIMIT; /* Each run of that seed has its own limit. */
    return run_context_timeout_ns(search->context, seed);
}

static struct run_result work(void *argument, uint64_t number)
{
    const struct search *search = argument;
    if (!search->run_seed)
        run_real_seed(search, search->batch_seed + number);
    return search->run_seed(search->context, search->batch_seed + number);
}

static void discard_files(const struct run_context *context, uint64_t seed)
{
    char name[32];
    snprintf(name, sizeof(name), "seed-%" PRIu64, seed);
    int code = file_tree_empty(context->directory_fd, name);
    if (code < 0 && code != -ENOENT)
        terminal_print_line(stderr, "sever: warning: %s/%s was not removed: %s", context->directory,
                            name, file_tree_describe_error(code));
    unlinkat(context->directory_fd, name, AT_REMOVEDIR);
}

/* A broken setup must not use up the time limit. A fixed number of simulated seeds is cheap, so
 * that search continues. */
static bool is_hopeless(const struct search *search)
{
    uint64_t seeds = search->totals.seeds.count;
    return (!search->mode->has_simulated_time || search->options->time_ns) &&
           search->limit > seeds &&
           search->unstarted ==
               (search->unstarted == seeds ? HOPELESS_SEEDS : HOPELESS_LATER_SEEDS);
}

/* Seeds share an adopted cluster, so later ones would only find what an earlier one has done. */
static bool has_broken_cluster(const struct search *search, const struct run_result *last)
{
    uint64_t seeds = search->totals.seeds.count;
    return cluster_type_of(search->context->experiment.cluster.network)->adopts_nodes &&
           ((last->ends_in_outage && search->limit > seeds) ||
            (search->unstarted && search->unstarted < seeds));
}

/* A real run that was cut short, or was no longer needed, counts if it has failed nevertheless.
 * If a broken test has ended the search, that failure must not still need its control run. */
static bool take_seed(void *argument, struct child_result *result)
{
    struct search *search = argument;
    uint64_t seed = result->run.seed = search->awaited_seed++; /* A crashed run lacks it. */
    enum verdict_outcome outcome = verdict_of_run(&result->run);
    bool real = !search->mode->runs_in_process, failed = outcome == VERDICT_FAIL;
    bool is_doubtful = (search->is_test_broken || search->gave_up) &&
                       (verdict_unproved_parts(&result->run) ||
                        (!result->run.control && verdict_open_suspects(&result->run)));
    bool counts = (!search->has_ended && !result->cancelled) || (real && failed && !is_doubtful);
    const struct search_caller *caller = search->caller;
    bool is_wanted = counts && caller && caller->take(caller->context, &result->run);
    bool keep = counts && totals_add(&search->totals, &result->run);
    bool is_broken =
        outcome == VERDICT_CANNOT_RUN && result->run.run_error_cause == CAUSE_BROKEN_TEST;
    bool has_started = outcome != VERDICT_CANNOT_RUN || (result->run.operations && !is_broken);
    if (counts) {
        search->unstarted = has_started ? 0 : search->unstarted + 1;
        seed_log_add(&search->log, &result->run, search->totals.shows_last);
    }
    if (keep && !caller) {
        if (result->errors.length)
            run_context_show_progress(search->context, NULL, 0);
        fputs(text_get(&result->errors), stderr);
    }
    if (real && !keep && !is_wanted)
        discard_files(search->context, seed);
    search->gave_up |= is_hopeless(search);
    search->is_test_broken |= counts && search->limit > search->totals.seeds.count &&
                              verdict_proves_test_broken(&search->totals.seeds, &result->run);
    search->has_ended |=
        search->gave_up || search->is_test_broken || (failed && !search->options->keep_going);
    search->has_ended |= is_wanted;
    if (counts && !search->has_ended && has_broken_cluster(search, &result->run))
        search->has_ended = search->is_cluster_broken = true;
    return !search->has_ended;
}

/* The seeds behind a doubted one are discarded, and run again later. */
static bool take_or_doubt_seed(void *argument, struct child_result *result)
{
    struct search *search = argument;
    const struct search_caller *caller = search->caller;
    result->run.seed = search->batch_seed + result->number;
    if (!search->is_doubted && search->has_company && !search->has_ended && caller &&
        caller->doubts)
        search->is_doubted = !result->cancelled && caller->doubts(caller->context, &result->run);
    if (!search->is_doubted)
        return take_seed(search, result);
    discard_files(search->context, result->run.seed);
    return false;
}

static void run_batches(struct search *search, const struct planner *planner)
{
    do {
        search->is_repetition = search->is_doubted;
        search->is_doubted = false;
        search->has_company = planner->jobs > 1 && !search->is_repetition;
        search->batch_seed = search->awaited_seed;
        children_run(planner);
    } while ((search->is_doubted || search->is_repetition) && !search->has_ended &&
             !signals_count());
}

static void show_progress(void *argument)
{
    struct search *search = argument;
    const struct run_options *options = search->options;
    uint64_t now_ns = monotonic_now_ns();
    if (now_ns < search->progress_ns && !search->caller)
        return;
    char limit[UNITS_TEXT_MAX];
    struct text line = {0};
    text_append(&line, "tried %" PRIu64, search->totals.seeds.count);
    if (options->search)
        text_append(&line, " of %" PRIu64, options->search);
    text_append(&line, " seed%s in %" PRIu64 " s",
                (options->search ?: search->totals.seeds.count) == 1 ? "" : "s",
                (now_ns - search->began_ns) / NS_PER_S);
    if (options->time_ns)
        text_append(&line, " of %s", units_format_duration(options->time_ns, limit));
    text_append(&line, ": ");
    totals_append_counts(&search->totals, &line);
    bool is_late = options->time_ns && now_ns >= search->began_ns + options->time_ns;
    text_append(&line, "; seed %" PRIu64 " is %s", search->awaited_seed,
                is_late ? "finishing, and no new one starts" : "running");
    if (search->caller)
        search->caller->show_progress(search->caller->context, text_get(&line));
    else
        search->progress_ns = now_ns + run_context_show_progress(search->context, text_get(&line),
                                                                 now_ns - search->began_ns);
    text_free(&line);
}

/* ---- the result ------------------------------------------------------------------------------ */

/* Says why this seed is reported. */
static const char *describe_choice(const struct totals *totals, enum verdict_outcome outcome)
{
    static const char *const found[] = {
        [VERDICT_PASS] = "all pass",
        [VERDICT_FAIL] = "this is the first that fails",
        [VERDICT_CANNOT_RUN] = "none fails, but this one could not be run",
        [VERDICT_UNKNOWN] = "none fails, but this one is unknown",
    };
    if (outcome == VERDICT_PASS && verdict_of_seeds(&totals->seeds).excused)
        return "none fails, but some did not exercise every expectation";
    return found[outcome];
}

/* Says why the search has not finished, or returns NULL. */
static const char *describe_stop(const struct search *search)
{
    if (signals_count())
        return "the search was interrupted";
    if (search->is_cluster_broken)
        return "the cluster no longer works, so the search stopped";
    if (search->is_test_broken)
        return "the test is broken, so the search stopped";
    if (search->gave_up)
        return search->totals.seeds.count > HOPELESS_LATER_SEEDS
                   ? "the last seeds could not be run, so the search stopped"
                   : "none could be run, so the search stopped";
    return NULL;
}

static void warn_of_broken_cluster(const struct search *search, struct run_result *result)
{
    size_t begin = result->warnings.length;
    text_append(&result->warnings,
                "the adopted cluster did not work after seed %" PRIu64 ", and all seeds share it: "
                "repair it, or use 'compose: FILE', which starts a new cluster for each seed\n",
                search->first_seed + search->totals.seeds.count - 1 - search->unstarted);
    text_append(&result->notes, "warning: %s", text_get(&result->warnings) + begin);
    text_append(&search->context->search_summary, "warning: %s",
                text_get(&result->warnings) + begin);
}

static void summarize_briefly(const struct totals *totals, enum verdict_outcome outcome,
                              const char *reason, struct text *out)
{
    struct text counts = {0};
    totals_append_counts(totals, &counts);
    terminal_append_wrapped(out, "seeds:   ", "%" PRIu64 " tried (%s): %s", totals->seeds.count,
                            text_get(&counts), reason);
    if (totals->faults_without_effect && outcome != VERDICT_FAIL)
        text_append(out, "faults:  %" PRIu64 " had no effect\n", totals->faults_without_effect);
    if (!totals->counts[VERDICT_FAIL])
        values_append_untested(&totals->values, out);
    text_free(&counts);
}

void search_summarize(struct run_context *context, const struct totals *totals, uint64_t first_seed,
                      const char *reason, struct run_result *result)
{
    uint64_t seeds = totals->seeds.count;
    reason = reason ?: describe_choice(totals, verdict_of_run(result));
    result->searched =
        json_pack("{s:I, s:I}", "first_seed", (json_int_t)first_seed, "seeds", (json_int_t)seeds);
    json_object_update_new(result->searched, totals_json(totals));
    text_append(&context->search_summary, "%s", text_get(&result->notes));
    if (seeds)
        text_append(&result->notes, "seeds:   %" PRIu64 " tried, starting at %" PRIu64 ": %s\n",
                    seeds, first_seed, reason);
    totals_append_summary(totals, &result->notes);
    summarize_briefly(totals, verdict_of_run(result), reason, &context->search_summary);
}

static void summarize(const struct search *search, struct run_result *result)
{
    const struct totals *totals = &search->totals;
    search_summarize(search->context, totals, search->first_seed, describe_stop(search), result);
    if (search->is_cluster_broken)
        warn_of_broken_cluster(search, result);
    if (search->mode->runs_in_process)
        return;
    char *directory = plain_copy(search->context->directory, PLAIN_LINE);
    json_object_set_new(result->searched, "directory", json_string(directory));
    if (totals->counts[VERDICT_PASS] < totals->seeds.count)
        text_append(&result->notes, "kept:    %s/seed-N, for the first %d seeds of each cause\n",
                    directory, TOTALS_EXAMPLES);
    free(directory);
}

/* An interrupted search can only fail. It otherwise reports the seed that was cut short. */
static struct run_result choose(const struct search *search)
{
    struct run_result result = totals_choose(&search->totals);
    if (signals_count() && verdict_of_run(&result) != VERDICT_FAIL) {
        run_result_free(&result);
        result.seed = search->first_seed + search->totals.seeds.count;
        text_append(&result.run_error, "interrupted after %" PRIu64, search->totals.seeds.count);
        if (search->options->search)
            text_append(&result.run_error, " of %" PRIu64, search->options->search);
        text_append(&result.run_error, " seeds");
    }
    if (search->is_cluster_broken && verdict_of_run(&result) == VERDICT_PASS)
        run_result_set_error(&result, "the adopted cluster no longer works");
    search->context->report.options.seed = result.seed;
    variables_assign_draws(&search->context->experiment, result.seed);
    if (verdict_of_run(&result) == VERDICT_CANNOT_RUN && !result.run_error.length)
        run_result_set_error(&result, run_result_describe_error(&result));
    if (result.expectation_count)
        return result;
    struct run_result unchecked = report_result(&search->context->report);
    run_result_set_error(&unchecked, run_result_describe_error(&result));
    run_result_free(&result);
    return unchecked;
}

static struct run_result run_seeds(struct run_context *context, search_seed_fn *run_seed,
                                   const struct search_caller *caller)
{
    const struct experiment *experiment = &context->experiment;
    const struct run_options *options = &context->options;
    struct search search = {
        .context = context,
        .options = options,
        .mode = cluster_mode_of(options->mode),
        .run_seed = run_seed,
        .caller = caller,
        .protects_files = project_view_protects_seeds(context),
        .totals.values = {.draws = experiment->draws, .count = experiment->draw_count},
        .log = seed_log_create(context),
        .first_seed = experiment->seed,
        .awaited_seed = experiment->seed,
        .limit = options->search ? options->search : (uint64_t)INT64_MAX + 1 - experiment->seed,
        .began_ns = monotonic_now_ns(),
        .progress_ns = monotonic_now_ns() + RUN_PROGRESS_NS,
    };
    struct planner planner = {.context = &search,
                              .next = next_seed,
                              .work = work,
                              .take = take_or_doubt_seed,
                              .show_progress = show_progress,
                              .jobs = children_choose_jobs(experiment, options)};
    if (!search.mode->runs_in_process)
        event_log_print(&context->event_log, 0, EVENT_LOG_PLAIN,
                        "%s: searching from seed %" PRIu64 ", %u at a time, files in %s",
                        experiment->name, experiment->seed, planner.jobs, context->directory);
    run_batches(&search, &planner);
    seed_log_finish(&search.log, describe_stop(&search));
    run_context_show_progress(context, NULL, 0);
    struct run_result result = choose(&search);
    summarize(&search, &result);
    result.duration_ns = monotonic_now_ns() - search.began_ns;
    totals_free(&search.totals);
    return result;
}

struct run_result search_seeds(struct run_context *context, search_seed_fn *run_seed)
{
    return run_seeds(context, run_seed, NULL);
}

/* ---- the reports ----------------------------------------------------------------------------- */

static void name_page(struct run_context *context)
{
    if (!context->directory)
        return;
    char *directory = plain_copy(context->directory, PLAIN_LINE);
    json_object_set_new(context->result.searched, "page", json_sprintf("%s/index.html", directory));
    text_append(&context->result.notes, "summary: %s/index.html\n", directory);
    free(directory);
}

/* The JUnit file has already stated the verdict, so a missing page does not change it. */
static void write_page(struct run_context *context)
{
    struct error error = {0};
    json_t *result = run_result_encode(&context->result);
    if (report_write_search(&context->report, result, &error) < 0)
        terminal_print_error(&error);
    else
        name_page(context);
    json_decref(result);
}

/* The seeds have their own directories, so the search adds only its JUnit file and its page. */
static void write_reports(struct run_context *context)
{
    struct run_result *result = &context->result;
    struct text junit = {0};
    struct error error = {0};
    char message[ERROR_MESSAGE_MAX + ERROR_PLACE_MAX];
    run_release_space(context);
    render_junit(result, &junit);
    if (context->directory &&
        report_write_file(&context->report, "junit.xml", &junit, &error) < 0) {
        terminal_print_error(&error);
        run_result_set_error(result, error_text(&error, message, sizeof(message)));
    }
    text_free(&junit);
    if (context->directory)
        write_page(context);
}

enum verdict_outcome search_publish(struct run_context *context)
{
    write_reports(context);
    return run_publish_verdict(context);
}

int search_for_caller(const struct run_options *options, const struct search_caller *caller,
                      struct run_result *result, struct error *error)
{
    struct run_context context = {0};
    struct run_options silent = *options;
    silent.json = silent.is_child = silent.keep_going = true;
    signals_close(); /* The context opens them again. */
    int code = run_context_prepare(&context, &silent, error);
    signals_catch(true);
    if (code == 0) {
        context.result = run_seeds(&context, NULL, caller);
        write_reports(&context);
        *result = run_result_copy(&context.result);
    }
    run_context_free(&context);
    return code;
}

/* Shrinking needs a run directory, so it makes one if there is none. */
static bool prepare_shrinking(struct run_context *context)
{
    struct error error = {0};
    if (!context->directory && run_context_make_directory(context, &error) < 0) {
        terminal_print_error(&error);
        return false;
    }
    context->report.directory = context->directory;
    context->report.directory_fd = context->directory_fd;
    return true;
}

/* A simulated seed keeps no files, so it is simulated again. The full text shows the verdict
 * before the shrinking begins, whereas JSON and the short form include its result. */
static enum verdict_outcome repeat_and_publish(struct run_context *context, struct run_result found)
{
    const struct run_options *options = &context->options;
    enum verdict_outcome outcome = verdict_of_run(&found);
    bool shrinks = outcome == VERDICT_FAIL && options->shrinks && prepare_shrinking(context);
    bool is_brief = run_is_brief(options), prints_last = is_brief || options->json;
    if (is_brief && shrinks && !options->quiet)
        terminal_print_line(stdout, "Seed %" PRIu64 " fails, and is being shrunk.", found.seed);
    if (outcome == VERDICT_PASS || is_brief)
        context->event_log.out = NULL;
    run_perform(context);
    context->result.searched = json_incref(found.searched);
    text_append(&context->result.notes, "%s", text_get(&found.notes));
    name_page(context);
    run_result_free(&found);
    run_publish_files(context);
    if (!prints_last)
        outcome = run_publish_verdict(context);
    if (shrinks && !signals_count())
        context->result.shrunk =
            shrink_run(&(struct shrink_setup){.directory = context->directory,
                                              .jobs = options->jobs,
                                              .quiet = options->json || options->quiet});
    if (context->result.shrunk)
        run_publish_files(context);
    if (prints_last)
        return run_publish_verdict(context);
    if (context->result.shrunk)
        shrink_print(context->result.shrunk);
    return outcome;
}

enum verdict_outcome search_run(const struct run_options *options)
{
    struct run_context context = {0};
    if (!run_context_start(&context, options))
        return run_context_end(&context, VERDICT_CANNOT_RUN);
    bool runs_in_process = cluster_mode_of(options->mode)->runs_in_process;
    struct run_result found = search_seeds(&context, runs_in_process ? run_simulate_seed : NULL);
    /* A seed that was not checked may have crashed or hung, which would happen again. */
    if (runs_in_process && !signals_count() && found.expectations->is_checked &&
        run_context_draw(&context, found.seed, &(struct error){0}) == 0)
        return run_context_end(&context, repeat_and_publish(&context, found));
    if (context.directory && !found.directory.length)
        text_append(&found.directory, "%s", context.directory);
    context.result = found;
    return run_context_end(&context, search_publish(&context));
}
