/* Converts the records of a run into the input of the checkers. */
#include "chaos/verdict/input.h"

#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/type.h"
#include "proxy/base/array.h"

bool verdict_is_leader(const struct experiment_cluster *cluster, const char *role)
{
    const char *line = cluster->leader_line;
    return line && strncmp(line, "role:", 5) == 0 && strcmp(line + 5, role) == 0;
}

static struct check_role *convert_roles(const struct experiment_cluster *cluster,
                                        const struct report_role_change *changes, size_t count)
{
    struct check_role *roles = memory_allocate_zeroed(count + 1, sizeof(*roles));
    node_set names_leaders = 0;
    for (size_t i = 0; i < count; i++) {
        const struct report_role_change *change = &changes[i];
        roles[i] = (struct check_role){.at_ns = change->at_ns,
                                       .node = change->node,
                                       .leads = verdict_is_leader(cluster, change->role),
                                       .term = strtoull(change->term, NULL, 10)};
        roles[i].seeks_leader =
            strstr(change->role, "candidate") ||
            (!roles[i].leads && !change->leader[0] && node_set_has(names_leaders, change->node));
        names_leaders |= change->leader[0] ? node_set_of(change->node) : 0;
    }
    return roles;
}

/* Returns the exits that were not allowed. */
static struct check_crash *find_crashes(const struct nemesis_exit *exits, size_t exit_count,
                                        size_t *count)
{
    struct check_crash *crashes = memory_allocate_zeroed(exit_count + 1, sizeof(*crashes));
    *count = 0;
    for (size_t i = 0; i < exit_count; i++)
        if (!exits[i].excused)
            crashes[(*count)++] =
                (struct check_crash){exits[i].at_ns, exits[i].node, exits[i].what, exits[i].status};
    return crashes;
}

/* A check may depend on an earlier `run` step, so it proves nothing if such a step has failed. */
static struct check_step *convert_checks(const struct observations *observed, size_t *count)
{
    static const enum check_cause causes[] = {[NEMESIS_NOT_NEEDED] = CAUSE_ABORTED,
                                              [NEMESIS_PENDING] = CAUSE_ABORTED,
                                              [NEMESIS_PROVED] = CAUSE_NONE,
                                              [NEMESIS_UNPROVED] = CAUSE_BROKEN_TEST,
                                              [NEMESIS_VIOLATED] = CAUSE_VIOLATION};
    struct check_step *checks = NULL;
    bool is_unprepared = false;
    for (size_t i = 0; i < observed->record_count; i++) {
        const struct nemesis_record *record = &observed->records[i];
        const struct experiment_step *step = record->step;
        if (!step_is_check(step->action)) {
            is_unprepared |= step_type_of(step->action)->family == STEP_COMMAND &&
                             !step_is_named_command(step) && record->proof == NEMESIS_UNPROVED;
            continue;
        }
        struct check_step check = {causes[record->proof],
                                   step->line,
                                   record->played_ns,
                                   record->proved_ns,
                                   step->retry_ns ?: step->within_ns,
                                   record->evidence,
                                   record->status};
        if (record->is_skipped)
            check.cause = CAUSE_DRAWN_FAULTS;
        if (is_unprepared && check.cause == CAUSE_VIOLATION) {
            check.cause = CAUSE_BROKEN_TEST;
            check.evidence = "it failed, but so did a 'run' step before it";
        }
        ARRAY_APPEND(checks, *count, check);
    }
    return checks;
}

struct verdict_input verdict_input_create(const struct experiment_cluster *cluster,
                                          const struct observations *observed)
{
    const struct periods *periods = observed->periods;
    const struct system_type *system = system_type_of(cluster->system);
    size_t crash_count;
    struct check_role *roles = convert_roles(cluster, observed->roles, observed->role_count);
    struct check_crash *crashes = find_crashes(observed->exits, observed->exit_count, &crash_count);
    struct check_timeline timeline = {
        .periods = periods ? periods->items : NULL,
        .count = periods ? periods->count : 0,
        .nodes = (const char(*)[RULESET_NAME_MAX])cluster->nodes,
        .node_count = cluster->node_count,
        .clientless = cluster->clientless,
        .servers = system->has_standbys         ? CHECK_LEADER_WRITES
                   : system->answers_by_program ? CHECK_SERVERS_UNKNOWN
                                                : CHECK_ALL_SERVE,
        .readable = observed->audit ? observed->audit->baseline.reads : 0,
        .roles = roles,
        .role_count = observed->role_count,
        .role_spans = observed->role_spans,
        .role_span_count = observed->role_span_count,
        .unqueried = cluster->unqueried,
        .crashes = crashes,
        .crash_count = crash_count,
        .command = observed->command,
        .audit = observed->audit,
        .invariants = observed->invariants,
        .start_ns = observed->start_ns,
        .faults = periods ? periods->faults : NULL,
        .fault_count = periods ? periods->fault_count : 0,
        .disturbed_startup = nemesis_disturbed_startup(observed->records, observed->record_count),
        .startup = periods ? periods->startup : NULL,
        .startup_count = periods ? periods->startup_count : 0,
        .late_response_ns = periods ? periods->late_response_ns : 0,
        .has_thread_stalls = observed->thread_stalls > 0,
        .stalls = periods ? periods->stalls : NULL,
        .stall_count = periods ? periods->stall_count : 0,
    };
    struct check_step *checks = convert_checks(observed, &timeline.check_count);
    timeline.checks = checks;
    return (struct verdict_input){timeline, roles, crashes, checks};
}

void verdict_input_free(struct verdict_input *input)
{
    free(input->roles);
    free(input->checks);
    free(input->crashes);
}
