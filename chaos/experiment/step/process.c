/* The steps kill, pause, resume, restart and stop. */
#include <stdio.h>

#include "chaos/experiment/step/syntax.h"
#include "proxy/base/monotonic.h"

#define STOP_WITHIN_NS (10 * NS_PER_S)

[[nodiscard]]
static int read_process(const struct reader *reader, const struct document_node *value,
                        struct experiment_step *step)
{
    const struct document_node *process = document_get(value, "process");
    const char *name;
    if (!process)
        return 0;
    if (reader_adopts(reader))
        return reader_refuse(reader, process,
                             "sever can signal only all processes of an adopted node: remove "
                             "'process', or use a 'run' step");
    if (document_get(value, "command") || document_get(value, "wipe"))
        return reader_refuse(reader, process,
                             "'command' and 'wipe' apply to a whole node: remove 'process'");
    int result = reader_line(reader, process, "process", RULESET_NAME_MAX - 1, &name);
    if (!result)
        snprintf(step->process, sizeof(step->process), "%s", name);
    return result;
}

[[nodiscard]]
static int read_signal(const struct reader *reader, const struct document_node *value,
                       struct experiment_step *step)
{
    static const char *const keys[] = {"node", "process"};
    int result = selector_read_map(reader, value, keys, 2, step);
    return result ? result : read_process(reader, value, step);
}

[[nodiscard]]
static int read_kill(const struct reader *reader, const struct document_node *value,
                     struct experiment_step *step)
{
    static const char *const keys[] = {"node", "process", "during", "class", "skip", "within"};
    int result = selector_read_map(reader, value, keys, 6, step);
    result = result ? result : step_read_aim(reader, value, step);
    if (!result && step->disk.aim.during && document_get(value, "process"))
        return reader_refuse(reader, value, "'during' applies to a whole node: remove 'process'");
    return result ? result : read_process(reader, value, step);
}

[[nodiscard]]
static int read_stop(const struct reader *reader, const struct document_node *value,
                     struct experiment_step *step)
{
    static const char *const keys[] = {"node", "within"};
    if (reader_adopts(reader))
        return reader_refuse(reader, value,
                             "an adopted node can't be stopped, because sever did not start its "
                             "processes: use kill, or let sever start the cluster");
    int result = selector_read_map(reader, value, keys, 2, step);
    return result ? result : timeline_read_within(reader, value, STOP_WITHIN_NS, step);
}

[[nodiscard]]
static int read_wipe(const struct reader *reader, const struct document_node *value,
                     struct experiment_step *step)
{
    const struct document_node *wipe = document_get(value, "wipe");
    int result = reader_flag(reader, wipe, "wipe", &step->wipes);
    if (step->wipes && document_get(value, "command"))
        return reader_refuse(reader, wipe,
                             "a wiped node gets the 'join' arguments: remove 'command'");
    if (step->wipes && !reader->experiment->cluster.membership.can_wipe)
        return reader_refuse(reader, wipe,
                             "'wipe' needs the key 'join' in the cluster's 'membership', and nodes "
                             "without 'files' or 'init'");
    return result;
}

[[nodiscard]]
static int read_new_address(const struct reader *reader, const struct document_node *value,
                            struct experiment_step *step)
{
    const struct document_node *flag = document_get(value, "new_address");
    const char *refusal = cluster_type_of(reader->experiment->cluster.network)->address_refusal;
    int result = reader_flag(reader, flag, "new_address", &step->changes_address);
    if (step->changes_address && step->process[0])
        return reader_refuse(reader, flag,
                             "'new_address' applies to a whole node: remove 'process'");
    if (step->changes_address && refusal)
        return reader_refuse(reader, flag, "a node can't get a new address here: %s", refusal);
    return result;
}

