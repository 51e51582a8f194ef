/* Goes on looking after the table, with an ordinary search of the random faults (random.c).
 *
 * 1. The search ends at the first new finding, or once the time is over and its seeds have ended.
 * 2. A finding is new unless the experiment lists it as a known failure. A crash is also new if no
 *    run of the table had one like it. An outage that a known crash explains is not.
 * 3. The result is one more row. Without a new finding, it has the verdict of the search.
 * 4. Shrinking gets as much time as the search, within limits. If it cannot reproduce the finding,
 *    or is interrupted before that, the seed's own replay stands for it.
 * 5. The seeds use the pool of the table. As there, a result that a saturated machine can explain
 *    counts only after its seed has run again alone. Crashes follow the rules of doubts.c, but
 *    shrinking is the repetition of a segmentation fault or an abort. */
#include "chaos/search/search.h"

#include <inttypes.h>
#include <stdlib.h>

#include "chaos/run/workers.h"
#include "chaos/search/shrink.h"
#include "chaos/terminal/signals.h"
#include "chaos/try/meter.h"
#include "chaos/try/output.h"
#include "chaos/verdict/causes.h"
#include "proxy/base/array.h"
#include "proxy/base/text_file.h"

/* One candidate with a lost write takes about a minute. */
#define SHRINKING_MIN_NS (300 * NS_PER_S)
#define SHRINKING_MAX_NS (600 * NS_PER_S)

struct searcher {
    struct trial *trial;
    struct try_row *row;
    struct table_basis basis;
    json_t *causes;          /* those of the table's runs, as in chaos/verdict/causes.h */
    const char *expectation; /* This is the first one with a new finding, or NULL. */
    struct text directory;   /* the directory of the seed with that finding */
    struct meter meter;
    struct scheduler_clock *clocks; /* There is one for each second. */
    size_t clock_count;
    uint64_t doubted_seed; /* Unless this is 0, that seed has failed, and is running again alone. */
    struct text doubt;     /* the summary of that failure */
    bool is_doubted_crash;
    struct text lone_crash; /* This describes the first crash that has not recurred. */
};

/* ---- new and known findings ------------------------------------------------------------------ */

static void read_causes(const struct trial *trial, unsigned run, json_t *causes)
{
    struct text directory = {0};
    text_append(&directory, "run-%u", run);
    /* Without a journal, every crash is new. */
    json_t *journal = try_read_json(trial, text_get(&directory), "journal.json");
    struct run_result result = run_result_decode(json_object_get(journal, "verdict"));
    const struct result_expectation *lead;
    for (size_t i = 0; (lead = causes_lead_at(&result, i)); i++) {
        json_t *cause = json_object();
        causes_describe(&result, lead, cause);
        json_array_append_new(causes, cause);
    }
    run_result_free(&result);
    json_decref(journal);
    text_free(&directory);
}

static const struct result_expectation *find_new_crash(const json_t *causes,
                                                       const struct run_result *result,
                                                       const struct result_expectation *first)
{
    if (!causes_find_known(causes, result, first))
        return first;
    for (size_t i = 0; i < result->other_crash_count; i++)
        if (!causes_find_known(causes, result, &result->other_crashes[i]))
            return &result->other_crashes[i];
    return NULL;
}

const struct result_expectation *try_find_new(const struct table_basis *basis, const json_t *causes,
                                              const struct run_result *result,
                                              enum finding_class finding)
{
    const struct result_expectation *failure = rows_find_failure(basis->checks, result, finding);
    const struct result_expectation *crash =
        rows_find_failure(basis->checks, result, FINDING_CRASH);
    if (!failure)
        return NULL;
    if (expectations_is_known(basis, finding))
        return failure == crash ? find_new_crash(causes, result, crash) : NULL;
    bool follows_known_crash = crash && basis->is_known[FINDING_CRASH];
    return follows_known_crash && causes_is_lack_of_service(failure) ? NULL : failure;
}

