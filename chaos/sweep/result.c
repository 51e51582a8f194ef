#include "chaos/sweep/result.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>

#include "proxy/base/units.h"

enum { STATUS_CURL_TIMED_OUT = 28, STATUS_TIMED_OUT = 124, STATUS_BY_SIGNAL = 128 };

const char *sweep_phase_name(enum sweep_phase phase)
{
    static const char *const names[SWEEP_PHASES] = {"setup", "command", "check", "server"};
    return names[phase];
}

const char *sweep_outcome_name(enum sweep_outcome outcome)
{
    static const char *const names[SWEEP_OUTCOMES] = {
        "-",    "left out", "not reached",  "unconfirmed", "ok",    "clean error",
        "hang", "crash",    "check failed", "no recovery", "failed"};
    return names[outcome];
}

bool sweep_is_finding(enum sweep_outcome outcome)
{
    return outcome >= SWEEP_HANG;
}

bool sweep_is_survival(enum sweep_outcome outcome)
{
    return outcome == SWEEP_OK || outcome == SWEEP_ERROR;
}

/* ---- one run --------------------------------------------------------------------------------- */

bool sweep_has_succeeded(const struct with_exit *ending)
{
    return !ending->timed_out && ending->status == 0;
}

int sweep_shell_status(const struct with_exit *ending)
{
    if (ending->timed_out)
        return STATUS_TIMED_OUT;
    return WIFSIGNALED(ending->status) ? STATUS_BY_SIGNAL + WTERMSIG(ending->status)
                                       : WEXITSTATUS(ending->status);
}

bool sweep_has_given_up(const struct with_exit *ending, const char *last_error)
{
    int status = ending->timed_out ? 0 : sweep_shell_status(ending);
    return status == STATUS_TIMED_OUT || status == STATUS_CURL_TIMED_OUT ||
           (status && (strcasestr(last_error, "timed out") || strstr(last_error, "TimeoutError")));
}

/* A shell or npm reports the signal that killed its child as 128 plus its number. SIGALRM is left
 * out, because Bash's `read -t` reports an ordinary timeout with that status. */
static int fatal_signal(int status)
{
    int number = WEXITSTATUS(status) - STATUS_BY_SIGNAL;
    if (WIFSIGNALED(status))
        return WTERMSIG(status);
    return (number > 0 && number <= SIGTERM && number != SIGALRM) || number == SIGSYS ? number : 0;
}

enum sweep_outcome sweep_judge_run(const struct with_exit endings[SWEEP_PHASES], bool must_succeed)
{
    const struct with_exit *command = &endings[SWEEP_COMMAND];
    if (command->timed_out)
        return SWEEP_HANG;
    if (fatal_signal(command->status))
        return SWEEP_CRASH;
    if (command->status && must_succeed)
        return SWEEP_FAILED;
    if (!sweep_has_succeeded(&endings[SWEEP_CHECK]))
        return SWEEP_CHECK_FAILED;
    return command->status ? SWEEP_ERROR : SWEEP_OK;
}

void sweep_append_ending(const struct sweep_result *result, enum sweep_phase phase,
                         const struct with_exit *ending, struct text *out)
{
    char time[UNITS_TEXT_MAX];
    int number = fatal_signal(ending->status);
    text_append(out, "the %s ", sweep_phase_name(phase));
    if (ending->timed_out)
        text_append(out, "did not end within the --deadline of %s",
                    units_format_duration(result->timeouts_ns[phase], time));
    else if (WIFSIGNALED(ending->status))
        text_append(out, "was killed by signal %d (%s)", number, strsignal(number));
    else if (number)
        text_append(out, "exited with status %d, which stands for signal %d (%s)",
                    WEXITSTATUS(ending->status), number, strsignal(number));
    else
        text_append(out, "exited with status %d", WEXITSTATUS(ending->status));
}

/* ---- the whole sweep ------------------------------------------------------------------------- */

struct sweep_totals sweep_count(const struct sweep_result *result)
{
    struct sweep_totals totals = {0};
    for (size_t i = 0; i < result->listing.count; i++)
        for (size_t fault = 0; fault < SWEEP_FAULTS; fault++) {
            const struct sweep_cell *cell = &result->cells[i][fault];
            totals.of[cell->outcome]++;
            totals.points += cell->outcome != SWEEP_NO_POINT;
            totals.survived += sweep_is_survival(cell->outcome);
            totals.findings += sweep_is_finding(cell->outcome);
            totals.inexact += cell->is_inexact;
        }
    return totals;
}

