/* Implements RAFT ADD, REMOVE, TRANSFER, SNAPSHOT and MEMBERS.
 *
 * The first three describe a goal, such as "n4 is a voter". The node passes the goal to the core
 * once per heartbeat, and the core forwards it to the current leader, which takes the next step
 * towards it. A command therefore survives lost messages and elections, and is safe to repeat.
 *
 * The errors mean the same as for a write. If a command times out after a leader may have received
 * it, the response is UNKNOWN. If it has never left this node, nothing has changed. */
#include "examples/raftkv/node/admin.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "examples/raftkv/node/client.h"
#include "examples/raftkv/node/roster.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/text.h"

/* Catching up and writing a snapshot take time in proportion to the data. */
enum { SLOW_TIMEOUTS = 10 };

struct admin_command {
    struct admin_command *next;
    struct request *request;
    bool snapshot; /* This is RAFT SNAPSHOT, so `change` is unused. */
    struct raft_change change;
    enum raft_change_result result; /* This is the last result other than FORWARDED. */
    bool begun;                     /* A leader may have acted on the command. */
    uint64_t repeat_ns;
    uint64_t snapshot_index;   /* The snapshot must cover this index. */
    uint64_t membership_index; /* This membership was the latest when the command arrived. */
    uint8_t leader;            /* This node led when the command began. */
};

/* ------------------------------------------------------------------------------ parsing --- */

/* Returns a member's address. It may be written into `text`, which has ADDRESS_TEXT_MAX bytes. */
static const char *format_address(const struct node *node, const struct raft_member *member,
                                  char *text)
{
    const struct common_options *common = &node->options->common;
    if (member->address[0] || member->node >= common->node_count)
        return member->address;
    return address_format(&common->nodes[member->node].address, text);
}

static void list_members(const struct node *node, struct bytes *reply)
{
    const struct raft_membership *membership = raft_get_membership(node->raft);
    uint8_t count = node_awaits_membership(node) ? 0 : membership->count;
    resp_write_array(reply, count);
    for (uint8_t i = 0; i < count; i++) {
        const struct raft_member *member = &membership->members[i];
        char address[ADDRESS_TEXT_MAX], line[2 * ADDRESS_TEXT_MAX];
        int length =
            snprintf(line, sizeof(line), "%s %s %s", member->name,
                     format_address(node, member, address), member->voter ? "voter" : "learner");
        resp_write_bulk(reply, line, (size_t)length);
    }
}

/* Returns whether another member has the requested address. The leader would dial that node under
 * two names, and each connection would close the other. */
static bool is_address_taken(const struct node *node, const struct raft_change *change)
{
    const struct raft_membership *membership = raft_get_membership(node->raft);
    char address[ADDRESS_TEXT_MAX];
    for (uint8_t i = 0; i < membership->count; i++)
        if (strcmp(membership->members[i].name, change->name) != 0 &&
            strcmp(format_address(node, &membership->members[i], address), change->address) == 0)
            return true;
    return false;
}

/* Copies an argument into ADDRESS_TEXT_MAX bytes. Returns false unless it is a string that fits. */
static bool copy_text(const struct resp_argument *argument, char *text)
{
    if (argument->length == 0 || argument->length >= ADDRESS_TEXT_MAX)
        return false;
    memcpy(text, argument->bytes, argument->length);
    text[argument->length] = '\0';
    return strlen(text) == argument->length;
}

/* Returns NULL, or the problem with the arguments. */
static const char *parse(const struct resp_command *command, struct admin_command *admin)
{
    const struct resp_argument *words = command->arguments;
    struct raft_change *change = &admin->change;
    size_t count = command->count;
    char text[ADDRESS_TEXT_MAX];
    struct address address;
    if (count == 2 && resp_is_word(&words[1], "SNAPSHOT"))
        admin->snapshot = true;
    else if (count == 4 && resp_is_word(&words[1], "ADD"))
        change->kind = RAFT_ADD;
    else if (count == 3 && resp_is_word(&words[1], "REMOVE"))
        change->kind = RAFT_REMOVE;
    else if ((count == 2 || count == 3) && resp_is_word(&words[1], "TRANSFER"))
        change->kind = RAFT_TRANSFER;
    else
        return "expected RAFT ADD name host:port, RAFT REMOVE name, RAFT TRANSFER [name], "
               "RAFT MEMBERS or RAFT SNAPSHOT";
    if (count > 2 && (!copy_text(&words[2], text) ||
                      nodes_parse_name(text, strlen(text), change->name, "", NULL)))
        return "invalid node name: use 1 to 32 letters, digits, underscores, dots and hyphens";
    if (count < 4)
        return NULL;
    if (!copy_text(&words[3], text) || address_parse(text, &address, NULL) ||
        address_port(&address) == 0 || address_is_any(&address))
        return "invalid address: give the node's IP address and peer port, such as 10.0.0.4:16379";
    address_format(&address, change->address);
    return NULL;
}