static bool take_failure(struct searcher *searcher, const struct run_result *result)
{
    if (searcher->expectation)
        return false;
    for (enum finding_class i = 0; i < FINDING_CLASSES; i++) {
        const struct result_expectation *failure =
            try_find_new(&searcher->basis, searcher->causes, result, i);
        if (!failure)
            continue;
        text_append(&searcher->row->findings[i], "%s", text_get(&failure->summary));
        if (i == FINDING_CRASH)
            rows_describe_crash(searcher->trial, failure, &searcher->row->crash);
        searcher->expectation =
            searcher->expectation ?: checks_find_expectation(searcher->basis.checks, i);
    }
    if (!searcher->expectation) {
        searcher->trial->search.known_seeds++;
        return false;
    }
    for (enum finding_class i = 0; i < FINDING_CLASSES; i++)
        searcher->trial->search.has_failed[i] =
            rows_find_failure(searcher->basis.checks, result, i);
    searcher->trial->search.seed = result->seed;
    text_append(&searcher->directory, "%s/" TRY_SEARCH_DIRECTORY "/seed-%" PRIu64,
                searcher->trial->directory, result->seed);
    return true;
}

static bool was_saturated(struct searcher *searcher, uint64_t length_ns)
{
    struct scheduler_clock now = meter_read_clock(&searcher->meter);
    size_t first = searcher->clock_count - 1;
    while (first > 0 && searcher->clocks[first].now_ns + length_ns > now.now_ns)
        first--;
    return scheduler_was_saturated(searcher->clocks[first], now);
}

static bool doubts_seed(void *context, const struct run_result *result)
{
    struct searcher *searcher = context;
    enum verdict_outcome outcome = verdict_of_run(result);
    const struct result_expectation *finding = NULL;
    for (enum finding_class i = 0; i < FINDING_CLASSES; i++) {
        const struct result_expectation *failure =
            try_find_new(&searcher->basis, searcher->causes, result, i);
        bool is_program_error = i == FINDING_CRASH && doubts_find_best_state(result) == TRY_FAIL;
        if (failure && (finding_type_of(i)->is_certain || is_program_error))
            return false;
        finding = finding ?: failure;
    }
    bool is_undecided =
        outcome == VERDICT_UNKNOWN ||
        (outcome == VERDICT_CANNOT_RUN && result->run_error_cause != CAUSE_DRAWN_FAULTS);
    if ((!finding && !is_undecided) || !was_saturated(searcher, result->duration_ns))
        return false;
    bool is_known_crash = rows_find_failure(searcher->basis.checks, result, FINDING_CRASH) &&
                          !try_find_new(&searcher->basis, searcher->causes, result, FINDING_CRASH);
    searcher->is_doubted_crash = result->worst_crash.length && !is_known_crash;
    searcher->doubted_seed = finding || searcher->is_doubted_crash ? result->seed : 0;
    text_clear(&searcher->doubt);
    if (searcher->is_doubted_crash)
        text_append(&searcher->doubt, "%s", text_get(&result->worst_crash));
    else if (finding)
        text_append(&searcher->doubt, "%s", text_get(&finding->summary));
    return true;
}

static void end_doubt(struct searcher *searcher)
{
    struct text warning = {0};
    if (searcher->doubted_seed && searcher->is_doubted_crash && !searcher->lone_crash.length)
        text_append(&searcher->lone_crash,
                    "seed %" PRIu64 ": %s. That was on a saturated machine, and did not recur when "
                    "the seed ran alone",
                    searcher->doubted_seed, text_get(&searcher->doubt));
    else if (searcher->doubted_seed && !searcher->expectation)
        text_append(&warning,
                    "seed %" PRIu64 " failed while the machine was saturated, but not when it ran "
                    "alone, so that does not count. The failure was: %s\n",
                    searcher->doubted_seed, text_get(&searcher->doubt));
    outcome_add_warnings(searcher->trial, text_get(&warning));
    searcher->doubted_seed = 0;
    text_free(&warning);
}

static bool take_seed(void *context, const struct run_result *result)
{
    struct searcher *searcher = context;
    struct try_row *row = searcher->row;
    struct finding_tally *writes = &row->tally.kinds[FINDING_LOSS];
    const struct audit_record audit = audit_record_decode(result->audit);
    writes->checked += audit.tally.kinds[FINDING_LOSS].checked;
    for (enum finding_class i = FINDING_FIRST_ANOMALY; i < FINDING_CLASSES; i++)
        row->tally.kinds[i].passing += audit.tally.kinds[i].passing;
    bool is_new = verdict_of_run(result) == VERDICT_FAIL && take_failure(searcher, result);
    end_doubt(searcher);
    if (!is_new)
        return false;
    writes->is_counted = row->findings[FINDING_LOSS].length > 0;
    writes->lasting = writes->is_counted ? audit.tally.kinds[FINDING_LOSS].lasting : 0;
    return true;
}

