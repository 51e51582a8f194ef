/* This file runs apkv's replica and server turn in virtual time, with a journal in memory. Sessions
 * support only the data commands, which are all that workloads use.
 *
 * Nodes exchange the replica's messages one at a time. The first message on a new connection is
 * empty and stands for the server's HELLO.
 *
 * The invariants are those of a replicated data type. A replica recovers the state that it has
 * synced, a write is on the disk before it is acknowledged, and the result of a merge depends
 * neither on the order nor on repetition. */
#include "chaos/sim/apkv.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/type.h"
#include "chaos/history/txn.h"
#include "chaos/sim/system.h"
#include "chaos/workload/outcome.h"
#include "examples/apkv/core/options.h"
#include "examples/apkv/core/turn.h"
#include "proxy/base/array.h"

struct disk {
    struct bytes journal;
    uint64_t digest; /* The state that the journal holds, or 0 if that is not known. */
};

struct answer { /* a response that waits for the end of the turn */
    unsigned client;
    size_t length;
};

struct apkv {
    struct apkv_options options;
    struct sim_outlet outlet;
    struct sim_invariants *invariants;
    size_t self;
    struct disk *disk;
    struct replica *replica;
    struct replica_output output;
    struct replica_turn turn;
    size_t places[REPLICA_PEERS_MAX]; /* each peer's index in the experiment */
    bool reached[REPLICA_PEERS_MAX];
    struct bytes unsynced; /* changes that are lost in a crash */
    bool has_written;      /* A client has changed something in this turn. */
    struct bytes texts;    /* the pending responses, concatenated */
    struct answer *answers;
    size_t response_count, response_capacity;
    struct resp_command command; /* This is too large for the stack. */
};

static void *disk_create(void)
{
    return memory_allocate_zeroed(1, sizeof(struct disk));
}

static void disk_free(void *context)
{
    struct disk *disk = context;
    bytes_free(&disk->journal);
    free(disk);
}

struct bytes *sim_apkv_journal(void *disk)
{
    return &((struct disk *)disk)->journal;
}

struct replica *sim_apkv_replica(void *node)
{
    return ((struct apkv *)node)->replica;
}

struct replica_output *sim_apkv_output(void *node)
{
    return &((struct apkv *)node)->output;
}

bool sim_apkv_is_synced(const void *node)
{
    const struct apkv *apkv = node;
    return bytes_length(&apkv->unsynced) == 0 && bytes_length(&apkv->output.changes) == 0;
}

/* ---- invariants ------------------------------------------------------------------------------ */

static uint64_t digest_of(const struct replica *replica)
{
    return replica_get_status(replica, 0).digest;
}

/* Merges `rounds` journals into a new replica, beginning with `first` and moving on by `step`. */
static uint64_t merge_journals(void *const *disks, size_t count, size_t first, size_t step,
                               size_t rounds)
{
    struct replica_config config = {.identity = 1, .gossip_ns = 1};
    struct replica *replica = replica_create(&config, 0);
    for (size_t i = 0; i < rounds; i++) {
        const struct bytes *journal = sim_apkv_journal(disks[(first + i * step) % count]);
        (void)replica_load(replica, bytes_get(journal), bytes_length(journal));
    }
    uint64_t digest = digest_of(replica);
    replica_destroy(replica);
    return digest;
}

static void finish(struct sim_invariants *invariants, void *const *disks, size_t count)
{
    if (invariants->checking && merge_journals(disks, count, 0, 1, count) !=
                                    merge_journals(disks, count, count - 1, count - 1, count + 1))
        sim_violate(invariants, "convergence", 0,
                    "and its peers hold changes whose result depends on their order or repetition");
}

/* ---- callbacks of a turn ---- */

static void send_message(void *context, const struct replica_message *message)
{
    const struct apkv *apkv = context;
    apkv->outlet.send(apkv->outlet.context, apkv->places[message->peer], "gossip",
                      bytes_get(&message->bytes), bytes_length(&message->bytes));
}

static size_t add_changes(void *context, const struct bytes *changes)
{
    struct apkv *apkv = context;
    bytes_append(&apkv->unsynced, bytes_get(changes), bytes_length(changes));
    return bytes_length(&apkv->unsynced);
}

[[nodiscard]]
static int sync_changes(void *context, struct error *error)
{
    struct apkv *apkv = context;
    (void)error;
    bytes_append(&apkv->disk->journal, bytes_get(&apkv->unsynced), bytes_length(&apkv->unsynced));
    bytes_consume(&apkv->unsynced, bytes_length(&apkv->unsynced));
    apkv->disk->digest = apkv->invariants->checking ? digest_of(apkv->replica) : 0;
    return 0;
}

/* ---- start and stop -------------------------------------------------------------------------- */

