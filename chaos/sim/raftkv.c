/* This file runs the node of raftkv's server in virtual time, with its store on a simulated disk.
 * Nodes exchange the frames of its wire protocol one at a time. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/type.h"
#include "chaos/history/txn.h"
#include "chaos/sim/raft_invariants.h"
#include "chaos/sim/system.h"
#include "examples/raftkv/core/raft_state.h"
#include "examples/raftkv/node/client.h"
#include "examples/raftkv/node/message.h"
#include "examples/raftkv/node/storage.h"
#include "proxy/base/random.h"

/* ---- callbacks of the node ---- */

enum { ROUNDS_MAX = 100000 };          /* A turn with more rounds than this would never end. */
enum { FILE_OPERATION_NS = 10000000 }; /* An operation in the background takes up to this long. */

struct connection {
    struct connection *next;
    unsigned number;
    struct client client;
};

struct raftkv {
    struct node node;
    struct raftkv_options options;
    struct sim_outlet outlet;
    struct sim_raft_disk *disk;
    struct storage storage;
    bool disk_failed; /* An injected fault has made the store fail, so the node is right to exit. */
    struct raft_monitor monitor;
    struct connection *connections;
    struct bytes frame; /* the frame being sent */
    int64_t wall_ns;
    bool synced; /* This round of the turn has persisted its changes. */
    struct random_stream random;
    uint64_t job_due_ns; /* The next file operation of the background job happens then. */
};

static bool is_injected(const struct raftkv *raftkv, int code)
{
    const struct sim_disk *files = &raftkv->disk->files;
    return (code == -EIO || code == -ENOSPC) &&
           (files->power == SIM_POWER_OFF || files->model->counters.affected > 0);
}

[[nodiscard]]
static int persist(void *context, const struct raft *raft, const struct raft_actions *actions,
                   struct error *error)
{
    struct raftkv *raftkv = context;
    raft_monitor_prepare(&raftkv->monitor);
    int code = storage_persist(&raftkv->storage, raft, actions, error);
    if (code) {
        sim_raft_disk_fail(raftkv->disk, raft, actions);
        raftkv->disk_failed = is_injected(raftkv, code);
        return code;
    }
    sim_raft_disk_write(raftkv->disk, raft, actions);
    raft_monitor_sync(&raftkv->monitor);
    raftkv->synced = true;
    return 0;
}

static bool reaches(const struct raftkv *raftkv, size_t place)
{
    return place != TREE_STRANGER && raftkv->outlet.reaches(raftkv->outlet.context, place);
}

static enum node_link get_link(void *context, uint8_t node)
{
    const struct raftkv *raftkv = context;
    size_t place = raft_monitor_place(&raftkv->monitor, node);
    return reaches(raftkv, place) ? NODE_LINK_UP : NODE_LINK_DOWN;
}

/* The network does all queueing, so an open link always has room. */
static size_t get_room(void *context, uint8_t node)
{
    return get_link(context, node) == NODE_LINK_UP ? TURN_PROPOSALS_MAX : 0;
}

static const char *label_of(const struct raft_message *message)
{
    static const char *const labels[RAFT_MESSAGE_TYPE_COUNT][2] = {
        [RAFT_MESSAGE_PRE_VOTE] = {"pre-vote", "pre-vote"},
        [RAFT_MESSAGE_PRE_VOTE_REPLY] = {"pre-vote-no", "pre-vote-yes"},
        [RAFT_MESSAGE_VOTE] = {"vote", "vote"},
        [RAFT_MESSAGE_VOTE_REPLY] = {"vote-no", "vote-yes"},
        [RAFT_MESSAGE_APPEND] = {"heartbeat", "append"},
        [RAFT_MESSAGE_APPEND_REPLY] = {"append-no", "append-yes"},
        [RAFT_MESSAGE_READ_INDEX] = {"read", "read"},
        [RAFT_MESSAGE_READ_INDEX_REPLY] = {"read-no", "read-yes"},
        [RAFT_MESSAGE_PROPOSE] = {"propose", "propose"},
        [RAFT_MESSAGE_PROPOSE_REPLY] = {"propose-no", "propose-yes"},
        [RAFT_MESSAGE_SNAPSHOT] = {"snapshot-probe", "snapshot"},
        [RAFT_MESSAGE_SNAPSHOT_REPLY] = {"snapshot-no", "snapshot-yes"},
        [RAFT_MESSAGE_CHANGE] = {"change", "change"},
        [RAFT_MESSAGE_CHANGE_REPLY] = {"change-reply", "change-reply"},
        [RAFT_MESSAGE_TIMEOUT_NOW] = {"timeout-now", "timeout-now"},
    };
    return labels[message->type][message->success || message->entry_count > 0];
}

