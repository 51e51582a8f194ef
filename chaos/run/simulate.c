/* Runs an experiment in virtual time, for one seed or as a search over many. The result is printed,
 * checked and reported in the same way as that of a real run. */
#include <inttypes.h>

#include "chaos/run/account.h"
#include "chaos/run/command_support.h"
#include "chaos/run/out_of_memory.h"
#include "chaos/run/search.h"
#include "chaos/run/signals.h"
#include "chaos/run/sim_events.h"
#include "chaos/run/sim_logs.h"
#include "chaos/run/sim_report.h"
#include "chaos/run/totals.h"
#include "chaos/sim/world.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/units.h"

enum { TURNS_PER_CLOCK_READING = 1024 };

struct sim {
    struct account account;
    struct sim_setup setup;
    struct sim_result result;
    struct sim_logs logs;
    uint64_t began_ns, progress_ns, turns; /* for the progress line */
};

static void log_line(void *context, size_t node, uint64_t at_ns, const char *line)
{
    sim_logs_add(context, node, at_ns, line);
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
    struct account *account = &sim->account;
    const struct experiment *experiment = &account->experiment;
    struct event_printer printer = {.event_log = &account->event_log, .experiment = experiment};
    struct text speed = {0};
    if (sim->result.start_ns)
        append_speed(experiment, took_ns, &speed);
    event_log_say(
        &account->event_log, 0, EVENT_LOG_PLAIN, "%s: seed %llu, %zu node%s, simulated%s%s%s",
        experiment->name, (unsigned long long)sim->setup.seed, experiment->cluster.node_count,
        experiment->cluster.node_count == 1 ? "" : "s", text_get(&speed),
        account->directory ? ", files in " : "", account->directory ? account->directory : "");
    sim_events_print(&printer, &sim->result);
    text_free(&speed);
}

/* This runs in a child process, for one seed of a search. */
static json_t *simulate_seed(void *context, uint64_t seed)
{
    struct sim *sim = context;
    sim->setup.seed = seed;
    sim_report_check(&sim->setup, &sim->result, &sim->account.report);
    return totals_describe_run(&sim->account.report);
}

/* This is called after each turn of a node, so it reads the real clock only occasionally. */
static void show_progress(void *context, const struct sim_node *node)
{
    struct sim *sim = context;
    char line[128], duration[UNITS_TEXT_MAX];
    if (++sim->turns % TURNS_PER_CLOCK_READING || monotonic_now_ns() < sim->progress_ns)
        return;
    uint64_t now_ns = monotonic_now_ns(), start_ns = sim->result.start_ns;
    snprintf(line, sizeof(line), "simulated %" PRIu64 " s of %s in %" PRIu64 " s",
             start_ns ? (sim_now(node->world) - start_ns) / NS_PER_S : 0,
             units_format_duration(sim->account.experiment.duration_ns, duration),
             (now_ns - sim->began_ns) / NS_PER_S);
    sim->progress_ns = now_ns + account_show_progress(&sim->account, line, now_ns - sim->began_ns);
}

static enum report_outcome perform(struct sim *sim)
{
    struct account *account = &sim->account;
    struct error error = {0};
    int searched =
        run_is_search(&account->options) ? search_run(account, simulate_seed, sim) : SEARCH_REPLAY;
    if (searched != SEARCH_REPLAY)
        return (enum report_outcome)searched;
    sim->began_ns = monotonic_now_ns();
    sim->progress_ns = sim->began_ns + ACCOUNT_PROGRESS_NS;
    sim->setup.seed = account->report.options.seed;
    sim->setup.watch = (struct sim_watch){.context = sim, .node = show_progress};
    sim->setup.log = log_line;
    sim->setup.context = &sim->logs;
    sim_report_play(&sim->setup, &sim->result, &account->report);
    account->report.observed.log_texts = sim->logs.lines;
    account->report.observed.logs = sim->logs.marks;
    account_show_progress(account, NULL, 0);
    print_events(sim, monotonic_now_ns() - sim->began_ns);
    if (account->directory && sim_logs_write(&sim->logs, &account->report, &error) < 0)
        report_set_run_error(&account->report, &error);
    return account_close(account);
}

/* ---- the command ----------------------------------------------------------------------------- */

static int prepare(struct sim *sim, struct error *error)
{
    struct account *account = &sim->account;
    int code = account_read(account, error);
    sim->setup = (struct sim_setup){
        .experiment = &account->experiment,
        .seed = account->experiment.seed,
        .arguments = account->options.extra,
        .argument_count = account->options.extra_count,
        .stop = signals_stop(),
    };
    sim_add_default_faults(&account->experiment);
    if (code == 0)
        code = account_check(account, NULL, error);
    if (code == 0)
        code = sim_check(&sim->setup, error);
    if (code == 0)
        code = search_check(account, error);
    if (code == 0 && account->options.out)
        code = account_make_directory(account, error);
    if (code < 0)
        return code;
    account_begin(account);
    out_of_memory_catch(account_close_without_memory, account);
    signals_catch(true);
    return 0;
}

enum report_outcome run_simulation(const struct run_options *options)
{
    struct sim sim = {0};
    struct error error = {0};
    account_open(&sim.account, options);
    enum report_outcome outcome = REPORT_CANNOT_RUN;
    int code = signals_open(&error);
    if (code >= 0)
        code = prepare(&sim, &error);
    if (code < 0)
        account_refuse(&sim.account, &error);
    else
        outcome = perform(&sim);
    out_of_memory_release();
    outcome = command_end_output(outcome);
    account_free(&sim.account);
    sim_result_free(&sim.result);
    sim_logs_free(&sim.logs);
    signals_catch(false);
    signals_close();
    signals_die();
    return outcome;
}
