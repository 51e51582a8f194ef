/* Each variation is an ordinary experiment, RUN-DIR/variation-N.yaml, with its results in the
 * directory of the same name. Both are kept only if the variation decides the verdict. Results are
 * taken in order, so in virtual time the verdict does not depend on the number of jobs. */
#include "chaos/search/variations.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/experiment/expect/optional.h"
#include "chaos/experiment/write.h"
#include "chaos/nemesis/variation.h"
#include "chaos/run/directory.h"
#include "chaos/run/guest/virtual_record.h"
#include "chaos/run/project.h"
#include "chaos/search/children.h"
#include "chaos/search/project_view.h"
#include "chaos/search/single.h"
#include "chaos/terminal/signals.h"
#include "chaos/verdict/regression.h"
#include "proxy/base/monotonic.h"

#define NAME_FORMAT "variation-%" PRIu64
enum { NAME_BYTES = 48 };

struct variations {
    struct run_context *context;
    struct experiment recorded; /* This shallow copy of the experiment has the steps to vary. */
    uint64_t began_ns, progress_ns;
    struct verdict_runs *runs;
    struct run_result tally; /* This copy of the main result shows which files have to be kept. */
    bool protects_files;
};

unsigned variations_count(const struct experiment *experiment, const struct run_options *options)
{
    if (!experiment->failure.is_recorded || options->has_seed || options->hold ||
        cluster_mode_of(options->mode)->is_model ||
        cluster_type_of(experiment->cluster.network)->adopts_nodes)
        return 0;
    return options->has_variations ? options->variations
                                   : failure_count_variations(&experiment->failure);
}

/* A shrunk file that omits steps must keep the original's wording, so that its history repeats.
 * Returns the only expectation that such a file has to test, or NULL for any other file. */
static const struct experiment_expectation *find_required(const struct experiment *recorded)
{
    const char *failed = recorded->failure.expectation;
    bool omits = false;
    for (size_t i = 0; i < recorded->step_count; i++)
        omits |= recorded->steps[i].is_omitted;
    for (size_t i = 0; omits && failed && i < recorded->expectation_count; i++)
        if (strcmp(recorded->expectations[i].text, failed) == 0)
            return &recorded->expectations[i];
    return NULL;
}

void variations_prepare(const struct run_context *context, struct verdict_plan *plan)
{
    const struct experiment *experiment = &context->experiment;
    const struct experiment recorded = experiment_use_recording(experiment);
    plan->recorded = experiment->failure;
    plan->required = find_required(&recorded) ? experiment->failure.expectation : NULL;
    plan->variations = variations_count(experiment, &context->options);
}

/* Without recorded steps, a variation is just another seed of the random nemesis. */
[[nodiscard]]
static int write_variation(const struct variations *variations, uint64_t seed, struct text *out,
                           struct error *error)
{
    const struct run_context *context = variations->context;
    const struct experiment *recorded = &variations->recorded;
    struct experiment varied = *recorded;
    if (varied.nemesis.is_random) {
        varied.seed = seed;
        return experiment_write_exact(&context->text, &varied, out, error);
    }
    varied.steps = memory_allocate_zeroed(recorded->step_count + 1, sizeof(*varied.steps));
    varied.step_count = 0;
    for (size_t i = 0; i < recorded->step_count; i++)
        if (!recorded->steps[i].is_omitted)
            varied.steps[varied.step_count++] = recorded->steps[i];
    const struct experiment_expectation *failed = find_required(recorded);
    if (failed)
        optional_relax_others(&varied, failed);
    variation_apply(&varied, seed);
    int code = experiment_write(text_get(&context->text), context->text.length, &varied, NULL, 0,
                                out, error);
    if (failed)
        optional_free(&varied);
    free(varied.steps);
    return code;
}

static uint64_t next_variation(void *argument, uint64_t number, size_t running)
{
    const struct variations *variations = argument;
    (void)running;
    return number < variations->tally.variations.planned ? CHILDREN_NO_LIMIT : 0;
}