bool sweep_has_missed(const struct sweep_result *result, struct sweep_point point)
{
    size_t row = (size_t)(point.request - result->listing.requests);
    return result->cells[row][point.fault].outcome == SWEEP_NOT_REACHED &&
           !result->has_stand_in[point.fault][row];
}

unsigned sweep_find_unlisted_services(const struct sweep_result *result)
{
    unsigned services = 0;
    for (size_t i = 0; i < result->plan->service_count; i++)
        if (strcmp(result->plan->services[i].name, WITH_OTHER) != 0)
            services |= 1U << i;
    for (size_t i = 0; i < result->listing.count; i++)
        services &= ~(1U << result->listing.requests[i].service);
    return services;
}

static void append_coverage_gaps(const struct sweep_result *result, struct text *gaps)
{
    unsigned untested = sweep_find_unlisted_services(result) & ~result->background;
    bool has_missed = false;
    for (size_t i = 0; i < result->listing.count; i++) {
        const struct sweep_request *request = &result->listing.requests[i];
        for (unsigned fault = 0; fault < SWEEP_FAULTS; fault++)
            has_missed |= sweep_has_missed(result, (struct sweep_point){request, fault});
    }
    if (has_missed)
        text_append(gaps,
                    "Some points were not reached. Use a smaller pool, or make the %s "
                    "send the same requests in each run.\n",
                    result->options->server ? "server" : "command");
    for (size_t i = 0; !result->options->only && i < result->plan->service_count; i++)
        if (untested & 1U << i && !sweep_is_finding(result->final.outcome))
            text_append(
                gaps,
                "No request to the service '%s' was listed. Check its --port, %sor remove it.\n",
                result->plan->services[i].name,
                result->options->server ? "let the command use it, " : "");
    if (result->options->is_strict && result->lacks_final_tests)
        text_append(gaps, "The final tests are incomplete, but --strict requires them.\n");
    if (result->listing.is_truncated)
        text_append(gaps, "Only the first %zu requests were listed. Sweep a shorter scenario.\n",
                    result->listing.count);
    if (result->listing.lacks_service)
        text_append(
            gaps,
            "The command added a service that was not swept. Announce it with --port NAME.\n");
}

enum verdict_outcome sweep_judge(const struct sweep_result *result, struct text *gaps)
{
    struct sweep_totals totals = sweep_count(result);
    char line[ERROR_PLACE_MAX + ERROR_MESSAGE_MAX];
    if (result->error.code) {
        struct error error = error_without_details(&result->error);
        text_append(gaps, "There is no complete result: %s.\n",
                    error_text(&error, line, sizeof(line)));
        if (error.code != -EINTR)
            return VERDICT_CANNOT_RUN;
    } else {
        append_coverage_gaps(result, gaps);
        if (totals.of[SWEEP_LEFT_OUT] == totals.points)
            text_append(gaps, "No point was tried. Give %s.\n",
                        result->options->time_ns ? "a longer --time" : "other --faults");
    }
    if (totals.of[SWEEP_UNCONFIRMED])
        text_append(gaps,
                    "Some failures did not repeat. Their logs may show a race or a flaky check.\n");
    if (result->write_error.code)
        text_append(gaps, "The result could not be saved: %s.\n",
                    error_text(&result->write_error, line, sizeof(line)));
    return totals.findings || result->final.run ? VERDICT_FAIL
           : result->write_error.code           ? VERDICT_CANNOT_RUN
           : gaps->length                       ? VERDICT_UNKNOWN
                                                : VERDICT_PASS;
}

void sweep_cell_free(struct sweep_cell *cell)
{
    free(cell->reason);
    free(cell->tail);
    free(cell->signature);
    free(cell->log);
    free(cell->earlier);
    *cell = (struct sweep_cell){0};
}

void sweep_result_clear(struct sweep_result *result)
{
    for (size_t i = 0; i < result->listing.count; i++)
        for (size_t fault = 0; fault < SWEEP_FAULTS; fault++)
            sweep_cell_free(&result->cells[i][fault]);
    for (size_t i = 0; i < result->error_count; i++) {
        text_free(&result->errors[i].signature);
        text_free(&result->errors[i].text);
    }
    result->error_count = 0;
}

void sweep_result_free(struct sweep_result *result)
{
    sweep_result_clear(result);
    sweep_cell_free(&result->final);
    text_free(&result->notes);
    free(result->errors);
    free(result->directory);
}