[[nodiscard]]
static int parse_options(const struct sim_node_setup *setup, struct apkv_options *options,
                         struct error *error)
{
    static char program[] = "apkv";
    enum options_action action;
    int count = (int)setup->argument_count + 1;
    char **argv = sim_make_arguments(setup, program);
    int code = apkv_options_parse(count, argv, options, &action, error);
    free(argv);
    if (code == 0 && action == OPTIONS_SHOWED)
        return error_set(error, -EINVAL,
                         "the node's command only prints its help or version, so there is no "
                         "server to simulate");
    return code;
}

[[nodiscard]]
static int find_places(struct apkv *apkv, const struct sim_node_setup *setup, struct error *error)
{
    const struct apkv_options *options = &apkv->options;
    if (strcmp(options->common.id, setup->nodes[setup->self]) != 0)
        return error_set_at(error, -EINVAL, "--id", "'%s' is not this node's name: write {name}",
                            options->common.id);
    int code = 0;
    for (uint8_t i = 0; i < options->peer_count && code == 0; i++)
        code = sim_find_place(setup, options->peers[i].name, "--peers", &apkv->places[i], error);
    return code;
}

static void stop(void *context)
{
    struct apkv *apkv = context;
    replica_destroy(apkv->replica);
    replica_output_free(&apkv->output);
    bytes_free(&apkv->unsynced);
    bytes_free(&apkv->texts);
    free(apkv->answers);
    free(apkv);
}

[[nodiscard]]
static int open_replica(struct apkv *apkv, uint64_t seed, uint64_t now_ns, struct error *error)
{
    const struct bytes *journal = &apkv->disk->journal;
    struct replica_config config = {
        .identity = seed ? seed : 1,
        .peer_count = apkv->options.peer_count,
        .gossip_ns = apkv->options.gossip_ns,
        .clock = apkv->options.clock,
    };
    apkv->replica = replica_create(&config, now_ns);
    int code = replica_load(apkv->replica, bytes_get(journal), bytes_length(journal));
    if (code < 0 || (apkv->disk->digest && apkv->disk->digest != digest_of(apkv->replica)))
        sim_violate(apkv->invariants, "recovery", apkv->self, "restarts without its synced state");
    return code < 0 ? error_set(error, code, "the node's journal is corrupt") : 0;
}

[[nodiscard]]
static int start(const struct sim_node_setup *setup, void *disk, struct sim_time time, void **node,
                 struct error *error)
{
    struct apkv *apkv = memory_allocate_zeroed(1, sizeof(*apkv));
    apkv->outlet = setup->outlet;
    apkv->invariants = setup->invariants;
    apkv->self = setup->self;
    apkv->disk = disk;
    apkv->turn = (struct replica_turn){
        .context = apkv, .send = send_message, .add = add_changes, .sync = sync_changes};
    int code = parse_options(setup, &apkv->options, error);
    if (code == 0)
        code = find_places(apkv, setup, error);
    if (code == 0)
        code = open_replica(apkv, setup->seed, time.now_ns, error);
    if (code < 0)
        stop(apkv);
    else
        *node = apkv;
    return code;
}

/* ---- input ---- */

static void receive(void *context, size_t from, const void *bytes, size_t length,
                    struct sim_time time)
{
    struct apkv *apkv = context;
    uint8_t peer = 0;
    while (peer < apkv->options.peer_count && apkv->places[peer] != from)
        peer++;
    if (peer == apkv->options.peer_count)
        return; /* The sender is not one of its peers. */
    if (length == 0) {
        replica_meet(apkv->replica, peer);
        return;
    }
    const char *problem =
        replica_receive(apkv->replica, peer, bytes, length, time.now_ns, &apkv->output);
    if (!problem)
        return;
    apkv->outlet.log(apkv->outlet.context, problem);
    sim_violate(apkv->invariants, "valid messages", from, "sends a message that %s refuses: %s",
                apkv->invariants->nodes[apkv->self], problem);
}

static void add_response(struct apkv *apkv, unsigned client, size_t length)
{
    ARRAY_PUSH(apkv->answers, apkv->response_count, apkv->response_capacity,
               (struct answer){client, length});
}

static void handle_request(void *context, unsigned client, const void *bytes, size_t length,
                           struct sim_time time)
{
    struct apkv *apkv = context;
    struct replica_time now = {time.now_ns, (uint64_t)time.wall_ns};
    size_t used, before = bytes_length(&apkv->texts), changes = bytes_length(&apkv->output.changes);
    const char *problem = "it is incomplete";
    if (resp_parse(bytes, length, &apkv->command, &used, &problem) != 1)
        resp_write_error(&apkv->texts, "ERR Protocol error: %s", problem);
    else if (!replica_execute(apkv->replica, &apkv->command, 2, now, &apkv->texts, &apkv->output))
        resp_write_error(&apkv->texts, "ERR unknown command '%.*s'",
                         (int)apkv->command.arguments[0].length,
                         (const char *)apkv->command.arguments[0].bytes);
    apkv->has_written |= bytes_length(&apkv->output.changes) > changes;
    add_response(apkv, client, bytes_length(&apkv->texts) - before);
}