static struct run_result run_variation(void *argument, uint64_t number)
{
    const struct variations *variations = argument;
    const struct run_context *context = variations->context;
    const struct report place = {.directory = context->directory,
                                 .directory_fd = context->directory_fd};
    struct run_options options = context->options;
    struct text text = {0}, out = {0}, file = {0};
    struct run_result refusal = {0};
    struct error error = {0};
    text_append(&out, "%s/" NAME_FORMAT, context->directory, number + 1);
    text_append(&file, "%s.yaml", text_get(&out));
    options.out = text_get(&out);
    options.file = text_get(&file);
    options.text = NULL;
    options.protects_files = variations->protects_files;
    options.overrides = (struct experiment_overrides){.stack = options.overrides.stack};
    options.has_seed = true;
    options.seed = (variations->recorded.seed + number + 1) & INT64_MAX;
    int code = write_variation(variations, options.seed, &text, &error);
    if (cluster_mode_of(options.mode)->runs_in_guest)
        virtual_record_append(&options.virtual, NULL, NULL, &text);
    signals_catch(true); /* A signal must not leave half of a file behind. */
    code = code ?: report_write_file(&place, strrchr(options.file, '/') + 1, &text, &error);
    text_free(&text);
    signals_catch(false);
    signals_die();
    if (code == 0)
        single_run_as_child(&options, NULL);
    run_result_set_error(&refusal, error.message);
    return refusal;
}

static void discard(const struct run_context *context, uint64_t number)
{
    struct text path = {0};
    char name[NAME_BYTES];
    snprintf(name, sizeof(name), NAME_FORMAT, number + 1);
    text_append(&path, "%s/%s", context->absolute, name);
    int fd = openat(context->directory_fd, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd >= 0) {
        directory_discard(fd, text_get(&path), false);
        close(fd);
    }
    snprintf(name, sizeof(name), NAME_FORMAT ".yaml", number + 1);
    unlinkat(context->directory_fd, name, 0);
    text_free(&path);
}

static bool take_variation(void *argument, struct child_result *result)
{
    struct variations *variations = argument;
    const struct result_variations *counts = &variations->tally.variations;
    bool counts_now = !result->cancelled && !counts->failures && result->number == counts->runs;
    if (!counts_now || !regression_add(&variations->tally, &result->run))
        discard(variations->context, result->number);
    if (counts_now) {
        verdict_add_run(variations->runs, RUN_VARIATIONS, result->run);
        result->run = (struct run_result){0};
    }
    return !counts->failures;
}

static void show_progress(void *argument)
{
    struct variations *variations = argument;
    const struct result_variations *counts = &variations->tally.variations;
    uint64_t now_ns = monotonic_now_ns();
    char line[80];
    if (now_ns < variations->progress_ns || counts->failures)
        return;
    snprintf(line, sizeof(line), "%" PRIu64 " of %" PRIu64 " variations have run without a failure",
             counts->runs, counts->planned);
    variations->progress_ns = now_ns + run_context_show_progress(variations->context, line,
                                                                 now_ns - variations->began_ns);
}

/* The first run may have adapted a default deadline in another process. */
static void copy_default_deadline(struct run_context *context)
{
    struct experiment *experiment = &context->experiment;
    if (!experiment->has_default_deadline || !context->result.expectation_count)
        return;
    free(experiment->expectations->text);
    experiment->expectations->text =
        memory_copy_text(text_get(&context->result.expectations->text));
}

void variations_run(struct run_context *context, struct verdict_runs *runs, bool shares_files)
{
    copy_default_deadline(context);
    const struct run_options *options = &context->options;
    struct variations variations = {context,
                                    experiment_use_recording(&context->experiment),
                                    monotonic_now_ns(),
                                    monotonic_now_ns() + RUN_PROGRESS_NS,
                                    runs,
                                    run_result_copy(&context->result),
                                    project_view_protects_seeds(context)};
    struct experiment *recorded = &variations.recorded;
    unsigned count = runs->plan.variations;
    recorded->arguments = (struct experiment_words){options->extra, options->extra_count};
    project_describe(context, recorded->paths);
    variations.tally.variations.planned = count;
    event_log_print(&context->event_log, 0, EVENT_LOG_PLAIN,
                    "the failure has not recurred, which may be luck; trying %s (--variations %u)",
                    recorded->nemesis.is_random ? "other seeds"
                                                : "its faults with other seeds and times",
                    count);
    children_run(
        &(struct planner){.context = &variations,
                          .next = next_variation,
                          .work = run_variation,
                          .take = take_variation,
                          .show_progress = show_progress,
                          .jobs = shares_files ? 1 : children_choose_jobs(recorded, options)});
    run_context_show_progress(context, NULL, 0);
    run_result_free(&variations.tally);
    for (size_t i = 0; i < PATHS_COUNT; i++)
        free(recorded->paths[i]);
}