struct request *admin_begin(struct client *client, const struct resp_command *command)
{
    struct node *node = client->node;
    struct request *request = request_create_done(client, &(struct bytes){0});
    struct admin_command parsed = {.next = node->admin_commands,
                                   .request = request,
                                   .result = RAFT_CHANGE_BUSY,
                                   .membership_index = raft_get_membership(node->raft)->index,
                                   .leader = node->status.leader};
    const char *problem;
    if (command->count == 2 && resp_is_word(&command->arguments[1], "MEMBERS")) {
        list_members(node, &request->reply);
    } else if ((problem = parse(command, &parsed))) {
        resp_write_error(&request->reply, "ERR %s", problem);
    } else if (parsed.change.address[0] && is_address_taken(node, &parsed.change)) {
        resp_write_error(&request->reply, "ERR another member has this address: remove it first");
    } else if (!node_refuses(node, &request->reply)) {
        request->state = REQUEST_SENT;
        request->id = node->next_batch++;
        request->arrived_ns = node->now_ns;
        node->admin_commands = memory_allocate(sizeof(parsed));
        *node->admin_commands = parsed;
    }
    return request;
}

/* ------------------------------------------------------------------------------ running --- */

void admin_submit(struct node *node)
{
    for (struct admin_command *admin = node->admin_commands; admin; admin = admin->next) {
        if (admin->snapshot && !admin->begun && raft_is_upgraded(node->raft)) {
            snapshot_request(node);
            admin->begun = true;
            admin->snapshot_index = node->applied_index;
        }
        if (admin->snapshot || node->now_ns < admin->repeat_ns)
            continue;
        /* A transfer without a named target must not be repeated to the new leader, which would
         * hand over too. */
        bool any = admin->change.kind == RAFT_TRANSFER && !admin->change.name[0];
        if (any && admin->begun && node->status.leader != admin->leader)
            continue;
        if (!admin->begun)
            admin->leader = node->status.leader;
        const struct raft_event event = {
            .type = RAFT_EVENT_CHANGE, .change = &admin->change, .request = admin->request->id};
        admin->repeat_ns = node->now_ns + node->options->heartbeat_ns;
        node_step(node, event, &node->actions);
    }
}

void admin_note_answer(struct node *node, const struct raft_change_answer *answer)
{
    struct admin_command *admin = node->admin_commands;
    while (admin && admin->request->id != answer->request)
        admin = admin->next;
    if (!admin || admin->result == RAFT_CHANGE_DONE)
        return;
    if (answer->result == RAFT_CHANGE_PENDING || answer->result == RAFT_CHANGE_FORWARDED)
        admin->begun = true;
    if (answer->result == RAFT_CHANGE_PENDING && admin->change.kind == RAFT_TRANSFER)
        admin->repeat_ns = UINT64_MAX; /* Each attempt blocks writes, so there is only one. */
    if (answer->result != RAFT_CHANGE_FORWARDED)
        admin->result = answer->result;
}

/* The node watches for the result itself, because a leader that has handed over or removed itself
 * cannot report it. */
