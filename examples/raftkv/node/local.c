/* Commands that are answered on the spot: no log, no leader needed. */
#include <inttypes.h>
#include <string.h>

#include "examples/raftkv/node/command.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/version.h"

static void respond_ping(struct node *node, struct session *session,
                         const struct resp_command *command, struct bytes *reply)
{
    (void)session;
    (void)node;
    if (command->count > 1)
        resp_write_bulk(reply, command->arguments[1].bytes, command->arguments[1].length);
    else
        resp_write_simple(reply, "PONG");
}

static void respond_empty(struct node *node, struct session *session,
                          const struct resp_command *command, struct bytes *reply)
{
    (void)session;
    (void)node;
    (void)command;
    resp_write_array(reply, 0);
}

/* redis-benchmark asks for two settings and warns when it gets no answer. Everything else: none. */
static void respond_config(struct node *node, struct session *session,
                           const struct resp_command *command, struct bytes *reply)
{
    (void)node;
    static const char *const settings[][2] = {{"save", ""}, {"appendonly", "yes"}};
    if (!resp_is_word(&command->arguments[1], "GET")) {
        resp_write_error(reply, "ERR only CONFIG GET is supported");
        return;
    }
    for (size_t i = 0; command->count == 3 && i < sizeof(settings) / sizeof(settings[0]); i++) {
        if (!resp_is_word(&command->arguments[2], settings[i][0]))
            continue;
        resp_write_map(reply, 1, session->protocol);
        resp_write_bulk(reply, settings[i][0], strlen(settings[i][0]));
        resp_write_bulk(reply, settings[i][1], strlen(settings[i][1]));
        return;
    }
    resp_write_map(reply, 0, session->protocol);
}

static void respond_time(struct node *node, struct session *session,
                         const struct resp_command *command, struct bytes *reply)
{
    (void)session;
    (void)command;
    int64_t now_us = node->outlet.wall_ns(node->outlet.context) / 1000;
    struct bytes number = {0};
    resp_write_array(reply, 2);
    bytes_append_format(&number, "%" PRId64, now_us / 1000000);
    resp_write_bulk(reply, bytes_get(&number), bytes_length(&number));
    bytes_consume(&number, bytes_length(&number));
    bytes_append_format(&number, "%" PRId64, now_us % 1000000);
    resp_write_bulk(reply, bytes_get(&number), bytes_length(&number));
    bytes_free(&number);
}

static void respond_select(struct node *node, struct session *session,
                           const struct resp_command *command, struct bytes *reply)
{
    (void)session;
    (void)node;
    const struct resp_argument *database = &command->arguments[1];
    if (database->length == 1 && database->bytes[0] == '0')
        resp_write_simple(reply, "OK");
    else
        resp_write_error(reply, "ERR DB index is out of range: only database 0 exists");
}

/* "n1=connected,n2=down" */
static void describe_peers(const struct node *node, struct bytes *out)
{
    static const char *const names[] = {"down", "connecting", "connected"};
    const char *separator = "";
    for (uint8_t i = 0; i < node->options->common.node_count; i++) {
        if (i == node->options->self)
            continue;
        bytes_append_format(out, "%s%s=%s", separator, node->options->common.nodes[i].name,
                            names[node->outlet.link(node->outlet.context, i)]);
        separator = ",";
    }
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
    bytes_append_format(text, "cluster:%s\r\npeers:", node->cluster);
    describe_peers(node, text);
    bytes_append_format(text, "\r\n\r\n# Clients\r\nconnected_clients:%u\r\n", node->client_count);
    bytes_append_format(text, "\r\n# Stats\r\ntotal_commands_processed:%" PRIu64 "\r\n",
                        node->commands_processed);
    bytes_append_format(text, "\r\n# Keyspace\r\nkeys:%zu\r\n", kv_count(node->kv));
}

static void respond_info(struct node *node, struct session *session,
                         const struct resp_command *command, struct bytes *reply)
{
    (void)command;
    struct bytes text = {0};
    node_describe(node, &text);
    resp_write_text(reply, bytes_get(&text), bytes_length(&text), session->protocol);
    bytes_free(&text);
}

static const struct local_command local_commands[] = {
    {"PING", 0, 1, respond_ping},
    {"ECHO", 1, 1, respond_ping},
    {"INFO", 0, RESP_ARGUMENTS_MAX, respond_info},
    {"TIME", 0, 0, respond_time},
    {"CONFIG", 1, RESP_ARGUMENTS_MAX, respond_config},
    {"COMMAND", 0, RESP_ARGUMENTS_MAX, respond_empty},
    {"SELECT", 1, 1, respond_select},
    {NULL, 0, 0, NULL},
};

static const struct local_command *find_command(const struct local_command *command,
                                                const struct resp_argument *name)
{
    while (command->name && !resp_is_word(name, command->name))
        command++;
    return command->name ? command : NULL;
}

bool node_respond_local(struct node *node, struct session *session,
                        const struct resp_command *command, struct bytes *reply)
{
    const struct resp_argument *name = &command->arguments[0];
    const struct local_command *known = find_command(local_commands, name);
    if (!known)
        known = find_command(session_commands, name);
    if (!known)
        known = find_command(transaction_commands, name);
    if (!known)
        return false;
    size_t count = command->count - 1;
    if (count >= known->minimum && count <= known->maximum) {
        known->answer(node, session, command, reply);
        return true;
    }
    resp_write_error(reply, "ERR wrong number of arguments for '%s' command", known->name);
    transaction_note_error(&session->transaction);
    return true;
}
