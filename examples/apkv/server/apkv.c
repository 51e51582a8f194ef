/* Runs the event loop of the apkv server.
 *
 * During a turn, messages and commands go to the replica as they arrive, and the responses are
 * buffered. Then replica_end_turn (turn.h) sends messages and persists the changes with one
 * fdatasync. The responses are sent only after that.
 *
 * A response never waits for another node. If fdatasync fails, the state of the disk is unknown,
 * and the process exits. */
#include "examples/apkv/server/apkv.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/random.h>

#include "proxy/base/log.h"
#include "proxy/base/monotonic.h"

enum { RENEW_PAUSE_MS = 5 };

[[nodiscard]]
static int open_replica(struct apkv *apkv, struct error *error)
{
    const struct apkv_options *options = apkv->options;
    while (apkv->identity == 0)
        if (getrandom(&apkv->identity, sizeof(apkv->identity), 0) != sizeof(apkv->identity))
            return error_set(error, -errno, "can't get random numbers: %s", strerror(errno));
    struct replica_config config = {
        .identity = apkv->identity,
        .peer_count = options->peer_count,
        .gossip_ns = options->gossip_ns,
        .clock = options->clock,
    };
    apkv->replica = replica_create(&config, monotonic_now_ns());
    int code = journal_open(options->common.data_directory, options->common.id, apkv->replica,
                            &apkv->journal, error);
    if (code)
        return code;
    struct replica_status status = replica_get_status(apkv->replica, monotonic_now_ns());
    log_info("%s: loaded %zu keys from the journal; the replica ID is %016" PRIx64,
             options->common.id, status.keys, apkv->identity);
    return 0;
}

int apkv_open(struct apkv *apkv, const struct apkv_options *options, struct error *error)
{
    memset(apkv, 0, sizeof(*apkv));
    apkv->options = options;
    apkv->clients = (struct connection_list){.handler = &apkv_clients_handler, .context = apkv};
    int code =
        connections_set_limit(&apkv->clients, APKV_DESCRIPTORS_RESERVED, APKV_CLIENTS_MAX, error);
    if (!code)
        code = loop_create(&apkv->loop, error);
    if (!code)
        code = open_replica(apkv, error);
    if (!code)
        code = apkv_peers_open(apkv, error);
    if (!code)
        code =
            connections_listen(&apkv->clients, apkv->loop, &options->common.client_address, error);
    if (code)
        apkv_close(apkv);
    apkv->started_ns = monotonic_now_ns();
    return code;
}

void apkv_close(struct apkv *apkv)
{
    connections_close(&apkv->clients);
    peers_close(&apkv->peers);
    replica_output_free(&apkv->output);
    replica_destroy(apkv->replica);
    journal_close(apkv->journal);
    if (apkv->loop)
        loop_destroy(apkv->loop);
    memset(apkv, 0, sizeof(*apkv));
}

static void fail(struct apkv *apkv, const char *what)
{
    log_error("%s: %s", apkv->options->common.id, what);
    apkv->stop = true;
    apkv->exit_code = APKV_EXIT_FAILED;
}

static void send_message(void *context, const struct replica_message *message)
{
    apkv_peers_send(context, message);
}

static size_t add_changes(void *context, const struct bytes *changes)
{
    struct apkv *apkv = context;
    journal_add(apkv->journal, changes);
    return journal_waiting_bytes(apkv->journal);
}

[[nodiscard]]
static int sync_changes(void *context, struct error *error)
{
    return journal_sync(((struct apkv *)context)->journal, error);
}

/* Returns true if there is more to do at once. */
static bool finish_turn(struct apkv *apkv)
{
    struct error error = {0};
    char text[ERROR_MESSAGE_MAX + ERROR_PLACE_MAX];
    int code = replica_end_turn(apkv->replica, &apkv->turn, &apkv->output, loop_now_ns(apkv->loop),
                                apkv->stop, &error);
    if (!code)
        code = journal_renew(apkv->journal, apkv->replica, &apkv->renewing, &error);
    if (code) {
        fail(apkv, error_text(&error, text, sizeof(text)));
        return false;
    }
    return connections_flush(&apkv->clients);
}

static uint64_t next_deadline(const struct apkv *apkv)
{
    uint64_t due = replica_next_turn_ns(apkv->replica, &apkv->turn);
    uint64_t soon = loop_now_ns(apkv->loop) + RENEW_PAUSE_MS * NS_PER_MS;
    return apkv->renewing && soon < due ? soon : due;
}

int apkv_run(struct apkv *apkv)
{
    bool again = true; /* The first turn does not wait for an event. */
    apkv->turn = (struct replica_turn){
        .context = apkv, .send = send_message, .add = add_changes, .sync = sync_changes};
    while (!apkv->stop) {
        int code = loop_turn(apkv->loop, again ? 0 : next_deadline(apkv));
        if (code) {
            fail(apkv, strerror(-code));
            break;
        }
        again = finish_turn(apkv);
    }
    return apkv->exit_code;
}
