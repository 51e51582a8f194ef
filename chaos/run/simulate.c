/* Runs an experiment in virtual time, for one seed or as a search over many. The result is printed,
 * checked and reported in the same way as that of a real run. */
#include <errno.h>

#include "chaos/run/account.h"
#include "chaos/run/command_support.h"
#include "chaos/run/search.h"
#include "chaos/run/signals.h"
#include "chaos/run/sim_events.h"
#include "chaos/run/sim_logs.h"
#include "chaos/run/verdicts.h"
#include "chaos/run/workers.h"
#include "chaos/sim/sim.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/units.h"

struct sim {
    struct account account;
    struct sim_setup setup;
    struct sim_result result;
    struct sim_logs logs;
    struct search search;
    struct search_result found;
};

/* ---- one seed -------------------------------------------------------------------------------- */

static void play(const struct sim_setup *setup, struct sim_result *result, struct report *report)
{
    struct error error = {0};
    int code = sim_run(setup, result, &error);
    report->seed = setup->seed;
    report->start_ns = result->start_ns;
    report->end_ns = result->end_ns;
    report->history = result->start_ns ? &result->history : NULL;
    report->periods = code == 0 || code == -ECHILD ? &result->periods : NULL;
    report->records = result->records;
    report->record_count = result->record_count;
    report->exits = result->exits;
    report->exit_count = result->exit_count;
    report->roles = memory_copy(result->roles, result->role_count, sizeof(*result->roles));
    report->role_count = result->role_count;
    if (code < 0)
        report_set_run_error(report, &error);
}

static void log_line(void *context, size_t node, uint64_t at_ns, const char *line)
{
    sim_logs_add(context, node, at_ns, line);
}

/* "12s in 25ms" */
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

static enum report_outcome perform(struct sim *sim)
{
    struct account *account = &sim->account;
    struct error error = {0};
    uint64_t began_ns = monotonic_now_ns();
    sim->setup.log = account->directory ? log_line : NULL;
    sim->setup.context = &sim->logs;
    play(&sim->setup, &sim->result, &account->report);
    print_events(sim, monotonic_now_ns() - began_ns);
    if (account->directory && sim_logs_write(&sim->logs, &account->report, &error) < 0)
        report_set_run_error(&account->report, &error);
    return account_close(account);
}

/* ---- many ------------------------------------------------------------------------------------ */

static enum report_outcome play_seed(void *context, uint64_t seed)
{
    const struct sim *sim = context;
    struct sim_setup setup = sim->setup;
    struct sim_result result = {0};
    struct report report = sim->account.report;
    setup.seed = seed;
    play(&setup, &result, &report);
    if (report.history) {
        check_clients(&report);
        check_report(&report, NULL, NULL);
    }
    enum report_outcome outcome = report_decide(&report);
    report_free(&report);
    sim_result_free(&result);
    return outcome;
}

static void print_searching(void *context, double seconds)
{
    struct sim *sim = context;
    event_log_say(&sim->account.event_log, 0, EVENT_LOG_PLAIN, "tried %llu of %llu seeds in %.0f s",
                  (unsigned long long)sim->search.played, (unsigned long long)sim->search.count,
                  seconds);
}

static void *search_main(void *context)
{
    struct sim *sim = context;
    search_seeds(&sim->search, workers_count(), &sim->found);
    return NULL;
}

/* Puts the seed to report into the setup. If all seeds pass, no event log is printed. */
static int search(struct sim *sim, struct error *error)
{
    struct account *account = &sim->account;
    uint64_t first = sim->setup.seed, count = account->options.search;
    atomic_bool late = false; /* stays false, because a search has no time limit */
    if (first > INT64_MAX - count)
        return error_set(
            error, -EINVAL,
            "a search of %llu seeds from %llu exceeds the largest seed: use a lower --seed",
            (unsigned long long)count, (unsigned long long)first);
    sim->search = (struct search){
        .first = first, .count = count, .play = play_seed, .context = sim, .stop = signals_stop()};
    if (!command_run_bounded(search_main, sim, &late, 0, print_searching, sim))
        search_main(sim);
    if (signals_count())
        return error_set(error, -ECANCELED, "interrupted after %llu of %llu seeds",
                         (unsigned long long)sim->search.played, (unsigned long long)count);
    sim->setup.seed = sim->found.seed;
    account->report.first_seed = first;
    account->report.searched = sim->found.searched;
    if (sim->found.outcome == REPORT_PASS)
        account->event_log.out = NULL;
    return 0;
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
    if (code == 0)
        code = account_check(account, NULL, error);
    if (code == 0)
        code = sim_check(&sim->setup, error);
    if (code == 0 && account->options.out)
        code = account_make_directory(account, error);
    if (code < 0)
        return code;
    account_begin(account);
    signals_catch(true);
    return account->options.search ? search(sim, error) : 0;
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
    outcome = command_end_output(outcome);
    account_free(&sim.account);
    sim_result_free(&sim.result);
    sim_logs_free(&sim.logs);
    signals_catch(false);
    signals_close();
    signals_die();
    return outcome;
}
