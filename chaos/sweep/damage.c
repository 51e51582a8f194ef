#include "chaos/sweep/damage.h"

#include <errno.h>
#include <poll.h>

#include "chaos/sweep/render.h"
#include "chaos/terminal/terminal.h"
#include "proxy/base/units.h"

enum { RETRY_MS = 500 };

/* The start of a new server has already waited for the recovery. */
static bool blame_point(struct sweep *sweep)
{
    const struct sweep_runner *runner = &sweep->runner;
    struct sweep_cell *cell = sweep->failed_cell;
    if (!cell || !cell->run || !runner->broken_since_ns)
        return false;
    bool crashes_again = runner->outcome == SWEEP_CRASH && cell->is_proven;
    bool fails_again =
        runner->outcome == SWEEP_FAILED && sweep_has_succeeded(&runner->endings[SWEEP_SETUP]);
    if (!fails_again && !crashes_again)
        return false;
    cell->outcome = sweep->failed_outcome;
    return true;
}

/* A failed setup says nothing about the command. */
static bool is_command_broken(const struct sweep *sweep)
{
    return sweep->suspect_count && sweep_has_succeeded(&sweep->runner.endings[SWEEP_SETUP]);
}

/* Any fault since the last success may be the cause, so the finding belongs to no single point. */
static bool blame_suspects(struct sweep *sweep)
{
    struct sweep_result *result = &sweep->result;
    struct text *reason = &sweep->runner.reason;
    uint64_t recovery_ns = sweep_find_recovery_ns(result, SWEEP_WAIT_IN_FULL);
    char time[UNITS_TEXT_MAX];
    if (!is_command_broken(sweep))
        return false;
    terminal_print_line(
        stderr,
        "sever: the command fails without a fault, so it is repeated for up to %s (--recovery).",
        units_format_duration(recovery_ns, time));
    size_t failed_run = result->runs;
    sweep_runner_keep_logs(&sweep->runner, failed_run);
    for (uint64_t end_ns = monotonic_now_ns() + recovery_ns; monotonic_now_ns() < end_ns;) {
        poll(NULL, 0, RETRY_MS);
        if (sweep_run_control(sweep, &(struct error){0}) != -ECANCELED ||
            !is_command_broken(sweep)) {
            terminal_print_line(
                stderr, "sever: the output of the failed run is in %zu-command.log.", failed_run);
            return false;
        }
    }
    text_append(reason, " in every run after ");
    sweep_render_point(result, sweep->first_suspect, reason);
    result->final_test =
        sweep->suspect_count == 1 ? "after that point" : "after that point or a later one";
    sweep_note_failure(sweep, &result->final);
    result->final.outcome = SWEEP_NO_RECOVERY;
    return true;
}

bool sweep_report_damage(struct sweep *sweep)
{
    bool has_server = sweep->result.options->server != NULL;
    bool is_finding = has_server ? blame_point(sweep) : blame_suspects(sweep);
    if (is_finding)
        text_append(
            &sweep->result.notes,
            "No run has worked since a fault%s, so the sweep has ended.\n"
            "The fault has probably left something behind in a service, such as a lock.\n"
            "If the command has used up a stock or a quota instead, let --setup restore that.\n",
            has_server ? ", even with a new server" : "");
    return is_finding;
}
