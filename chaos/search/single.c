/* This file only performs runs. chaos/verdict/runs.h chooses them, and combines their results. */
#include "chaos/search/single.h"

#include <stdlib.h>

#include "chaos/run/localhost.h"
#include "chaos/run/publish.h"
#include "chaos/search/control.h"
#include "chaos/search/main_run.h"
#include "chaos/search/repeat.h"
#include "chaos/search/variations.h"
#include "chaos/terminal/signals.h"

struct single {
    struct run_context context;
    struct verdict_runs runs;
    struct main_run main;
    struct private_view view;
};

static struct run_result run_main(struct single *single)
{
    main_run_perform(&single->main);
    return run_result_copy(&single->context.result);
}

static struct run_result run_without_stalls(struct single *single)
{
    struct run_context *context = &single->context;
    struct error error = {0};
    event_log_print(&context->event_log, 0, EVENT_LOG_PLAIN,
                    "the run has no verdict; running it again without thread stalls");
    if (main_run_set_aside(&single->main, RUNS_STALLED_DIRECTORY, &error) < 0) {
        struct run_result refusal = report_result(&context->report);
        run_result_set_error(&refusal, error.message);
        return refusal;
    }
    context->experiment.virtual.forbids_stalls = true;
    return run_main(single);
}

/* The context has the result of the main run, which no other run amends. */
static void perform(struct single *single, enum run_purpose purpose)
{
    struct run_context *context = &single->context;
    struct verdict_runs *runs = &single->runs;
    signals_catch(true);
    switch (purpose) {
    case RUN_FIRST:
        verdict_add_run(runs, purpose, run_main(single));
        break;
    case RUN_WITHOUT_STALLS:
        verdict_add_run(runs, purpose, run_without_stalls(single));
        break;
    case RUN_REPEAT:
        verdict_add_run(runs, purpose,
                        repeat_history(context, context->result.record, &runs->differences));
        break;
    case RUN_CONTROL:
    case RUN_BARE_CONTROL:
        verdict_add_run(
            runs, purpose,
            control_run(context, &single->view, &context->result, purpose == RUN_BARE_CONTROL));
        break;
    default:
        /* The variations have stalls again, if the first run had them. */
        context->experiment.virtual.forbids_stalls &= !runs->is_done[RUN_WITHOUT_STALLS];
        variations_run(context, runs, single->view.count > 0);
    }
}

static enum verdict_outcome run_seed(const struct run_options *options, const json_t *known_causes)
{
    struct single single = {.main.context = &single.context};
    struct run_context *context = &single.context;
    if (!run_context_start(context, options))
        return run_context_end(context, VERDICT_CANNOT_RUN);
    control_prepare(context, &single.runs.plan, &single.view);
    variations_prepare(context, &single.runs.plan);
    single.runs.plan.known_causes = known_causes;
    enum run_purpose purpose = RUN_FIRST;
    do
        perform(&single, purpose);
    while (!signals_count() && (purpose = verdict_next_run(&single.runs)) != RUN_NONE);
    run_result_free(&context->result);
    context->result = verdict_combine(&single.runs);
    verdict_runs_free(&single.runs);
    private_view_free(&single.view);
    control_clean_up(context);
    signals_catch(context->holds);
    enum verdict_outcome outcome =
        single.main.was_killed ? VERDICT_CANNOT_RUN : run_publish(context);
    main_run_end(&single.main);
    const struct experiment_cluster *cluster = &context->experiment.cluster;
    if (cluster->localhost || cluster->is_closed || options->protects_files)
        repeat_discard(context, RUN_VIEW_DIRECTORY);
    return run_context_end(context, outcome);
}

enum verdict_outcome single_run(const struct run_options *options)
{
    return run_seed(options, NULL);
}

_Noreturn void single_run_as_child(struct run_options *options, const json_t *known_causes)
{
    options->json = options->is_child = true;
    options->page_port = 0;
    exit((int)run_seed(options, known_causes));
}