/* A node whose power is failing is silent, except for the entries that a leader sends just before
 * the sync that it will not complete. */
static bool send_message(void *context, const struct raft_message *message)
{
    struct raftkv *raftkv = context;
    bool is_early = !raftkv->synced;
    if (is_early)
        raft_monitor_send_early(&raftkv->monitor, message);
    size_t place = raft_monitor_place(&raftkv->monitor, message->to);
    if (!reaches(raftkv, place))
        return false;
    if (raftkv->disk->files.power != SIM_POWER_ON && !is_early)
        return true;
    message_write_frame(&raftkv->frame, message);
    raftkv->outlet.send(raftkv->outlet.context, place, label_of(message), bytes_get(&raftkv->frame),
                        bytes_length(&raftkv->frame));
    bytes_consume(&raftkv->frame, bytes_length(&raftkv->frame));
    return true;
}

static uint64_t get_clock(void *context)
{
    return ((struct raftkv *)context)->node.now_ns;
}

static int64_t get_wall(void *context)
{
    return ((struct raftkv *)context)->wall_ns;
}

static void write_log(void *context, enum log_level level, const char *line)
{
    static const char *const names[] = {"error", "warn", "info", "debug"};
    const struct raftkv *raftkv = context;
    char whole[1200];
    if (level > raftkv->options.common.log_level)
        return;
    snprintf(whole, sizeof(whole), "%s %s", names[level], line);
    raftkv->outlet.log(raftkv->outlet.context, whole);
}

/* --------------------------------------------------------------------------- start and stop --- */

[[nodiscard]]
static int parse_options(const struct sim_node_setup *setup, struct raftkv_options *options,
                         struct error *error)
{
    static char program[] = "raftkv";
    enum options_action action;
    int count = (int)setup->argument_count + 1;
    char **argv = sim_make_arguments(setup, program);
    int code = raftkv_options_parse(count, argv, options, &action, error);
    /* The simulated disk needs no path, and this one may be freed. */
    options->common.data_directory = NULL;
    free(argv);
    if (!code && action == OPTIONS_SHOWED)
        return error_set(error, -EINVAL,
                         "the node's command only prints its help or version, so there is no "
                         "server to simulate");
    return code;
}

[[nodiscard]]
static int check_names(const struct raftkv_options *options, const struct sim_node_setup *setup,
                       struct error *error)
{
    const struct common_options *common = &options->common;
    size_t place;
    int code = sim_find_place(setup, common->id, "--id", &place, error);
    if (code == 0 && place != setup->self)
        return error_set_at(error, -EINVAL, "--id", "'%s' is not this node's name: write {name}",
                            common->id);
    for (uint8_t i = 0; i < common->node_count && code == 0; i++)
        code = sim_find_place(setup, common->nodes[i].name, "--peers", &place, error);
    return code;
}

static void set_time(struct raftkv *raftkv, struct sim_time time)
{
    raftkv->wall_ns = time.wall_ns;
    node_set_time(&raftkv->node, time.now_ns);
    if (raftkv->monitor.placed < raftkv->node.raft->peer_count)
        raft_monitor_learn_names(&raftkv->monitor);
}

static void begin_stop(void *context, struct sim_time time)
{
    struct raftkv *raftkv = context;
    set_time(raftkv, time);
    node_begin_stop(&raftkv->node);
}

static void stop(void *context)
{
    struct raftkv *raftkv = context;
    for (struct connection *each = raftkv->connections, *next; each; each = next) {
        next = each->next;
        client_close(&each->client);
        free(each);
    }
    node_close(&raftkv->node);
    store_close(raftkv->storage.store);
    bytes_free(&raftkv->frame);
    free(raftkv);
}

