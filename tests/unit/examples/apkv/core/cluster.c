#include "tests/unit/examples/apkv/core/cluster.h"

void cluster_start(struct cluster *cluster, unsigned count, enum replica_clock clock)
{
    *cluster = (struct cluster){.count = count, .now_ns = 1};
    for (unsigned i = 0; i < count; i++) {
        struct replica_config config = {.identity = i + 1,
                                        .peer_count = (uint8_t)(count - 1),
                                        .gossip_ns = CLUSTER_GOSSIP_NS,
                                        .clock = clock};
        cluster->replicas[i] = replica_create(&config, cluster->now_ns);
    }
}

void cluster_end(struct cluster *cluster)
{
    for (unsigned i = 0; i < cluster->count; i++) {
        replica_output_free(&cluster->outputs[i]);
        replica_destroy(cluster->replicas[i]);
    }
}

const char *cluster_run(struct cluster *cluster, unsigned i, const char *line)
{
    uint64_t wall_ns = CLUSTER_WALL_NS + cluster->now_ns + (uint64_t)cluster->skew_ns[i];
    struct replica_time time = {.now_ns = ++cluster->now_ns, .wall_ns = wall_ns};
    return run_line(cluster->replicas[i], time, &cluster->outputs[i], line);
}

bool cluster_turn(struct cluster *cluster)
{
    struct replica_output sent[CLUSTER_MAX] = {{.promised = false}};
    bool any = false;
    for (unsigned i = 0; i < cluster->count; i++) {
        replica_tick(cluster->replicas[i], cluster->now_ns, &cluster->outputs[i]);
        sent[i] = cluster->outputs[i];
        cluster->outputs[i] = (struct replica_output){.promised = false};
    }
    for (unsigned i = 0; i < cluster->count; i++) {
        for (size_t m = 0; m < sent[i].message_count && !cluster->cut; m++) {
            const struct replica_message *message = &sent[i].messages[m];
            size_t length = bytes_length(&message->bytes);
            unsigned to = message->peer >= i ? message->peer + 1u : message->peer;
            assert_null(replica_receive(cluster->replicas[to], (uint8_t)(i - (i > to)),
                                        bytes_get(&message->bytes), length, cluster->now_ns,
                                        &cluster->outputs[to]));
            cluster->bytes += length;
            cluster->messages++;
            cluster->largest = length > cluster->largest ? length : cluster->largest;
            any = true;
        }
        replica_output_free(&sent[i]);
    }
    return any;
}

void cluster_settle(struct cluster *cluster)
{
    for (unsigned i = 0; i < 4; i++) {
        cluster->now_ns += CLUSTER_GOSSIP_NS;
        while (cluster_turn(cluster))
            continue;
    }
}