[[nodiscard]]
static int read_restart(const struct reader *reader, const struct document_node *value,
                        struct experiment_step *step)
{
    static const char *const keys[] = {"node", "command", "wipe", "process", "new_address"};
    const struct document_node *command = document_get(value, "command");
    int result = selector_read_map(reader, value, keys, 5, step);
    if (!result)
        result = read_process(reader, value, step);
    if (!result)
        result = read_wipe(reader, value, step) ?: read_new_address(reader, value, step);
    if (result || !command)
        return result;
    if (reader_adopts(reader))
        return reader_refuse(reader, command,
                             "the command of an adopted node can't be changed, because it belongs "
                             "to the container: remove it, or let sever start the cluster");
    return experiment_read_command(reader, command, "command", experiment_check_argument,
                                   &step->command);
}

const struct step_type step_type_kill = {
    .key = "kill",
    .action = EXPERIMENT_KILL,
    .family = STEP_PROCESS,
    .role = STEP_BEGINS_FAULT,
    .ended_by = &step_type_restart,
    .on_failure = STEP_TOLERATED,
    .operand = STEP_TAKES_NODES,
    .read = read_kill,
    .format = step_format_crash,
    .selects = STEP_UP,
    .candidates = STEP_AMONG_MEMBERS,
    .memory = STEP_REMEMBERED,
    .signal = {"killed", STEP_UP, STEP_NODE_HALTS, STEP_CAN_LOSE_DATA},
};

const struct step_type step_type_pause = {
    .key = "pause",
    .action = EXPERIMENT_PAUSE,
    .family = STEP_PROCESS,
    .role = STEP_BEGINS_FAULT,
    .ended_by = &step_type_resume,
    .on_failure = STEP_TOLERATED,
    .operand = STEP_TAKES_NODES,
    .read = read_signal,
    .format = step_format_options,
    .selects = STEP_RUNNING,
    .candidates = STEP_AMONG_MEMBERS,
    .memory = STEP_REMEMBERED,
    .signal = {"paused", STEP_RUNNING, STEP_NODE_HALTS, STEP_KEEPS_DATA},
};

const struct step_type step_type_resume = {
    .key = "resume",
    .action = EXPERIMENT_RESUME,
    .family = STEP_PROCESS,
    .role = STEP_ENDS_FAULT,
    .on_failure = STEP_TOLERATED,
    .operand = STEP_TAKES_NODES,
    .read = read_signal,
    .format = step_format_options,
    .selects = STEP_PAUSED,
    .candidates = STEP_AMONG_ALL,
    .memory = STEP_REMEMBERED,
    .signal = {"resumed", STEP_PAUSED, STEP_NODE_CONTINUES, STEP_KEEPS_DATA},
};

const struct step_type step_type_restart = {
    .key = "restart",
    .action = EXPERIMENT_RESTART,
    .family = STEP_PROCESS,
    .role = STEP_ENDS_FAULT,
    .on_failure = STEP_BLOCKS_PASS_IF_DOWN,
    .operand = STEP_TAKES_NODES,
    .read = read_restart,
    .format = step_format_options,
    .selects = STEP_ANY_STATE,
    .candidates = STEP_AMONG_MEMBERS,
    .memory = STEP_REMEMBERED,
    .signal = {"restarted", STEP_ANY_STATE, STEP_NODE_STARTS, STEP_CAN_LOSE_DATA},
};

const struct step_type step_type_stop = {
    .key = "stop",
    .action = EXPERIMENT_STOP,
    .family = STEP_PROCESS,
    .role = STEP_BEGINS_FAULT,
    .ended_by = &step_type_restart,
    .on_failure = STEP_BLOCKS_PASS,
    .operand = STEP_TAKES_NODES,
    .read = read_stop,
    .format = step_format_options,
    .selects = STEP_RUNNING,
    .candidates = STEP_AMONG_MEMBERS,
    .memory = STEP_REMEMBERED,
    .signal = {"stopped", STEP_RUNNING, STEP_NODE_SHUTS_DOWN, STEP_CAN_LOSE_DATA},
};
