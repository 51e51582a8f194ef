/* The expectation "command succeeds", and its coverage condition. */
#include "chaos/check/coverage/conditions.h"

void checker_command(struct checker *checker)
{
    const struct check_command *command = checker->timeline->command;
    if (command)
        checker_conclude(checker, command->succeeded ? CAUSE_NONE : CAUSE_VIOLATION,
                         "the command %s", command->ending);
    else
        checker_conclude(checker, CAUSE_ABORTED, "not checked: the command did not run to its end");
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