/* ---- the search ------------------------------------------------------------------------------ */

static void show_progress(void *context, const char *line)
{
    struct searcher *searcher = context;
    struct scheduler_clock clock = meter_read_clock(&searcher->meter);
    if (clock.now_ns >= searcher->clocks[searcher->clock_count - 1].now_ns + NS_PER_S)
        ARRAY_APPEND(searcher->clocks, searcher->clock_count, clock);
    try_show_progress(searcher->trial, line);
}

/* Guests never disturb each other, so they get the default. */
static unsigned choose_jobs(const struct trial *trial)
{
    return trial->options.virtual.is_requested ? trial->options.jobs : trial->clusters;
}

/* The candidates of shrinking never run again alone, so fewer of them run at once. */
static unsigned choose_shrinking_jobs(const struct trial *trial)
{
    unsigned jobs = choose_jobs(trial);
    return trial->options.jobs || jobs <= workers_count() ? jobs : workers_count() + 1;
}

static enum try_state decide(const struct searcher *searcher, const struct run_result *result)
{
    if (searcher->expectation)
        return TRY_FAIL;
    if (signals_count())
        return TRY_PENDING;
    switch (verdict_of_run(result)) {
    case VERDICT_UNKNOWN:
        return TRY_UNKNOWN;
    case VERDICT_CANNOT_RUN:
        return result->run_error_cause == CAUSE_DRAWN_FAULTS ? TRY_SKIPPED : TRY_CANNOT_RUN;
    default:
        return TRY_PASS;
    }
}

static void append_reason(const struct run_result *result, struct text *out)
{
    text_append(out, "seed %" PRIu64, result->seed);
    if (verdict_of_run(result) == VERDICT_CANNOT_RUN) {
        text_append(out, ": %s", run_result_describe_error(result));
        return;
    }
    for (size_t i = 0; i < result->expectation_count; i++) {
        const struct result_expectation *item = &result->expectations[i];
        if (item->verdict == CHECK_UNKNOWN) {
            text_append(out, ": %s: %s", text_get(&item->text), text_get(&item->summary));
            return;
        }
    }
}

static void take_search(struct searcher *searcher, const struct run_result *result)
{
    struct try_row *row = searcher->row;
    struct try_search *search = &searcher->trial->search;
    search->totals = json_incref(result->searched);
    search->duration_ns = result->duration_ns;
    searcher->trial->writes_checked += row->tally.kinds[FINDING_LOSS].checked;
    row->state = decide(searcher, result);
    if (searcher->lone_crash.length && row->state <= TRY_UNKNOWN) {
        row->state = TRY_UNKNOWN;
        text_append(&row->reason, "%s", text_get(&searcher->lone_crash));
    } else if (row->state == TRY_SKIPPED || row->state == TRY_UNKNOWN ||
               row->state == TRY_CANNOT_RUN) {
        append_reason(result, &row->reason);
    }
}

/* Each seed is a fork, and so gets its own copy of the lessons. A guest gets none. */
[[nodiscard]]
static int run_search(struct searcher *searcher, struct error *error)
{
    struct trial *trial = searcher->trial;
    struct text file = {0}, out = {0};
    struct run_result result = {0};
    text_append(&file, "%s/" TRY_RANDOM_NAME ".yaml", trial->directory);
    text_append(&out, "%s/" TRY_SEARCH_DIRECTORY, trial->directory);
    const struct run_options options = {.file = text_get(&file),
                                        .out = text_get(&out),
                                        .results = trial->absolute,
                                        .time_ns = trial->options.search_ns,
                                        .jobs = choose_jobs(trial),
                                        .lessons = &trial->lessons,
                                        .protects_files = true};
    const struct search_caller caller = {
        .context = searcher,
        .take = take_seed,
        .doubts = trial->options.virtual.is_requested ? NULL : doubts_seed,
        .show_progress = show_progress};
    meter_begin(&searcher->meter);
    ARRAY_APPEND(searcher->clocks, searcher->clock_count, meter_read_clock(&searcher->meter));
    trial->progress.has_news = true;
    int code = search_for_caller(&options, &caller, &result, error);
    if (code == 0)
        take_search(searcher, &result);
    run_result_free(&result);
    text_free(&file);
    text_free(&out);
    return code;
}

