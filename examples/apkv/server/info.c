/* Writes the response to the INFO command. */
#include <inttypes.h>
#include <unistd.h>

#include "examples/apkv/server/apkv.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/version.h"

static void describe_replica(const struct apkv *apkv, const struct replica_status *status,
                             struct bytes *text)
{
    static const char *const states[] = {"silent", "differs", "equal"};
    const struct apkv_options *options = apkv->options;
    bytes_append_format(text, "\r\n# Replica\r\nnode:%s\r\nrole:replica\r\n", options->common.id);
    bytes_append_format(text, "identity:%016" PRIx64 "\r\nclock:%s\r\n", apkv->identity,
                        options->clock == REPLICA_CLOCK_WALL ? "wall" : "hybrid");
    bytes_append_format(text, "peers_known:%u\r\npeers_reached:%u\r\npeers_equal:%u\r\n",
                        options->peer_count, status->reached, status->equal);
    bytes_append_format(text, "converged:%d\r\npeers:", status->equal == status->reached);
    for (uint8_t i = 0; i < options->peer_count; i++)
        bytes_append_format(text, "%s%s=%s", i ? "," : "", options->peers[i].name,
                            states[status->peers[i]]);
    bytes_append_format(text, "\r\ndigest:%016" PRIx64 "\r\n", status->digest);
}

/* Reports how long the reachable peers have agreed on each range of keys. */
static void describe_ranges(const struct apkv *apkv, const struct replica_status *status,
                            struct bytes *text)
{
    uint64_t now = loop_now_ns(apkv->loop);
    unsigned agree = 0;
    for (unsigned i = 0; i < REPLICA_RANGES; i++)
        agree += status->agreed_since_ns[i] > 0;
    bytes_append_format(text, "\r\n# Agreement\r\nranges_agree:%u\r\n", agree);
    for (unsigned i = 0; i < REPLICA_RANGES; i++) {
        uint64_t since = status->agreed_since_ns[i];
        bytes_append_format(text, "range_%x:", i);
        if (since)
            bytes_append_format(text, "agrees,ms=%" PRIu64 "\r\n", (now - since) / NS_PER_MS);
        else
            bytes_append_format(text, "differs\r\n");
    }
}

void apkv_describe(void *context, struct bytes *text)
{
    const struct apkv *apkv = context;
    uint64_t now = loop_now_ns(apkv->loop);
    struct replica_status status = replica_get_status(apkv->replica, now);
    bytes_append_format(text,
                        "# Server\r\nredis_mode:standalone\r\napkv_version:" SEVER_VERSION "\r\n");
    bytes_append_format(text, "process_id:%d\r\nuptime_in_seconds:%" PRIu64 "\r\n", (int)getpid(),
                        (now - apkv->started_ns) / NS_PER_S);
    describe_replica(apkv, &status, text);
    describe_ranges(apkv, &status, text);
    bytes_append_format(text, "\r\n# Clients\r\nconnected_clients:%u\r\n", apkv->clients.count);
    bytes_append_format(text, "\r\n# Stats\r\ntotal_commands_processed:%" PRIu64 "\r\n",
                        apkv->commands_processed);
    bytes_append_format(text, "peer_bytes_sent:%" PRIu64 "\r\npeer_bytes_received:%" PRIu64 "\r\n",
                        apkv->peers.sent_bytes, apkv->peers.received_bytes);
    bytes_append_format(text, "peer_messages_refused:%" PRIu64 "\r\nitems_repaired:%" PRIu64 "\r\n",
                        apkv->refused_messages, status.repaired);
    bytes_append_format(text, "\r\n# Keyspace\r\nkeys:%zu\r\ncells:%zu\r\nbytes:%zu\r\n",
                        status.keys, status.cells, status.bytes);
}
