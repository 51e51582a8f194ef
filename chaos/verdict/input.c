/* Converts the records of a run into the input of the checkers. */
#include "chaos/verdict/input.h"

#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/type.h"
#include "chaos/nemesis/suspects.h"
#include "chaos/verdict/signature.h"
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

/* Returns for how long the node has responded between two times. */
static uint64_t responded_ns(const struct periods *periods, size_t node, uint64_t from_ns,
                             uint64_t until_ns)
{
    uint64_t sum_ns = periods ? 0 : until_ns - from_ns;
    for (size_t i = 0; periods && i < periods->count; i++) {
        const struct check_period *period = &periods->items[i];
        if (period->begin_ns > from_ns && period->begin_ns < until_ns &&
            node_set_has(period->alive, node) && period->exit[node] == CHECK_EXIT_NONE)
            sum_ns += (period->end_ns < until_ns ? period->end_ns : until_ns) - period->begin_ns;
    }
    return sum_ns;
}

/* A node in a restart loop exits with the same status each time. It either never responds in
 * between, or does so only briefly and then fails with the same message. */
static bool continues_loop(const struct experiment_cluster *cluster, const struct periods *periods,
                           const struct nemesis_exit *earlier, const struct nemesis_exit *later)
{
    uint64_t up_ns = responded_ns(periods, later->node, earlier->at_ns, later->at_ns);
    struct text first = signature_of(earlier->message, cluster);
    struct text second = signature_of(later->message, cluster);
    bool repeats = earlier->restarts && strcmp(text_get(&first), text_get(&second)) == 0 &&
                   up_ns <= experiment_restart_of(cluster, later->node)->within_ns;
    text_free(&first);
    text_free(&second);
    return earlier->status == later->status && (up_ns == 0 || repeats);
}

/* Returns the exits that were not allowed. */
static struct check_crash *find_crashes(const struct experiment_cluster *cluster,
                                        const struct observations *observed, size_t *count)
{
    struct check_crash *crashes =
        memory_allocate_zeroed(observed->exit_count + 1, sizeof(*crashes));
    const struct nemesis_exit *previous[EXPERIMENT_NODES_MAX] = {0};
    uint64_t loop_ns[EXPERIMENT_NODES_MAX] = {0};
    *count = 0;
    for (size_t i = 0; i < observed->exit_count; i++) {
        const struct nemesis_exit *exit = &observed->exits[i], *earlier = previous[exit->node];
        bool loops = earlier && continues_loop(cluster, observed->periods, earlier, exit);
        loop_ns[exit->node] = loops ? loop_ns[exit->node] ?: earlier->at_ns : 0;
        previous[exit->node] = exit;
        if (!exit->excused)
            crashes[(*count)++] =
                (struct check_crash){exit->at_ns,          exit->node,         exit->what,
                                     exit->status,         exit->message,      loop_ns[exit->node],
                                     exit->without_quorum, exit->shell_status, exit->since_loss_ns};
    }
    return crashes;
}

static node_set find_entirely_ended(const struct observations *observed)
{
    node_set exited = 0, with_workers = 0;
    for (size_t i = 0; i < observed->exit_count; i++) {
        exited |= node_set_of(observed->exits[i].node);
        if (!observed->exits[i].ended_entirely)
            with_workers |= node_set_of(observed->exits[i].node);
    }
    return exited & ~with_workers;
}

/* Returns the last of the first `count` steps that has begun a fault, or NULL. */
static const struct nemesis_record *find_last_fault(const struct observations *observed,
                                                    size_t count)
{
    while (count-- > 0)
        if (observed->records[count].done_ns && !observed->records[count].is_skipped &&
            suspects_is_fault(observed->records[count].step))
            return &observed->records[count];
    return NULL;
}

/* Returns the first node that a fault has selected or cut off, or else the first of all nodes. */
static size_t find_faulted_node(const struct observations *observed,
                                const struct nemesis_record *fault, size_t node_count)
{
    const struct periods *periods = observed->periods;
    node_set nodes = fault ? fault->nodes & node_set_all(node_count) : 0;
    for (size_t i = 0; fault && periods && !nodes && i < periods->count; i++)
        if (periods->items[i].begin_ns <= fault->done_ns &&
            fault->done_ns < periods->items[i].end_ns)
            nodes = periods->items[i].cut_off;
    return nodes ? node_set_first(nodes) : 0;
}

/* A check may depend on an earlier `run` step, so it proves nothing if such a step has failed. */
static struct check_step *convert_checks(const struct observations *observed, size_t node_count,
                                         size_t *count)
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
                                   record->status,
                                   record->failed_on};
        if (check.node >= node_count)
            check.node = find_faulted_node(observed, find_last_fault(observed, i), node_count);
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
    struct check_crash *crashes = find_crashes(cluster, observed, &crash_count);
    const struct nemesis_record *last_fault = find_last_fault(observed, observed->record_count);
    struct check_timeline timeline = {
        .periods = periods ? periods->items : NULL,
        .count = periods ? periods->count : 0,
        .marked = periods ? periods->marked : NULL,
        .marked_count = periods ? periods->marked_count : 0,
        .nodes = (const char (*)[RULESET_NAME_MAX])cluster->nodes,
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
        .ended_entirely = find_entirely_ended(observed),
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
        .last_fault_ns = last_fault ? last_fault->done_ns : 0,
        .last_fault_node = find_faulted_node(observed, last_fault, cluster->node_count),
        .has_thread_stalls = observed->thread_stalls > 0,
        .skews = periods ? periods->skews : NULL,
        .skew_count = periods ? periods->skew_count : 0,
        .stalls = periods ? periods->stalls : NULL,
        .stall_count = periods ? periods->stall_count : 0,
    };
    struct check_step *checks =
        convert_checks(observed, cluster->node_count, &timeline.check_count);
    timeline.checks = checks;
    return (struct verdict_input){timeline, roles, crashes, checks};
}

void verdict_input_free(struct verdict_input *input)
{
    free(input->roles);
    free(input->checks);
    free(input->crashes);
}
