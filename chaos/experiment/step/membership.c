/* The steps add, remove, transfer and snapshot, and the cluster's key `membership`, which names the
 * spare nodes and gives the request for each of these steps. */
#include "chaos/experiment/step/syntax.h"
#include "chaos/experiment/type.h"
#include "proxy/base/monotonic.h"

#define REQUEST_WITHIN_NS (10 * NS_PER_S)

static void append_words(struct experiment_words *to, const struct experiment_words *from)
{
    to->items = memory_resize(to->items, to->count + from->count, sizeof(*to->items));
    for (size_t i = 0; i < from->count; i++)
        to->items[to->count++] = memory_copy_text(from->items[i]);
}

/* A wipe would also delete what `files` and `init` have put into the directory. */
[[nodiscard]]
static int read_join(const struct reader *reader, const struct document_node *node)
{
    struct experiment_cluster *cluster = &reader->experiment->cluster;
    struct experiment_words join = {0};
    int result = experiment_read_command(reader, node, "join", experiment_check_argument, &join);
    cluster->membership.can_wipe = true;
    for (size_t i = 0; !result && i < cluster->node_count; i++) {
        struct experiment_launch *launch = &cluster->launches[i];
        if (!launch->command.count)
            result = reader_refuse(reader, node, "'join' extends the command: add 'command'");
        append_words(&launch->joining, &launch->command);
        append_words(&launch->joining, &join);
        if (i >= cluster->node_count - cluster->membership.spares)
            append_words(&launch->command, &join);
        cluster->membership.can_wipe &= !launch->files.count && !launch->init.count;
    }
    experiment_free_words(&join);
    return result;
}

[[nodiscard]]
static int read_members(const struct reader *reader, const struct document_node *map)
{
    struct experiment_cluster *cluster = &reader->experiment->cluster;
    struct experiment_membership *membership = &cluster->membership;
    const struct document_node *members = document_get(map, "members"),
                               *start = document_get(map, "start_when_added");
    int result =
        start ? reader_flag(reader, start, "start_when_added", &membership->starts_when_added) : 0;
    const struct document_node *status = document_get(map, "removed_exit");
    if (!result && status)
        result =
            membership->starts_when_added
                ? reader_integer(reader, status, "exit status", 0, EXPERIMENT_STATUSES - 1,
                                 &membership->removed_exit)
                : reader_refuse(reader, status, "'removed_exit' needs 'start_when_added: true'");
    if (result)
        return result;
    if (!members &&
        (membership->starts_when_added || !system_type_of(cluster->system)->changes_members))
        return reader_refuse(reader, map,
                             "this 'membership' needs the key 'members': a command that prints the "
                             "name or the address of each member");
    if (membership->starts_when_added && !membership->can_wipe)
        return reader_refuse(reader, start,
                             "'start_when_added' empties a node's directory, so it needs the key "
                             "'join', and nodes without 'files' and 'init'");
    if (members && document_get(map, "snapshot"))
        return reader_refuse(reader, document_get(map, "snapshot"),
                             "'members' can't show that a snapshot was taken: use a 'run' step "
                             "instead of 'snapshot'");
    return members ? experiment_read_command(reader, members, "members", step_check_node_argument,
                                             &membership->members)
                   : 0;
}

