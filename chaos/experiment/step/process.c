/* Reads the steps `stop`, `restart` and `run`, and those that send a request. Each has a short
 * form, and a long form as a map. */
#include <stdlib.h>

#include "chaos/experiment/reader.h"
#include "chaos/experiment/step/step.h"

#define SECOND_NS UINT64_C(1000000000)
#define STOP_WITHIN_NS (10 * SECOND_NS)
#define ADMIN_WITHIN_NS (10 * SECOND_NS)
#define RUN_WITHIN_NS (30 * SECOND_NS)
#define WITHIN_MAX_NS (3600 * SECOND_NS)

static int read_within(const struct reader *reader, const struct document_node *value,
                       uint64_t default_ns, struct experiment_step *step)
{
    const struct document_node *within = document_get(value, "within");
    step->within_ns = default_ns;
    return within ? reader_duration(reader, within, "within", SECOND_NS / 1000, WITHIN_MAX_NS,
                                    &step->within_ns)
                  : 0;
}

/* Reads the nodes from a map with the given keys, or from the value itself if it is no map. */
static int read_nodes(const struct reader *reader, const struct document_node *value,
                      const char *const *keys, size_t count, struct experiment_step *step)
{
    if (value->kind != DOCUMENT_MAP)
        return reader_read_nodes(reader, value, step);
    int result = reader_check_map(reader, value, step_action_name(step->action), keys, count, 1);
    return result ? result : reader_read_nodes(reader, document_get(value, "node"), step);
}

int reader_read_stop(const struct reader *reader, const struct document_node *value,
                     struct experiment_step *step)
{
    static const char *const keys[] = {"node", "within"};
    if (reader_adopts(reader))
        return reader_refuse(reader, value,
                             "an adopted node can't be stopped, because sever did not start its "
                             "processes: use kill, or let sever start the cluster");
    int result = read_nodes(reader, value, keys, 2, step);
    return result ? result : read_within(reader, value, STOP_WITHIN_NS, step);
}

int reader_read_admin(const struct reader *reader, const struct document_node *value,
                      struct experiment_step *step)
{
    static const char *const keys[] = {"node", "within"};
    if (!reader->experiment->cluster.membership.requests[step->action - EXPERIMENT_ADD].count)
        return reader_refuse(reader, value,
                             "this step needs the key '%s' in the cluster's 'membership': the "
                             "request that Sever sends for it",
                             step_action_name(step->action));
    int result = read_nodes(reader, value, keys, 2, step);
    if (!result && step->action == EXPERIMENT_TRANSFER &&
        (step->groups->count > 1 || step->groups->members->kind > EXPERIMENT_NODE_FOLLOWER))
        return reader_refuse(reader, value, "only one node can lead: write its name, or follower");
    return result ? result : read_within(reader, value, ADMIN_WITHIN_NS, step);
}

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

int reader_read_restart(const struct reader *reader, const struct document_node *value,
                        struct experiment_step *step)
{
    static const char *const keys[] = {"node", "command", "wipe"};
    const struct document_node *command = document_get(value, "command");
    int result = read_nodes(reader, value, keys, 3, step);
    if (!result)
        result = read_wipe(reader, value, step);
    if (result || !command)
        return result;
    if (reader_adopts(reader))
        return reader_refuse(reader, command,
                             "the command of an adopted node can't be changed, because it belongs "
                             "to the container: remove it, or let sever start the cluster");
    return reader_read_command(reader, command, "command", reader_check_argument, &step->command);
}

/* An argument of `run` may also use {leader} and {address.leader}. */
static int check_node_argument(const struct reader *reader, const struct document_node *argument)
{
    const struct experiment_cluster *cluster = &reader->experiment->cluster;
    if (!cluster->leader_line && (step_mentions(argument->text, "{leader}") ||
                                  step_mentions(argument->text, "{address.leader}")))
        return reader_refuse(reader, argument,
                             "{leader} and {address.leader} need the key 'leader' in the cluster: "
                             "the status line that identifies a leader, such as \"role:leader\"");
    char *named = step_name_leader(argument->text, cluster->node_count ? cluster->nodes[0] : "");
    int result = reader_check_template(reader, argument, named, cluster->peer_template != NULL);
    free(named);
    return result;
}

static int check_host_argument(const struct reader *reader, const struct document_node *argument)
{
    static const char *const of_node[] = {"{name}", "{id}", "{address}"};
    for (size_t i = 0; i < sizeof(of_node) / sizeof(of_node[0]); i++)
        if (step_mentions(argument->text, of_node[i]))
            return reader_refuse(reader, argument,
                                 "%s belongs to a node, but this command runs on the host: write "
                                 "run: {node: NODE, command: ...}, or use {address.NODE}",
                                 of_node[i]);
    return check_node_argument(reader, argument);
}

int reader_read_run(const struct reader *reader, const struct document_node *value,
                    struct experiment_step *step)
{
    static const char *const keys[] = {"command", "node", "within"};
    const struct document_node *node = document_get(value, "node");
    bool map = value->kind == DOCUMENT_MAP;
    int result = map ? reader_check_map(reader, value, "run", keys, 3, 1) : 0;
    if (!result && node && reader_adopts(reader))
        return reader_refuse(reader, node,
                             "sever can't run a command on an adopted node: remove 'node', and let "
                             "the command enter the container, as in docker exec NAME ...");
    if (!result && node)
        result = reader_read_nodes(reader, node, step);
    if (!result)
        result =
            reader_read_command(reader, map ? document_get(value, "command") : value, "command",
                                node ? check_node_argument : check_host_argument, &step->command);
    return result ? result : read_within(reader, value, RUN_WITHIN_NS, step);
}
