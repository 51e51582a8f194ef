/* Runs random mixtures of changes, snapshots, transfers and faults on the core alone. The simulator
 * covers whole nodes, but this reaches more interleavings in the same time. */
#include "tests/unit/examples/raftkv/core/cluster.h"

enum { SEEDS = 20, TURNS = 4000 };

static unsigned draw(uint64_t *random, size_t bound)
{
    *random = *random * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
    return (unsigned)((*random >> 33) % bound);
}

static int find_leader(const struct cluster *cluster)
{
    for (int node = 0; node < NODES; node++)
        if (status_at(cluster, node).role == RAFT_LEADER)
            return node;
    return -1;
}

/* A node loses its disk only when no node counts it as a voter, so a quorum always survives. */
static bool is_dispensable(const struct cluster *cluster, int node)
{
    for (int other = 0; other < NODES; other++) {
        const struct raft *raft = cluster->nodes[other].raft;
        if (status_at(cluster, other).standing == RAFT_VOTER &&
            (strchr(members_at(cluster, other), 'a' + node) ||
             strchr(members_at(cluster, other), 'A' + node) ||
             raft_get_membership(raft)->index > raft_commit_index(raft)))
            return false;
    }
    return find_leader(cluster) >= 0 && status_at(cluster, node).role != RAFT_LEADER;
}

static void disturb(struct cluster *cluster, uint64_t *random)
{
    int node = (int)draw(random, NODES);
    unsigned choice = draw(random, 100);
    if (choice < 35)
        submit(cluster, node);
    else if (choice < 60)
        request(cluster, node,
                choice < 48   ? RAFT_ADD
                : choice < 57 ? RAFT_REMOVE
                              : RAFT_TRANSFER,
                node_names[draw(random, NODES)]);
    else if (choice < 72)
        compact_at(cluster, node, status_at(cluster, node).commit_index, draw(random, 3));
    else if (choice < 94)
        finish_snapshot(cluster, node);
    else if (choice < 96 && is_dispensable(cluster, node))
        wipe(cluster, node);
    else if (choice == 96)
        restart(cluster, node);
    else if (choice == 97)
        block(cluster, node, ALL);
    else
        heal(cluster);
}

/* Loses, duplicates and reorders messages, and sometimes delivers a very old one. */
static void deliver_badly(struct cluster *cluster, uint64_t *random)
{
    for (size_t count = cluster->queued; count > 0; count--) {
        struct envelope envelope =
            take_envelope(cluster, draw(random, 10) ? 0 : draw(random, count));
        unsigned fate = draw(random, 20);
        if (fate != 0)
            deliver(cluster, envelope);
        if (fate <= 1 && cluster->held_count < ENVELOPES / 4)
            cluster->held[cluster->held_count++] = envelope;
        else
            raft_message_release(&envelope.message);
    }
    if (cluster->held_count > 0 && draw(random, 4) == 0)
        deliver(cluster, cluster->held[draw(random, cluster->held_count)]);
    while (cluster->held_count > ENVELOPES / 2)
        raft_message_release(&cluster->held[--cluster->held_count].message);
}

static void the_cluster_stays_safe_and_recovers(void **state)
{
    (void)state;
    unsigned installs = 0, wipes = 0;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        uint64_t random = seed;
        uint8_t founders = (uint8_t)(1 + seed % 5);
        struct cluster *cluster = start_cluster_with((struct raft_config){
            .node_count = founders, .seed = seed * NODES, .lease_reads = seed % 2});
        cluster->elections = cluster->slow_disks = true;
        for (int turn = 0; turn < TURNS; turn++) {
            cluster->now += 3 * MS;
            disturb(cluster, &random);
            tick_all(cluster);
            deliver_badly(cluster, &random);
        }
        heal(cluster);
        cluster->slow_disks = false;
        run_for(cluster, 30 * TIMEOUT);
        int leader = find_leader(cluster);
        if (cluster->unsafe || leader < 0 || !commits(cluster, leader, 1))
            fail_msg("seed %d is %s", (int)seed, cluster->unsafe ? "unsafe" : "stuck");
        for (int node = 0; node < NODES; node++) {
            installs += cluster->nodes[node].installs;
            assert_null(strchr(members_at(cluster, leader), 'A' + node));
            if (strchr(members_at(cluster, leader), 'a' + node))
                assert_int_equal(status_at(cluster, node).commit_index,
                                 status_at(cluster, leader).commit_index);
        }
        wipes += (unsigned)cluster->incarnations - (NODES - founders);
        end_cluster(cluster, true);
    }
    assert_compare(installs, >, 5 * SEEDS);
    assert_compare(wipes, >, SEEDS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_cluster_stays_safe_and_recovers),
    };
    return cmocka_run_group_tests_name("examples/raftkv/core/random", tests, NULL, NULL);
}
