/* Simulates an experiment. The run is printed and checked in the same way as a real one. */
#include <inttypes.h>
#include <stdlib.h>

#include "chaos/run/context.h"
#include "chaos/run/sim/events.h"
#include "chaos/run/sim/heap.h"
#include "chaos/run/sim/logs.h"
#include "chaos/run/sim/report.h"
#include "chaos/sim/world.h"
#include "chaos/terminal/signals.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/units.h"

enum { TURNS_PER_CLOCK_READING = 1024 };

struct sim {
    struct run_context *context;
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
    struct run_context *context = sim->context;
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
             units_format_duration(sim->context->experiment.duration_ns, duration),
             (now_ns - sim->began_ns) / NS_PER_S);
    sim->progress_ns =
        now_ns + run_context_show_progress(sim->context, line, now_ns - sim->began_ns);
}

static struct sim_setup describe(struct run_context *context, uint64_t seed)
{
    return (struct sim_setup){.experiment = &context->experiment,
                              .amendable = &context->experiment,
                              .seed = seed,
                              .arguments = context->options.extra,
                              .argument_count = context->options.extra_count,
                              .stop = signals_stop()};
}

static void release(void *state)
{
    struct sim *sim = state;
    sim_result_free(&sim->result);
    run_sim_logs_free(&sim->logs);
    free(sim);
}

void run_simulate(struct run_context *context)
{
    struct error error = {0};
    struct sim *sim = context->state = memory_allocate_zeroed(1, sizeof(*sim));
    context->release = release;
    sim->context = context;
    sim->began_ns = monotonic_now_ns();
    sim->progress_ns = sim->began_ns + RUN_PROGRESS_NS;
    sim->setup = describe(context, context->report.options.seed);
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
    run_context_conclude(context);
}

struct run_result run_simulate_seed(struct run_context *context, uint64_t seed)
{
    static struct sim_result result; /* The process exits without freeing it. */
    struct error error = {0};
    if (run_context_draw(context, seed, &error) < 0) {
        struct run_result refusal = {0};
        char message[ERROR_MESSAGE_MAX + ERROR_PLACE_MAX];
        run_result_set_error(&refusal, error_text(&error, message, sizeof(message)));
        return refusal;
    }
    struct sim_setup setup = describe(context, seed);
    heap_use_huge_pages();
    run_sim_report_check(&setup, &result, &context->report);
    return report_result(&context->report);
}

int run_prepare_simulation(struct run_context *context, struct error *error)
{
    struct sim_setup setup = describe(context, context->experiment.seed);
    sim_add_default_faults(&context->experiment);
    int code = run_context_check(context, NULL, error);
    return code < 0 ? code : sim_check(&setup, error);
}
