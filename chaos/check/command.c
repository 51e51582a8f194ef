/* The expectations "command succeeds" and "checks pass", and their coverage conditions. */
#include "chaos/check/coverage/conditions.h"
#include "chaos/check/liveness/progress.h"
#include "chaos/check/violation.h"

void checker_command(struct checker *checker)
{
    const struct check_command *command = checker->timeline->command;
    if (!command) {
        checker_conclude(checker, CAUSE_ABORTED, "not checked: the command did not run to its end");
        return;
    }
    checker->result->violation = (struct check_violation){
        .kind = command->timed_out ? "timeout" : NULL, .status = command->status};
    if (!command->succeeded)
        violation_set(checker, checker->timeline->last_fault_node, command->ended_ns);
    checker_conclude(checker, command->succeeded ? CAUSE_NONE : CAUSE_VIOLATION, "the command %s",
                     command->ending);
}

static bool had_traffic_during(const struct check_command *command, const struct check_fault *fault)
{
    for (size_t i = 0; i < command->traffic_count; i++)
        if (command->traffic_ns[i] >= fault->begin_ns && command->traffic_ns[i] < fault->end_ns)
            return true;
    return false;
}

bool coverage_command_met_faults(struct coverage *coverage)
{
    const struct check_command *command = coverage->checker.timeline->command;
    if (!command)
        return coverage_missing(coverage, CAUSE_EXPERIMENT,
                                "no command ran; give the workload a 'command'");
    if (command->unplayed_line)
        return coverage_missing(coverage, CAUSE_DRAWN_FAULTS,
                                "the command %s, before the step on line %u was due; move the step "
                                "to an earlier time",
                                command->ending, command->unplayed_line);
    if (command->traffic_count && coverage_has_only_startup_faults(coverage))
        return true;
    if (command->faults == 0)
        return coverage_missing(coverage, CAUSE_DRAWN_FAULTS,
                                "the command %s, but no fault had an effect while it ran; add a "
                                "fault, or start it earlier",
                                command->ending);
    if (!command->had_traffic)
        return coverage_missing(
            coverage, CAUSE_DRAWN_FAULTS,
            "the command %s, but it sent nothing to a node during a fault; check that it connects "
            "to {address.NODE} or SEVER_ADDRESSES, and when it does so",
            command->ending);
    const struct check_timeline *timeline = coverage->checker.timeline;
    for (size_t i = 0; i < timeline->fault_count; i++)
        if (!had_traffic_during(command, &timeline->faults[i]))
            return coverage_missing(coverage, CAUSE_EXPERIMENT,
                                    "the command %s, but it sent nothing to a node during the "
                                    "fault on line %u; move that fault, or make it longer",
                                    command->ending, timeline->faults[i].line);
    return coverage_met(coverage, "%zu fault%s had an effect while the command ran",
                        command->faults, command->faults == 1 ? "" : "s");
}

/* Returns the first check with the most serious result, or NULL if all have passed. A stall may
 * explain a failure if it took more than a tenth of the check's time limit. */
static const struct check_step *find_worst_check(const struct checker *checker)
{
    const struct check_step *worst = NULL;
    for (size_t i = 0; i < checker->timeline->check_count; i++) {
        const struct check_step *check = &checker->timeline->checks[i];
        bool is_excused = checker->excuses_stalls &&
                          progress_stalled_ns(checker->timeline, check->begin_ns, check->end_ns) >
                              check->limit_ns / 10;
        if (!is_excused && check->cause > (worst ? worst->cause : CAUSE_NONE))
            worst = check;
    }
    return worst;
}

static void append_other_failures(struct checker *checker, const struct check_step *first)
{
    const struct check_step *checks = checker->timeline->checks;
    for (size_t i = 0; i < checker->timeline->check_count; i++) {
        if (checks[i].cause != CAUSE_VIOLATION || &checks[i] == first)
            continue;
        checker->result->violation.other_checks++;
        check_result_append(checker->result, "; the check on line %u failed too: %s",
                            checks[i].line, checks[i].evidence);
    }
}

void checker_checks(struct checker *checker)
{
    const struct check_step *worst = find_worst_check(checker);
    size_t count = checker->timeline->check_count;
    if (worst && worst->cause == CAUSE_VIOLATION) {
        checker->result->violation =
            (struct check_violation){.status = worst->status, .line = worst->line};
        violation_set(checker, worst->node, worst->end_ns);
    }
    if (count == 0)
        checker_untested(checker, CAUSE_EXPERIMENT, "no check ran; add a 'check' step");
    else if (!worst)
        checker_conclude(checker, CAUSE_NONE, "%zu check%s succeeded", count,
                         count == 1 ? "" : "s");
    else if (worst->cause == CAUSE_VIOLATION)
        checker_conclude(checker, CAUSE_VIOLATION, "the check on line %u failed at %.2f s: %s",
                         worst->line, checker_time(checker, worst->end_ns), worst->evidence);
    else if (worst->cause == CAUSE_DRAWN_FAULTS)
        checker_untested(checker, CAUSE_DRAWN_FAULTS, "the check on line %u was skipped: %s",
                         worst->line, worst->evidence);
    else if (worst->cause == CAUSE_BROKEN_TEST)
        checker_conclude(checker, CAUSE_BROKEN_TEST, "the check on line %u does not count: %s",
                         worst->line, worst->evidence);
    else
        checker_untested(checker, CAUSE_EXPERIMENT,
                         "the run ended before the check on line %u; move it to an earlier time, "
                         "or write 'at: end'",
                         worst->line);
    if (worst && worst->cause == CAUSE_VIOLATION)
        append_other_failures(checker, worst);
}

bool coverage_check_followed_fault(struct coverage *coverage)
{
    const struct checker *checker = &coverage->checker;
    size_t count = 0;
    if (!checker->faults)
        return coverage_met(coverage, "the run had no fault");
    bool has_data = checker->history->count == 0;
    for (size_t i = 0; i < checker->history->count && !has_data; i++)
        has_data = history_is_answered(&checker->history->operations[i]);
    if (!has_data)
        return coverage_missing(coverage, CAUSE_NO_SERVICE,
                                "no operation of the workload succeeded, so it left nothing to "
                                "check; begin the faults later, or make the 'duration' longer");
    for (size_t i = 0; i < checker->timeline->check_count; i++)
        count += checker->timeline->checks[i].end_ns >= checker->begin_ns;
    return count ? coverage_met(coverage, "%zu ran during or after a fault", count)
                 : coverage_missing(coverage, CAUSE_EXPERIMENT,
                                    "every check ended before the first fault; add a later one, or "
                                    "use 'run' for a precondition");
}