static void leave(void *context, unsigned client)
{
    (void)context;
    (void)client; /* The session discards responses for a closed connection. */
}

/* ---- its turns ------------------------------------------------------------------------------- */

static void meet_peers(struct apkv *apkv)
{
    const struct sim_outlet *outlet = &apkv->outlet;
    for (uint8_t i = 0; i < apkv->options.peer_count; i++) {
        bool reaches = outlet->reaches(outlet->context, apkv->places[i]);
        if (reaches && !apkv->reached[i]) {
            outlet->send(outlet->context, apkv->places[i], "hello", "", 0);
            replica_meet(apkv->replica, i);
        }
        apkv->reached[i] = reaches;
    }
}

static void respond_clients(struct apkv *apkv)
{
    for (size_t i = 0; i < apkv->response_count; i++) {
        const struct answer *answer = &apkv->answers[i];
        apkv->outlet.answer(apkv->outlet.context, answer->client, bytes_get(&apkv->texts),
                            answer->length);
        bytes_consume(&apkv->texts, answer->length);
    }
    apkv->response_count = 0;
}

static bool turn(void *context, struct sim_time time, int *status)
{
    struct apkv *apkv = context;
    (void)status;
    meet_peers(apkv);
    (void)replica_end_turn(apkv->replica, &apkv->turn, &apkv->output, time.now_ns, false, NULL);
    if (apkv->has_written && !sim_apkv_is_synced(apkv))
        sim_violate(apkv->invariants, "durability", apkv->self,
                    "acknowledges a write that is not on its disk");
    apkv->has_written = false;
    respond_clients(apkv);
    return true;
}

static uint64_t next_due_ns(const void *context)
{
    const struct apkv *apkv = context;
    return replica_next_turn_ns(apkv->replica, &apkv->turn);
}

static void read_status(void *context, struct sim_time time, struct text *out)
{
    const struct apkv *apkv = context;
    struct replica_status status = replica_get_status(apkv->replica, time.now_ns);
    text_append(out,
                "node:%s\r\nrole:replica\r\npeers_known:%u\r\npeers_reached:%u\r\n"
                "peers_equal:%u\r\nconverged:%d\r\n",
                apkv->options.common.id, apkv->options.peer_count, status.reached, status.equal,
                status.equal == status.reached);
}

static struct sim_view view(const void *context, uint64_t now_ns)
{
    const struct apkv *apkv = context;
    struct replica_status status = replica_get_status(apkv->replica, now_ns);
    return (struct sim_view){.role = SIM_REPLICA,
                             .leader = SIM_NOBODY,
                             .vote = SIM_NOBODY,
                             .serves = true,
                             .hears = (uint8_t)(status.reached + 1),
                             .needs = 1,
                             .version = status.digest};
}

static void add_word(struct resp_command *command, const char *word)
{
    command->arguments[command->count++] =
        (struct resp_argument){(const uint8_t *)word, strlen(word)};
}

/* Accounts are fields of a hash, and hold what they have gained
 * (chaos/workload/exchange_bank.c). */
static int64_t peek(void *context, enum experiment_workload_kind kind, const char *key)
{
    struct apkv *apkv = context;
    struct bytes reply = {0};
    bool account = workload_type_of(kind)->data == WORKLOAD_DATA_ACCOUNTS;
    apkv->command.count = 0;
    add_word(&apkv->command, account                                             ? "HGET"
                             : workload_type_of(kind)->data == WORKLOAD_DATA_SET ? "SCARD"
                                                                                 : "GET");
    if (account)
        add_word(&apkv->command, "bank");
    add_word(&apkv->command, key);
    replica_execute(apkv->replica, &apkv->command, 2, (struct replica_time){0}, &reply,
                    &apkv->output);
    int64_t value =
        sim_reply_number(bytes_get(&reply), bytes_length(&reply), account ? 0 : HISTORY_NIL);
    bytes_free(&reply);
    return account ? TXN_BALANCE + value : value;
}

const struct sim_system sim_apkv = {
    .program = "apkv",
    .start = start,
    .stop = stop,
    .receive = receive,
    .handle_request = handle_request,
    .leave = leave,
    .turn = turn,
    .next_due_ns = next_due_ns,
    .read_status = read_status,
    .describe_readiness = workload_describe_apkv,
    .view = view,
    .peek = peek,
    .disk_create = disk_create,
    .disk_free = disk_free,
    .finish = finish,
};
