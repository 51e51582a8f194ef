/* Runs an experiment in virtual time, for one seed or as a search over many. The result is printed,
 * checked and reported in the same way as that of a real run. */
#include <inttypes.h>

#include "chaos/run/context.h"
#include "chaos/run/details.h"
#include "chaos/run/out_of_memory.h"
#include "chaos/run/sim/events.h"
#include "chaos/run/sim/heap.h"
#include "chaos/run/sim/logs.h"
#include "chaos/run/sim/report.h"
#include "chaos/sim/world.h"
#include "chaos/terminal/signals.h"
#include "chaos/terminal/terminal.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/units.h"

enum { TURNS_PER_CLOCK_READING = 1024 };

struct sim {
    struct run_context context;
    struct sim_setup setup;
    struct sim_result result;
    struct sim_logs logs;
    uint64_t began_ns, progress_ns, turns; /* for the progress line */
};

static void log_line(void *argument, size_t node, uint64_t at_ns, const char *line)
{
    run_sim_logs_add(argument, node, at_ns, line);
}

/* Appends the simulated and the real duration, as in ": 12s in 25ms". */
static void append_speed(const struct experiment *experiment, uint64_t took_ns, struct text *out)
{
    char duration[UNITS_TEXT_MAX], took[UNITS_TEXT_MAX];
    text_append(out, ": %s in %s", units_format_duration(experiment->duration_ns, duration),
                units_format_duration(took_ns - took_ns % NS_PER_MS + NS_PER_MS, took));
}

static void print_events(struct sim *sim, uint64_t took_ns)
{
    struct run_context *context = &sim->context;
    const struct experiment *experiment = &context->experiment;
    struct event_printer printer = {.event_log = &context->event_log, .experiment = experiment};
    struct text speed = {0};
    if (sim->result.start_ns)
        append_speed(experiment, took_ns, &speed);
    event_log_print(
        &context->event_log, 0, EVENT_LOG_PLAIN, "%s: seed %llu, %zu node%s, simulated%s%s%s",
        experiment->name, (unsigned long long)sim->setup.seed, experiment->cluster.node_count,
        experiment->cluster.node_count == 1 ? "" : "s", text_get(&speed),
        context->directory ? ", files in " : "", context->directory ? context->directory : "");
    run_sim_events_print(&printer, &sim->result);
    text_free(&speed);
}

/* This runs in a child process, for one seed of a search. */
static json_t *simulate_seed(void *argument, uint64_t seed)
{
    struct sim *sim = argument;
    sim->setup.seed = seed;
    heap_use_huge_pages();
    run_sim_report_check(&sim->setup, &sim->result, &sim->context.report);
    return details_describe_run(&sim->context.report);
}

/* This is called after each turn of a node, so it reads the real clock only occasionally. */
static void show_progress(void *argument, const struct sim_node *node)
{
    struct sim *sim = argument;
    char line[128], duration[UNITS_TEXT_MAX];
    if (++sim->turns % TURNS_PER_CLOCK_READING || monotonic_now_ns() < sim->progress_ns)
        return;
    uint64_t now_ns = monotonic_now_ns(), start_ns = sim->result.start_ns;
    snprintf(line, sizeof(line), "simulated %" PRIu64 " s of %s in %" PRIu64 " s",
             start_ns ? (sim_now(node->world) - start_ns) / NS_PER_S : 0,
             units_format_duration(sim->context.experiment.duration_ns, duration),
             (now_ns - sim->began_ns) / NS_PER_S);
    sim->progress_ns =
        now_ns + run_context_show_progress(&sim->context, line, now_ns - sim->began_ns);
}

static enum verdict_outcome perform(struct sim *sim)
{
    struct run_context *context = &sim->context;
    struct error error = {0};
    int searched = run_is_search(&context->options)
                       ? context->options.search_with(context, simulate_seed, sim)
                       : RUN_REPLAY_SEED;
    if (searched != RUN_REPLAY_SEED)
        return (enum verdict_outcome)searched;
    sim->began_ns = monotonic_now_ns();
    sim->progress_ns = sim->began_ns + RUN_PROGRESS_NS;
    sim->setup.seed = context->report.options.seed;
    sim->setup.watch = (struct sim_watch){.context = sim, .node = show_progress};
    sim->setup.log = log_line;
    sim->setup.context = &sim->logs;
    run_sim_report_play(&sim->setup, &sim->result, &context->report);
    context->report.observed.log_texts = sim->logs.lines;
    context->report.observed.logs = sim->logs.marks;
    run_context_show_progress(context, NULL, 0);
    print_events(sim, monotonic_now_ns() - sim->began_ns);
    if (context->directory && run_sim_logs_write(&sim->logs, &context->report, &error) < 0)
        report_set_run_error(&context->report, &error);
    return run_context_close(context);
}

/* ---- the command ----------------------------------------------------------------------------- */

static int prepare(struct sim *sim, struct error *error)
{
    struct run_context *context = &sim->context;
    int code = run_context_read(context, error);
    sim->setup = (struct sim_setup){
        .experiment = &context->experiment,
        .seed = context->experiment.seed,
        .arguments = context->options.extra,
        .argument_count = context->options.extra_count,
        .stop = signals_stop(),
    };
    sim_add_default_faults(&context->experiment);
    if (code == 0)
        code = run_context_check(context, NULL, error);
    if (code == 0)
        code = sim_check(&sim->setup, error);
    if (code == 0)
        code = run_context_check_search(context, error);
    if (code == 0 && context->options.out)
        code = run_context_make_directory(context, error);
    if (code < 0)
        return code;
    run_context_begin(context);
    out_of_memory_catch(run_context_close_without_memory, context);
    signals_catch(true);
    return 0;
}

enum verdict_outcome run_simulation(const struct run_options *options)
{
    struct sim sim = {0};
    struct error error = {0};
    run_context_open(&sim.context, options);
    enum verdict_outcome outcome = VERDICT_CANNOT_RUN;
    int code = signals_open(&error);
    if (code >= 0)
        code = prepare(&sim, &error);
    if (code < 0)
        run_context_refuse(&sim.context, &error);
    else
        outcome = perform(&sim);
    out_of_memory_release();
    outcome = terminal_end_output(outcome);
    run_context_free(&sim.context);
    sim_result_free(&sim.result);
    run_sim_logs_free(&sim.logs);
    signals_catch(false);
    signals_close();
    signals_die();
    return outcome;
}