static bool is_done(const struct node *node, const struct admin_command *admin)
{
    const struct raft_membership *membership = raft_get_membership(node->raft);
    const char *name = admin->change.name;
    uint8_t leader = node->status.leader;
    if (admin->snapshot)
        return admin->begun && node->snapshots.index >= admin->snapshot_index;
    if (admin->change.kind == RAFT_REMOVE && !roster_has(node, name))
        return false;
    if (admin->result == RAFT_CHANGE_DONE || !admin->begun || admin->change.kind == RAFT_ADD)
        return admin->result == RAFT_CHANGE_DONE;
    if (admin->change.kind == RAFT_TRANSFER)
        return leader != RAFT_NONE && leader != admin->leader &&
               (!*name || strcmp(name, node_name(node, leader)) == 0);
    for (uint8_t i = 0; i < membership->count; i++)
        if (strcmp(membership->members[i].name, name) == 0)
            return false;
    return membership->index > admin->membership_index &&
           membership->index <= node->status.commit_index;
}

static const char *explain_timeout(const struct node *node, const struct admin_command *admin)
{
    if (!admin->begun && node->status.leader == RAFT_NONE && !admin->snapshot)
        return "NOQUORUM there is no leader";
    if (!admin->begun && !raft_is_upgraded(node->raft))
        return "NOTDONE not all nodes have reported support for this command: check that they "
               "are running and upgraded";
    if (admin->snapshot)
        return "UNKNOWN the snapshot is not complete yet: repeat the command to wait for it";
    if (!admin->begun)
        return "NOTDONE the leader is busy with another change: repeat the command";
    if (admin->result == RAFT_CHANGE_NOT_UPGRADED)
        return "UNKNOWN not all nodes have reported support for this command: check that they are "
               "running and upgraded, and repeat it";
    if (admin->change.kind == RAFT_ADD && admin->result == RAFT_CHANGE_PENDING)
        return "UNKNOWN the node has not responded or has not caught up yet: check that it runs "
               "with --join at that address, and repeat the command or remove it";
    return "UNKNOWN the command timed out and may still take effect: repeat it";
}

/* Returns NULL while the command may still succeed. */
static const char *find_error(const struct node *node, const struct admin_command *admin)
{
    static const char *const refusals[RAFT_CHANGE_RESULT_COUNT] = {
        [RAFT_CHANGE_FULL] = "ERR a cluster can have at most 9 members: remove one first",
        [RAFT_CHANGE_LAST_VOTER] = "ERR the last voter cannot be removed: add another one first",
        [RAFT_CHANGE_OTHER_ADDRESS] = "ERR a voter has this name and another address: remove it "
                                      "first",
        [RAFT_CHANGE_NO_SUCCESSOR] = "ERR the new leader must be a voter that is upgraded and "
                                     "responds to the leader: see RAFT MEMBERS",
        [RAFT_CHANGE_NO_MAJORITY] = "ERR this removal would leave no running majority: restart or "
                                    "remove the failed voters first, which INFO shows under peers",
    };
    if (admin->snapshot && admin->begun && node->snapshots.wanted < admin->snapshot_index)
        return "NOTDONE the disk has no room for a snapshot: free some space and repeat the "
               "command";
    if (admin->change.kind == RAFT_REMOVE && admin->result == RAFT_CHANGE_DONE &&
        node->applied_index >= raft_get_membership(node->raft)->index &&
        !roster_has(node, admin->change.name))
        return "ERR this name was never a member of the cluster: see RAFT MEMBERS";
    bool slow = admin->begun && (admin->snapshot || admin->change.kind == RAFT_ADD);
    uint64_t timeout_ns = request_timeout_ns(node) * (slow ? SLOW_TIMEOUTS : 1);
    if (refusals[admin->result] || node->now_ns - admin->request->arrived_ns < timeout_ns)
        return refusals[admin->result];
    return explain_timeout(node, admin);
}

void admin_settle(struct node *node)
{
    for (struct admin_command **link = &node->admin_commands, *admin; (admin = *link);) {
        struct request *request = admin->request;
        const char *error = find_error(node, admin);
        if (is_done(node, admin)) {
            resp_write_simple(&request->reply, "OK");
        } else if (error) {
            resp_write_error(&request->reply, "%s", error);
        } else if (request->client) { /* A command whose client has left is not repeated. */
            link = &admin->next;
            continue;
        }
        request->state = REQUEST_DONE;
        if (request->client)
            client_note_response(request->client);
        else
            request_destroy(request);
        *link = admin->next;
        free(admin);
    }
}
