/* Tests leadership transfer, and the sending of entries while the leader's disk writes. */
#include "tests/unit/examples/raftkv/core/cluster.h"

static struct cluster *start_cluster_with_leases(void)
{
    struct cluster *cluster =
        start_cluster_with((struct raft_config){.node_count = 3, .lease_reads = true});
    assert_true(status_at(cluster, A).lease);
    return cluster;
}

static void a_transfer_does_not_wait_for_leases(void **state)
{
    (void)state;
    struct cluster *cluster = start_cluster_with_leases();
    assert_int_equal(request(cluster, B, RAFT_TRANSFER, "c"), RAFT_CHANGE_FORWARDED);
    settle(cluster);
    assert_int_equal(status_at(cluster, C).role, RAFT_LEADER);
    assert_int_equal(status_at(cluster, C).term, 2);
    assert_true(status_at(cluster, C).lease);
    assert_int_equal(request(cluster, C, RAFT_TRANSFER, "c"), RAFT_CHANGE_DONE);
    end_cluster(cluster, true);
}

static void the_successor_catches_up_while_proposals_are_refused(void **state)
{
    (void)state;
    struct cluster *cluster = start_cluster(3, NULL);
    block(cluster, C, ALL);
    assert_true(commits(cluster, A, 5));
    heal(cluster);
    assert_int_equal(request(cluster, A, RAFT_TRANSFER, "c"), RAFT_CHANGE_PENDING);
    assert_int_equal(request(cluster, A, RAFT_TRANSFER, "b"), RAFT_CHANGE_BUSY);
    assert_int_equal(request(cluster, A, RAFT_REMOVE, "c"), RAFT_CHANGE_BUSY);
    submit(cluster, A);
    submit(cluster, B);
    settle(cluster);
    assert_int_equal(cluster->nodes[A].proposed, RAFT_PROPOSAL_NO_LEADER);
    assert_int_equal(cluster->nodes[B].proposed, RAFT_PROPOSAL_NO_LEADER);
    assert_true(status_at(cluster, A).transferring);
    run_for(cluster, HEARTBEAT);
    assert_int_equal(status_at(cluster, C).role, RAFT_LEADER);
    assert_false(status_at(cluster, A).transferring);
    end_cluster(cluster, true);
}

static void only_a_responsive_voter_can_take_over(void **state)
{
    (void)state;
    struct cluster *cluster = start_cluster(3, NULL);
    block(cluster, B, ALL);
    block(cluster, D, ALL);
    request(cluster, A, RAFT_ADD, "d");
    run_for(cluster, TIMEOUT);
    for (const char *const *name = (const char *[]){"b", "d", "e", NULL}; *name; name++)
        assert_int_equal(request(cluster, A, RAFT_TRANSFER, *name), RAFT_CHANGE_NO_SUCCESSOR);
    assert_int_equal(request(cluster, A, RAFT_TRANSFER, ""), RAFT_CHANGE_PENDING);
    settle(cluster);
    assert_int_equal(status_at(cluster, C).role, RAFT_LEADER);
    end_cluster(cluster, true);
}

static void a_lost_timeout_now_is_repeated(void **state)
{
    (void)state;
    struct cluster *cluster = start_cluster(3, NULL);
    block(cluster, C, ONLY(TIMEOUT_NOW));
    request(cluster, A, RAFT_TRANSFER, "c");
    settle(cluster);
    heal(cluster);
    run_for(cluster, HEARTBEAT);
    assert_int_equal(status_at(cluster, C).role, RAFT_LEADER);
    change(cluster, C, RAFT_TRANSFER, "c");
    assert_int_equal(replay(cluster, A, ONLY(TIMEOUT_NOW)), 1);
    assert_int_equal(status_at(cluster, C).term, 2);
    end_cluster(cluster, true);
}

/* TimeoutNow arrives after the transfer was aborted, and C is elected without A's knowledge. */
static void an_aborted_transfer_resumes_writes_but_not_the_lease(void **state)
{
    (void)state;
    struct cluster *cluster = start_cluster_with_leases();
    block(cluster, C, ONLY(TIMEOUT_NOW));
    request(cluster, A, RAFT_TRANSFER, "c");
    run_for(cluster, 2 * TIMEOUT);
    assert_true(commits(cluster, A, 1));
    assert_int_equal(cluster->nodes[A].proposed, RAFT_PROPOSAL_APPENDED);
    block(cluster, A, ALL);
    replay(cluster, A, ONLY(TIMEOUT_NOW));
    settle(cluster);
    assert_int_equal(status_at(cluster, C).role, RAFT_LEADER);
    assert_int_equal(status_at(cluster, A).role, RAFT_LEADER);
    step_at(cluster, A, (struct raft_event){.type = RAFT_EVENT_READ});
    settle(cluster);
    assert_int_equal(cluster->nodes[A].grants, 0);
    end_cluster(cluster, true);
}

/* Proposes an entry and ticks in one batch. It returns whether the entry may be sent early. */
static bool sends_early(struct cluster *cluster)
{
    struct raft_actions actions = {0};
    struct raft_event event = {.type = RAFT_EVENT_PROPOSE, .payload = raft_payload_create("x", 1)};
    raft_step(cluster->nodes[A].raft, &event, cluster->now, &actions);
    raft_step(cluster->nodes[A].raft, &(struct raft_event){.type = RAFT_EVENT_TICK}, cluster->now,
              &actions);
    assert_true(actions.message_count > 0 && actions.messages[0].type == RAFT_MESSAGE_APPEND);
    bool early = raft_may_send_early(&actions, &actions.messages[0]);
    raft_payload_release(event.payload);
    raft_actions_free(&actions);
    return early;
}

static void entries_are_sent_early_unless_that_announces_their_commit(void **state)
{
    (void)state;
    struct cluster *cluster = start_cluster(3, NULL);
    assert_true(sends_early(cluster));
    end_cluster(cluster, true);
    cluster = start_cluster(1, NULL);
    request(cluster, A, RAFT_ADD, "b");
    assert_false(sends_early(cluster));
    end_cluster(cluster, true);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_transfer_does_not_wait_for_leases),
        cmocka_unit_test(the_successor_catches_up_while_proposals_are_refused),
        cmocka_unit_test(only_a_responsive_voter_can_take_over),
        cmocka_unit_test(a_lost_timeout_now_is_repeated),
        cmocka_unit_test(an_aborted_transfer_resumes_writes_but_not_the_lease),
        cmocka_unit_test(entries_are_sent_early_unless_that_announces_their_commit),
    };
    return cmocka_run_group_tests_name("examples/raftkv/core/transfer", tests, NULL, NULL);
}
