/* Responds to the commands that need neither the log nor a leader, such as INFO. */
#include <inttypes.h>

#include "examples/raftkv/node/command.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/version.h"

/* Writes the states of the connections, such as "n1=connected,n2=down". */
static void describe_peers(const struct node *node, struct bytes *out)
{
    static const char *const names[] = {"down", "connecting", "connected"};
    const struct raft_membership *membership = raft_get_membership(node->raft);
    const char *separator = "";
    for (uint8_t i = 0; i < membership->count; i++) {
        const struct raft_member *member = &membership->members[i];
        if (member->node == node->options->self)
            continue;
        bytes_append_format(out, "%s%s=%s", separator, member->name,
                            names[node->outlet.link(node->outlet.context, member->node)]);
        separator = ",";
    }
}

static void describe_members(const struct node *node, bool voters, struct bytes *out)
{
    const struct raft_membership *membership = raft_get_membership(node->raft);
    const char *separator = "";
    bytes_append_format(out, "%s:", voters ? "members" : "learners");
    for (uint8_t i = 0; i < membership->count && !node_awaits_membership(node); i++) {
        if (membership->members[i].voter != voters)
            continue;
        bytes_append_format(out, "%s%s", separator, membership->members[i].name);
        separator = ",";
    }
    bytes_append_format(out, "\r\n");
}

void node_describe(const struct node *node, struct bytes *text)
{
    const struct raft_status status = raft_get_status(node->raft, node->now_ns);
    uint64_t up_s = (node->now_ns - node->started_ns) / NS_PER_S;
    bytes_append_format(text, "# Server\r\nredis_mode:standalone\r\nraftkv_version:" SEVER_VERSION
                              "\r\n");
    bytes_append_format(text, "process_id:%d\r\nuptime_in_seconds:%" PRIu64 "\r\n",
                        node->process_id, up_s);
    bytes_append_format(text, "\r\n# Raft\r\nnode:%s\r\nrole:%s\r\n", node->options->common.id,
                        raft_role_name(status.role));
    bytes_append_format(text, "term:%" PRIu64 "\r\nleader:%s\r\nquorum:%s\r\n", status.term,
                        node_name(node, status.leader), status.quorum ? "yes" : "no");
    if (node->options->lease_reads)
        bytes_append_format(text, "lease:%s\r\n", status.lease ? "yes" : "no");
    bytes_append_format(text, "commit_index:%" PRIu64 "\r\napplied_index:%" PRIu64 "\r\n",
                        status.commit_index, node->applied_index);
    bytes_append_format(text, "log_last_index:%" PRIu64 "\r\nlog_last_term:%" PRIu64 "\r\n",
                        status.last_index, status.last_term);
    bytes_append_format(text, "log_first_index:%" PRIu64 "\r\nsnapshot_index:%" PRIu64 "\r\n",
                        raft_first_index(node->raft), raft_get_snapshot(node->raft)->index);
    bytes_append_format(text, "snapshots_taken:%" PRIu64 "\r\nsnapshots_installed:%" PRIu64 "\r\n",
                        node->snapshots.taken, node->snapshots.installed);
    describe_members(node, true, text);
    describe_members(node, false, text);
    bytes_append_format(text, "membership_index:%" PRIu64 "\r\n",
                        raft_get_membership(node->raft)->index);
    bytes_append_format(text, "cluster:%s\r\npeers:", node->cluster);
    describe_peers(node, text);
    bytes_append_format(text, "\r\n\r\n# Clients\r\nconnected_clients:%u\r\n", node->client_count);
    bytes_append_format(text, "\r\n# Stats\r\ntotal_commands_processed:%" PRIu64 "\r\n",
                        node->commands_processed);
    bytes_append_format(text, "\r\n# Keyspace\r\nkeys:%zu\r\n", kv_count_client_keys(node->kv));
    bytes_append_format(text, "sessions:%zu\r\n", node->sessions.count);
}

static void describe(void *node, struct bytes *text)
{
    node_describe(node, text);
}

static int64_t get_wall(void *context)
{
    const struct node *node = context;
    return node->outlet.wall_ns(node->outlet.context);
}

void node_respond_local(struct node *node, struct session *session, struct transaction *transaction,
                        const struct resp_command *command, struct bytes *reply)
{
    if (transaction_respond(node, transaction, command, reply))
        return;
    const struct session_server server = {.name = "raftkv",
                                          .role = raft_role_name(node->status.role),
                                          .context = node,
                                          .wall_ns = get_wall,
                                          .describe = describe};
    enum session_result result = session_respond(session, &server, command, reply);
    if (result == SESSION_RESET)
        transaction_end(transaction);
    else if (result == SESSION_WRONG_COUNT)
        transaction_note_error(transaction);
}