[[nodiscard]]
static int open_node(struct raftkv *raftkv, uint64_t seed, uint64_t now_ns, struct error *error)
{
    const struct node_setup setup = {
        .options = &raftkv->options,
        .outlet = {raftkv, persist, send_message, get_link, get_room, get_clock, get_wall,
                   write_log},
        .origin = random_draw(seed, 0, 0),
        .seed = random_draw(seed, 0, 1),
        .process_id = 1,
    };
    return node_open(&raftkv->node, &setup, now_ns, error);
}

/* If the store can't be opened, the node exits in its first turn. */
static void recover(struct raftkv *raftkv, uint64_t seed)
{
    struct node *node = &raftkv->node;
    struct error error = {0};
    struct store_files files =
        sim_disk_files(&raftkv->disk->files, (uint32_t)random_draw(seed, 0, 2));
    int code = storage_open(&raftkv->storage, node, &files, &error);
    if (code == 0) {
        raft_monitor_start(&raftkv->monitor);
        sim_raft_disk_reset(raftkv->disk, node->raft);
        return;
    }
    raftkv->disk_failed = is_injected(raftkv, code);
    if (!raftkv->disk_failed)
        sim_violate(raftkv->monitor.invariants, "recovery", raftkv->monitor.self,
                    "can't load the log that it has stored");
    node_fail(node, error.message);
}

[[nodiscard]]
static int start(const struct sim_node_setup *setup, void *disk, struct sim_time time, void **node,
                 struct error *error)
{
    struct raftkv *raftkv = memory_allocate_zeroed(1, sizeof(*raftkv));
    raftkv->outlet = setup->outlet;
    raftkv->disk = disk;
    raftkv->monitor = (struct raft_monitor){.invariants = setup->invariants,
                                            .node = &raftkv->node,
                                            .disk = disk,
                                            .nodes = setup->nodes,
                                            .self = setup->self,
                                            .node_count = setup->node_count};
    raftkv->random.key = random_draw(setup->seed, 0, 3);
    int code = parse_options(setup, &raftkv->options, error);
    if (!code)
        code = check_names(&raftkv->options, setup, error);
    if (!code)
        code = open_node(raftkv, setup->seed, time.now_ns, error);
    if (code) {
        stop(raftkv);
        return code;
    }
    set_time(raftkv, time);
    node_start(&raftkv->node, time.now_ns);
    recover(raftkv, setup->seed);
    *node = raftkv;
    return 0;
}

/* ------------------------------------------------------------------------------- its turns --- */

/* This does what the handshake does in the server. */
static uint8_t find_number(struct raftkv *raftkv, size_t place)
{
    const struct raft_monitor *monitor = &raftkv->monitor;
    for (uint8_t node = 0; node < monitor->placed; node++)
        if (raft_monitor_place(monitor, node) == place)
            return node;
    return raft_meet(raftkv->node.raft, monitor->nodes[place], NULL);
}

static void receive(void *context, size_t from, const void *bytes, size_t length,
                    struct sim_time time)
{
    struct raftkv *raftkv = context;
    struct node *node = &raftkv->node;
    struct frame frame;
    struct raft_message message;
    const char *problem = "an unexpected frame";
    size_t used;
    if (node->ended)
        return; /* It could not start. */
    uint8_t peer = find_number(raftkv, from);
    set_time(raftkv, time);
    if (frame_read(bytes, length, &frame, &used, &problem) == 1 &&
        !(problem = message_read_frame(&frame, &message))) {
        node_receive(node, peer, &message);
        raft_monitor_receive(&raftkv->monitor, &message);
        raft_message_release(&message);
    } else {
        sim_violate(raftkv->monitor.invariants, "valid messages", from,
                    "sends a message that %s refuses: %s", raftkv->options.common.id, problem);
        node_log(node, LOG_LEVEL_WARN, "%s: a message from %s is dropped: %s",
                 raftkv->options.common.id, node_name(node, peer), problem);
    }
}

/* Returns the list pointer to the client's connection, or the final NULL pointer. */
static struct connection **find_connection(struct raftkv *raftkv, unsigned number)
{
    struct connection **link = &raftkv->connections;
    while (*link && (*link)->number != number)
        link = &(*link)->next;
    return link;
}

