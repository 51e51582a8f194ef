/* The steps `run` and `check`, which run a command on nodes or on the host. */
#include <stdio.h>
#include <stdlib.h>

#include "chaos/experiment/step/syntax.h"
#include "proxy/base/monotonic.h"

#define RUN_WITHIN_NS (30 * NS_PER_S)

int step_check_node_argument(const struct reader *reader, const struct document_node *argument)
{
    const struct experiment_cluster *cluster = &reader->experiment->cluster;
    if (!cluster->leader_line && (step_mentions(argument->text, "{leader}") ||
                                  step_mentions(argument->text, "{address.leader}")))
        return reader_refuse(reader, argument,
                             "{leader} and {address.leader} need the key 'leader' in the cluster: "
                             "the status line that identifies a leader, such as \"role:leader\"");
    char *named = step_name_leader(argument->text, cluster->node_count ? cluster->nodes[0] : "");
    char *plain = step_replace_variable(named, "{history}", "{dir}");
    int result = experiment_check_template(reader, argument, plain, cluster->peer_template != NULL);
    free(plain);
    free(named);
    return result;
}

[[nodiscard]]
static int check_host_argument(const struct reader *reader, const struct document_node *argument)
{
    static const char *const of_node[] = {"{name}", "{id}", "{address}"};
    for (size_t i = 0; i < sizeof(of_node) / sizeof(of_node[0]); i++)
        if (step_mentions(argument->text, of_node[i]))
            return reader_refuse(reader, argument,
                                 "%s belongs to a node, but this command runs on the host: write "
                                 "{node: NODE, command: ...}, or use {address.NODE}",
                                 of_node[i]);
    return step_check_node_argument(reader, argument);
}

[[nodiscard]]
static int read_run(const struct reader *reader, const struct document_node *value,
                    struct experiment_step *step)
{
    static const char *const keys[] = {"command", "node", "within", "retry", "needs_fault"};
    const struct document_node *node = document_get(value, "node");
    bool map = value->kind == DOCUMENT_MAP;
    int result = map ? reader_check_map(reader, value, step_action_name(step->action), keys,
                                        step_is_check(step->action) ? 5 : 3, 1)
                     : 0;
    if (!result && node && reader_adopts(reader))
        return reader_refuse(reader, node,
                             "sever can't run a command on an adopted node: remove 'node', and let "
                             "the command enter the container, as in docker exec NAME ...");
    if (!result && node)
        result = selector_read_nodes(reader, node, step);
    if (!result)
        result = experiment_read_command(
            reader, map ? document_get(value, "command") : value, "command",
            node ? step_check_node_argument : check_host_argument, &step->command);
    for (size_t i = 0; !result && !step->is_final && i < step->command.count; i++)
        if (step_mentions(step->command.items[i], "{history}"))
            return reader_refuse(reader, value,
                                 "{history} is written when the workload has ended: use it in a "
                                 "'check' with 'at: end'");
    if (!result && document_get(value, "retry"))
        result = reader_duration(reader, document_get(value, "retry"), "retry", NS_PER_MS,
                                 3600 * NS_PER_S, &step->retry_ns);
    if (!result)
        result = reader_flag(reader, document_get(value, "needs_fault"), "needs_fault",
                             &step->needs_fault);
    return result ? result : timeline_read_within(reader, value, RUN_WITHIN_NS, step);
}

bool step_is_named_command(const struct experiment_step *step)
{
    return step->action == EXPERIMENT_RUN && step->name[0];
}

bool step_is_own_command(const struct experiment_step *step)
{
    return step_type_of(step->action)->family == STEP_COMMAND && !step_is_named_command(step);
}

int step_read_command_name(const struct reader *reader, const struct document_node *value,
                           struct experiment_step *step)
{
    const char *text;
    int result = reader_line(reader, value, "name", RULESET_NAME_MAX - 1, &text);
    if (!result)
        snprintf(step->name, sizeof(step->name), "%s", text);
    return result;
}

const struct step_type step_type_run = {
    .key = "run",
    .action = EXPERIMENT_RUN,
    .family = STEP_COMMAND,
    .role = STEP_ACTS_ONCE,
    .on_failure = STEP_BLOCKS_PASS,
    .operand = STEP_TAKES_COMMAND,
    .read = read_run,
    .format = step_format_options,
    .selects = STEP_RUNNING,
    .candidates = STEP_AMONG_MEMBERS,
    .memory = STEP_FORGOTTEN,
};

const struct step_type step_type_check = {
    .key = "check",
    .action = EXPERIMENT_CHECK,
    .family = STEP_COMMAND,
    .role = STEP_ACTS_ONCE,
    .on_failure = STEP_BLOCKS_PASS,
    .is_check = true,
    .operand = STEP_TAKES_COMMAND,
    .read = read_run,
    .format = step_format_options,
    .selects = STEP_RUNNING,
    .candidates = STEP_AMONG_MEMBERS,
    .memory = STEP_FORGOTTEN,
};