static uint64_t choose_shrinking_ns(uint64_t search_ns)
{
    if (search_ns < SHRINKING_MIN_NS)
        return SHRINKING_MIN_NS;
    return search_ns < SHRINKING_MAX_NS ? search_ns : SHRINKING_MAX_NS;
}

[[nodiscard]]
static int shrink_finding(struct searcher *searcher, struct error *error)
{
    struct trial *trial = searcher->trial;
    struct try_search *search = &trial->search;
    struct text path = {0};
    const struct shrink_setup setup = {.directory = text_get(&searcher->directory),
                                       .expectation = searcher->expectation,
                                       .time_ns = choose_shrinking_ns(trial->options.search_ns),
                                       .jobs = choose_shrinking_jobs(trial),
                                       .protects_files = true,
                                       .show_progress = show_progress,
                                       .context = searcher};
    trial->progress.has_news = true;
    if (!signals_count())
        search->shrunk = shrink_run(&setup);
    signals_catch(true);
    search_words_append_shrinking(search, &searcher->row->shrinking);
    if (*string_of(search->shrunk, "file"))
        text_append(&path, "%s", string_of(search->shrunk, "file"));
    else
        text_append(&path, "%s/replay.yaml", setup.directory);
    text_append(&searcher->row->again, "sever run ");
    report_append_shell_word(&searcher->row->again, text_get(&path));
    int code = text_file_read(text_get(&path), EXPERIMENT_TEXT_MAX, &search->experiment, error);
    text_free(&path);
    return code;
}

/* Returns why a search could show nothing, or NULL. */
static const char *find_reason_to_skip(const struct trial *trial, bool has_faults)
{
    for (size_t i = 0; i < trial->row_count; i++)
        if (trial->rows[i].fault == TRY_NO_FAULT)
            return "writes vanish even without a fault";
    return has_faults ? NULL : "no fault that it can draw has had a verdict in the table";
}

static void read_story(const struct searcher *searcher)
{
    struct text directory = {0};
    text_append(&directory, TRY_SEARCH_DIRECTORY "/seed-%" PRIu64, searcher->trial->search.seed);
    try_read_story(searcher->trial, text_get(&directory), searcher->row);
    text_free(&directory);
}

[[nodiscard]]
static int search_and_shrink(struct searcher *searcher, struct try_file *file, struct error *error)
{
    struct trial *trial = searcher->trial;
    searcher->basis = file->basis;
    for (size_t i = 0; i < trial->row_count; i++)
        if (trial->rows[i].findings[FINDING_CRASH].length)
            read_causes(trial,
                        trial->rows[i].doubt.has_decided ? trial->rows[i].doubt.run
                                                         : trial->rows[i].run,
                        searcher->causes);
    int code = try_file_write(trial, file, trial->directory_fd, trial->directory, NULL, error);
    code = code ?: run_search(searcher, error);
    if (searcher->expectation)
        read_story(searcher);
    output_print_rows(trial);
    return code == 0 && searcher->expectation ? shrink_finding(searcher, error) : code;
}

void try_search(struct trial *trial)
{
    struct try_file file;
    struct text nemesis = {0};
    struct error error = {0};
    const char *reason = find_reason_to_skip(trial, random_choose(trial, &file, &nemesis));
    struct searcher searcher = {.trial = trial,
                                .row = table_insert_row(trial, trial->row_count, TRY_SEARCH, ""),
                                .causes = json_array()};
    if (reason) {
        searcher.row->state = TRY_SKIPPED;
        text_append(&searcher.row->reason, "%s", reason);
    } else if (search_and_shrink(&searcher, &file, &error) < 0) {
        if (!searcher.expectation)
            searcher.row->state = TRY_CANNOT_RUN;
        text_append(&searcher.row->reason, "%s", error.message);
    }
    output_print_rows(trial);
    trial->is_interrupted = signals_count() > 0;
    if (trial->is_interrupted)
        text_append(&trial->error, "interrupted");
    json_decref(searcher.causes);
    free(searcher.clocks);
    text_free(&searcher.doubt);
    text_free(&searcher.lone_crash);
    text_free(&searcher.directory);
    text_free(&nemesis);
}

void try_free_search(struct try_search *search)
{
    json_decref(search->totals);
    json_decref(search->shrunk);
    text_free(&search->experiment);
}