int experiment_read_membership(const struct reader *reader, const struct document_node *map)
{
    enum { SETTINGS = 5 };
    const char *keys[SETTINGS + EXPERIMENT_ACTIONS] = {"spares", "join", "members",
                                                       "start_when_added", "removed_exit"};
    size_t key_count = SETTINGS;
    struct experiment_cluster *cluster = &reader->experiment->cluster;
    const struct document_node *node;
    int64_t spares = 0;
    if (reader_adopts(reader) || !cluster->leader_line)
        return reader_refuse(reader, map,
                             "'membership' needs nodes that Sever starts, and "
                             "the key 'leader' in the cluster");
    for (enum experiment_action action = 0; action < EXPERIMENT_ACTIONS; action++)
        if (step_sends_request(action))
            keys[key_count++] = step_action_name(action);
    int result = reader_check_map(reader, map, "membership", keys, key_count, 0);
    if (!result && (node = document_get(map, "spares")))
        result = reader_integer(reader, node, "number of spares", 0,
                                (int64_t)cluster->node_count - 1, &spares);
    cluster->membership = (struct experiment_membership){true, .spares = (size_t)spares};
    if (!result && (node = document_get(map, "join")))
        result = read_join(reader, node);
    else if (!result && spares)
        return reader_refuse(reader, map,
                             "spares need the key 'join': the arguments that make a node wait "
                             "until it is added, such as [--join]");
    if (!result)
        result = read_members(reader, map);
    reader_check_fn *check =
        cluster->membership.members.count ? step_check_node_argument : experiment_check_argument;
    for (size_t i = SETTINGS; !result && i < key_count; i++) {
        const char *key = keys[i];
        if ((node = document_get(map, key)))
            result =
                experiment_read_command(reader, node, key, check,
                                        &cluster->membership.requests[step_type_find(key)->action]);
    }
    return result;
}

[[nodiscard]]
static int read_request_step(const struct reader *reader, const struct document_node *value,
                             struct experiment_step *step)
{
    static const char *const keys[] = {"node", "within"};
    if (!reader->experiment->cluster.membership.requests[step->action].count)
        return reader_refuse(reader, value,
                             "this step needs the key '%s' in the cluster's 'membership': the "
                             "request that Sever sends for it",
                             step_action_name(step->action));
    int result = selector_read_map(reader, value, keys, 2, step);
    if (!result && step->action == EXPERIMENT_TRANSFER &&
        (step->groups->count > 1 || step->groups->members->kind > EXPERIMENT_NODE_FOLLOWER))
        return reader_refuse(reader, value, "only one node can lead: write its name, or follower");
    return result ? result : timeline_read_within(reader, value, REQUEST_WITHIN_NS, step);
}

const struct step_type step_type_add = {
    .key = "add",
    .action = EXPERIMENT_ADD,
    .family = STEP_MEMBERSHIP,
    .role = STEP_ACTS_ONCE,
    .on_failure = STEP_TOLERATED,
    .operand = STEP_TAKES_NODES,
    .read = read_request_step,
    .format = step_format_options,
    .selects = STEP_RUNNING,
    .candidates = STEP_AMONG_NON_MEMBERS,
    .memory = STEP_FORGOTTEN,
    .change = STEP_CHANGES_MEMBERS,
};

const struct step_type step_type_remove = {
    .key = "remove",
    .action = EXPERIMENT_REMOVE,
    .family = STEP_MEMBERSHIP,
    .role = STEP_ACTS_ONCE,
    .on_failure = STEP_TOLERATED,
    .operand = STEP_TAKES_NODES,
    .read = read_request_step,
    .format = step_format_options,
    .selects = STEP_ANY_STATE,
    .candidates = STEP_AMONG_MEMBERS,
    .memory = STEP_FORGOTTEN,
    .change = STEP_CHANGES_MEMBERS,
};

const struct step_type step_type_transfer = {
    .key = "transfer",
    .action = EXPERIMENT_TRANSFER,
    .family = STEP_MEMBERSHIP,
    .role = STEP_ACTS_ONCE,
    .on_failure = STEP_TOLERATED,
    .operand = STEP_TAKES_NODES,
    .read = read_request_step,
    .format = step_format_options,
    .selects = STEP_ANY_STATE,
    .candidates = STEP_AMONG_MEMBERS,
    .memory = STEP_FORGOTTEN,
    .change = STEP_CHANGES_LEADER,
};

const struct step_type step_type_snapshot = {
    .key = "snapshot",
    .action = EXPERIMENT_SNAPSHOT,
    .family = STEP_MEMBERSHIP,
    .role = STEP_ACTS_ONCE,
    .on_failure = STEP_TOLERATED,
    .operand = STEP_TAKES_NODES,
    .read = read_request_step,
    .format = step_format_options,
    .selects = STEP_RUNNING,
    .candidates = STEP_AMONG_MEMBERS,
    .memory = STEP_FORGOTTEN,
    .change = STEP_CHANGES_NO_ROLE,
};