static void drop_connection(struct connection **link)
{
    struct connection *connection = *link;
    *link = connection->next;
    client_close(&connection->client);
    free(connection);
}

static void handle_request(void *context, unsigned client, const void *bytes, size_t length,
                           struct sim_time time)
{
    struct raftkv *raftkv = context;
    struct connection **link = find_connection(raftkv, client);
    set_time(raftkv, time);
    if (!*link) {
        *link = memory_allocate_zeroed(1, sizeof(**link));
        (*link)->number = client;
        client_open(&(*link)->client, &raftkv->node);
    }
    bytes_append(&(*link)->client.session.in, bytes, length);
    client_take(&(*link)->client);
}

static void leave(void *context, unsigned client)
{
    struct connection **link = find_connection(context, client);
    if (*link)
        drop_connection(link);
}

/* Sends the client's pending responses. Returns true if it has more work to do now. */
static bool advance(const struct raftkv *raftkv, struct connection *connection)
{
    struct client *client = &connection->client;
    client_advance(client);
    bool was_full = !client_may_take_more(&client->session);
    if (bytes_length(&client->session.out))
        raftkv->outlet.answer(raftkv->outlet.context, connection->number,
                              bytes_get(&client->session.out), bytes_length(&client->session.out));
    bytes_consume(&client->session.out, bytes_length(&client->session.out));
    return client_has_work(client, was_full);
}

/* Serves all clients. Returns true if that created requests or left work to do. */
static bool respond_clients(struct raftkv *raftkv)
{
    uint32_t waiting = raftkv->node.waiting_count;
    bool again = false;
    for (struct connection **link = &raftkv->connections; *link;) {
        struct client *client = &(*link)->client;
        if (client->session.dirty)
            client->session.dirty = advance(raftkv, *link);
        again = again || client->session.dirty;
        if (client->session.closing && !client->first)
            drop_connection(link); /* The client sent QUIT or a malformed request. */
        else
            link = &(*link)->next;
    }
    return again || raftkv->node.waiting_count > waiting;
}

/* Performs the next file operation of the node's background job, if that is due. */
static void run_job(struct raftkv *raftkv)
{
    struct node *node = &raftkv->node;
    struct store_job *job = snapshot_job(node);
    if (job && node->now_ns >= raftkv->job_due_ns && store_job_step(job))
        snapshot_finish_job(node);
}

static bool turn(void *context, struct sim_time time, int *status)
{
    struct raftkv *raftkv = context;
    struct node *node = &raftkv->node;
    unsigned rounds = 0;
    set_time(raftkv, time);
    /* The power can fail at any of the syncs of a snapshot, not only at the next one. */
    bool has_snapshot = node->snapshots.phase != SNAPSHOT_IDLE;
    raftkv->disk->files.spared_syncs = has_snapshot ? random_next(&raftkv->random) % 4 : 0;
    run_job(raftkv);
    for (bool again = !node->ended; again;) {
        raftkv->synced = false;
        node_turn(node);
        if (!node->ended)
            raft_monitor_apply(&raftkv->monitor);
        if (++rounds == ROUNDS_MAX)
            node_fail(node, "is stuck in a busy loop");
        again = !node->ended && (respond_clients(raftkv) || node_has_work(node));
    }
    if (node->snapshots.busy && node->now_ns >= raftkv->job_due_ns)
        raftkv->job_due_ns = node->now_ns + 1 + random_next(&raftkv->random) % FILE_OPERATION_NS;
    if (node->snapshots.failure)
        raftkv->disk_failed = is_injected(raftkv, node->snapshots.failure);
    if (node->exit_code == NODE_EXIT_FAILED && !raftkv->disk_failed)
        sim_violate(raftkv->monitor.invariants, "no internal error", raftkv->monitor.self,
                    "stops with an error: see its log");
    *status = node->exit_code;
    return !node->ended;
}

static uint64_t next_due_ns(const void *context)
{
    const struct raftkv *raftkv = context;
    uint64_t due = node_next_due_ns(&raftkv->node);
    return raftkv->node.snapshots.busy && raftkv->job_due_ns < due ? raftkv->job_due_ns : due;
}

static void read_status(void *context, struct sim_time time, struct text *out)
{
    struct raftkv *raftkv = context;
    struct bytes text = {0};
    set_time(raftkv, time);
    node_describe(&raftkv->node, &text);
    text_append_bytes(out, bytes_get(&text), bytes_length(&text));
    bytes_free(&text);
}

static int place_of(const struct raftkv *raftkv, uint8_t node)
{
    size_t place =
        node < RAFT_NUMBERS_MAX ? raft_monitor_place(&raftkv->monitor, node) : TREE_STRANGER;
    return place == TREE_STRANGER ? SIM_NOBODY : (int)place;
}

static bool leads(const void *context, uint64_t *term)
{
    const struct raft *raft = ((const struct raftkv *)context)->node.raft;
    *term = raft->term;
    return raft->role == RAFT_LEADER;
}

static struct sim_view view(const void *context, uint64_t now_ns)
{
    static const enum sim_role roles[] = {[RAFT_FOLLOWER] = SIM_FOLLOWER,
                                          [RAFT_PRE_CANDIDATE] = SIM_PRE_CANDIDATE,
                                          [RAFT_CANDIDATE] = SIM_CANDIDATE,
                                          [RAFT_LEADER] = SIM_LEADER};
    const struct raftkv *raftkv = context;
    struct raft_status status = raft_get_status(raftkv->node.raft, now_ns);
    const struct raft_membership *membership = raft_get_membership(raftkv->node.raft);
    struct sim_view seen = {
        .role = roles[status.role],
        .leader = place_of(raftkv, status.leader),
        .vote = place_of(raftkv, raftkv->node.raft->vote),
        .serves = status.quorum,
        .hears = status.reachable,
        .needs = (uint8_t)raft_quorum(raftkv->node.raft),
        .term = status.term,
        .commit_index = raftkv->node.applied_index,
        .version = raftkv->node.applied_index,
        .last_index = raftkv->disk->last_index,
        .stretches = raftkv->disk->stretches,
        .stretch_count = raftkv->disk->stretch_count,
        .snapshot_index = raftkv->node.snapshots.index,
        .installs = raftkv->node.snapshots.installed,
        .membership_index = membership->index,
    };
    for (uint8_t i = 0; i < membership->count && !node_awaits_membership(&raftkv->node); i++) {
        const struct raft_member *member = &membership->members[i];
        node_set *set = member->voter ? &seen.voters : &seen.learners;
        size_t place = raft_monitor_place(&raftkv->monitor, member->node);
        if (place < TREE_STRANGER)
            *set |= node_set_of(place);
    }
    return seen;
}

/* A set is a list of numbers, with blanks between them. */
static int64_t count_elements(const struct bytes *reply)
{
    const uint8_t *text = bytes_get(reply);
    int64_t count = 1;
    for (size_t i = 0, length = bytes_length(reply); i + 1 < length; i++)
        count += text[i] == ' ' && text[i + 1] != '\r';
    return count;
}

static int64_t peek(void *context, enum experiment_workload_kind kind, const char *key)
{
    const struct raftkv *raftkv = context;
    struct bytes command = {0}, reply = {0};
    kv_encode(&command, KV_GET, &(struct resp_argument){(const uint8_t *)key, strlen(key)}, 1);
    kv_apply(raftkv->node.kv, bytes_get(&command), bytes_length(&command), &reply);
    int64_t value = sim_reply_number(
        bytes_get(&reply), bytes_length(&reply),
        workload_type_of(kind)->data == WORKLOAD_DATA_ACCOUNTS ? TXN_BALANCE : HISTORY_NIL);
    if (workload_type_of(kind)->data == WORKLOAD_DATA_SET)
        value = value == HISTORY_NIL ? 0 : count_elements(&reply);
    bytes_free(&command);
    bytes_free(&reply);
    return value;
}

const struct sim_system sim_raftkv = {
    .program = "raftkv",
    .start = start,
    .stop = stop,
    .begin_stop = begin_stop,
    .receive = receive,
    .handle_request = handle_request,
    .leave = leave,
    .turn = turn,
    .next_due_ns = next_due_ns,
    .read_status = read_status,
    .leads = leads,
    .view = view,
    .peek = peek,
    .disk_create = sim_raft_disk_create,
    .disk_free = sim_raft_disk_free,
    .disk_files = sim_raft_disk_files,
    .finish = raft_monitor_finish,
};
