/* Tests log compaction and InstallSnapshot. */
#include "tests/unit/examples/raftkv/core/cluster.h"

enum { CHUNKS = (SNAPSHOT_BYTES + CHUNK - 1) / CHUNK };

/* Returns a healed cluster whose leader has discarded entries that C lacks. */
static struct cluster *leave_c_behind(void)
{
    struct cluster *cluster = start_cluster(3, NULL);
    block(cluster, C, ALL);
    assert_true(commits(cluster, A, 5));
    run_for(cluster, TIMEOUT);
    compact(cluster, A);
    heal(cluster);
    return cluster;
}

static void assert_caught_up(const struct cluster *cluster, int node, int leader)
{
    assert_int_equal(status_at(cluster, node).commit_index, status_at(cluster, leader).last_index);
    assert_int_equal(status_at(cluster, node).last_term, status_at(cluster, leader).last_term);
}

/* Runs until C has received its first chunks. */
static void begin_transfer(struct cluster *cluster)
{
    cluster->now += HEARTBEAT;
    tick_at(cluster, A);
    for (int hop = 0; hop < 3; hop++)
        deliver_once(cluster);
    assert_in_range(cluster->nodes[C].chunks, 1, CHUNKS - 1);
}

static void compaction_keeps_the_tail_and_never_goes_back(void **state)
{
    (void)state;
    struct cluster *cluster = start_cluster(3, NULL);
    const struct raft *raft = cluster->nodes[B].raft;
    assert_true(commits(cluster, A, 8));
    assert_false(compact_at(cluster, B, 1, 0)); /* The first membership entry comes later. */
    assert_true(compact_at(cluster, B, 9, 3));
    assert_int_equal(raft_first_index(raft), 7);
    assert_null(raft_get_entry(raft, 6));
    assert_int_equal(raft_term_at(raft, 6), 1);
    assert_false(compact_at(cluster, B, 8, 0));
    assert_false(compact_at(cluster, B, 9, 0));
    restart(cluster, B);
    assert_int_equal(status_at(cluster, B).commit_index, 9);
    assert_int_equal(status_at(cluster, B).last_index, 10);
    end_cluster(cluster, true);
}

static void an_empty_log_after_a_snapshot_is_up_to_date(void **state)
{
    (void)state;
    struct cluster *cluster = leave_c_behind();
    compact(cluster, B);
    restart(cluster, B);
    block(cluster, A, ALL);
    assert_false(campaign(cluster, C));
    assert_true(campaign(cluster, B));
    assert_caught_up(cluster, C, B);
    assert_int_equal(cluster->nodes[C].chunks, CHUNKS);
    assert_int_equal(cluster->nodes[C].installs, 1);
    end_cluster(cluster, true);
}

static void a_delayed_append_from_before_the_snapshot_changes_nothing(void **state)
{
    (void)state;
    struct cluster *cluster = leave_c_behind();
    run_for(cluster, HEARTBEAT);
    assert_true(commits(cluster, A, 2));
    assert_compare(replay(cluster, A, ONLY(APPEND)), >, 0);
    settle(cluster);
    assert_int_equal(status_at(cluster, C).last_index, status_at(cluster, A).last_index);
    assert_int_equal(cluster->nodes[C].installs, 1);
    end_cluster(cluster, true);
}

static void chunks_may_be_lost_duplicated_and_reordered(void **state)
{
    (void)state;
    struct cluster *cluster = leave_c_behind();
    for (unsigned turn = 0; cluster->nodes[C].installs == 0; turn++) {
        assert_compare(turn, <, 5000);
        if (cluster->queued == 0) {
            cluster->now += HEARTBEAT;
            tick_at(cluster, A);
        }
        struct envelope envelope = take_envelope(cluster, turn % 5 == 0 ? cluster->queued - 1 : 0);
        for (unsigned copies = turn % 7 == 3 ? 0 : 1 + (turn % 4 == 0); copies > 0; copies--)
            deliver(cluster, envelope);
        raft_message_release(&envelope.message);
    }
    assert_int_equal(cluster->nodes[C].chunks, CHUNKS);
    end_cluster(cluster, true);
}

static void a_transfer_begins_again_after_a_restart_a_failure_or_an_election(void **state)
{
    (void)state;
    for (int way = 0; way < 3; way++) {
        struct cluster *cluster = leave_c_behind();
        compact(cluster, B); /* It has the same index as the leader's snapshot, but other bytes. */
        begin_transfer(cluster);
        unsigned wasted = cluster->nodes[C].chunks;
        if (way == 0)
            restart(cluster, C);
        if (way == 1)
            step_at(cluster, C, (struct raft_event){.type = RAFT_EVENT_SNAPSHOT_RECEIVED});
        if (way == 2) {
            block(cluster, A, ALL);
            assert_true(campaign(cluster, B));
        }
        run_for(cluster, HEARTBEAT);
        assert_caught_up(cluster, C, way == 2 ? B : A);
        assert_int_equal(cluster->nodes[C].chunks, wasted + CHUNKS);
        end_cluster(cluster, true);
    }
}

static void a_slow_follower_finishes_although_newer_snapshots_are_taken(void **state)
{
    (void)state;
    struct cluster *cluster = leave_c_behind();
    const struct raft *leader = cluster->nodes[A].raft;
    uint64_t first = raft_get_snapshot(leader)->index;
    cluster->slow_disks = true;
    begin_transfer(cluster);
    for (int i = 0; i < 5; i++) {
        submit(cluster, A);
        tick_at(cluster, A);
        deliver_once(cluster);
        deliver_once(cluster);
        compact(cluster, A);
        run_for(cluster, TIMEOUT);
        assert_true(raft_needs_snapshot(leader, first));
    }
    finish_snapshot(cluster, C);
    settle(cluster);
    assert_caught_up(cluster, C, A);
    assert_int_equal(cluster->nodes[C].chunks, CHUNKS);
    assert_false(raft_needs_snapshot(leader, first));
    end_cluster(cluster, true);
}

static void no_entries_or_snapshots_are_kept_for_a_silent_follower(void **state)
{
    (void)state;
    struct cluster *cluster = leave_c_behind();
    const struct raft *leader = cluster->nodes[A].raft;
    uint64_t first = raft_get_snapshot(leader)->index;
    begin_transfer(cluster);
    block(cluster, C, ALL);
    assert_true(commits(cluster, A, 1));
    run_for(cluster, TIMEOUT);
    uint64_t second = compact(cluster, A);
    settle(cluster);
    assert_int_equal(raft_first_index(leader), second + 1);
    assert_false(raft_needs_snapshot(leader, first));
    end_cluster(cluster, true);
}

static void a_follower_that_receives_a_snapshot_confirms_reads(void **state)
{
    (void)state;
    struct cluster *cluster = leave_c_behind();
    cluster->slow_disks = true;
    block(cluster, B, ALL);
    run_for(cluster, 3 * TIMEOUT);
    step_at(cluster, A, (struct raft_event){.type = RAFT_EVENT_READ});
    settle(cluster);
    assert_int_equal(cluster->nodes[A].grants, 1);
    end_cluster(cluster, true);
}

static void a_snapshot_replaces_a_conflicting_log_and_its_membership(void **state)
{
    (void)state;
    struct cluster *cluster = start_cluster(3, NULL);
    block(cluster, A, ALL);
    assert_false(commits(cluster, A, 9));
    request(cluster, A, RAFT_REMOVE, "c");
    assert_true(campaign(cluster, B));
    run_for(cluster, TIMEOUT);
    uint64_t index = compact(cluster, B);
    heal(cluster);
    cluster->slow_disks = true;
    run_for(cluster, HEARTBEAT);
    finish_snapshot(cluster, A);
    assert_int_equal(cluster->nodes[A].actions.entries_first, index);
    assert_int_equal(status_at(cluster, A).last_index, index);
    assert_string_equal(members_at(cluster, A), "abc");
    assert_true(commits(cluster, B, 1));
    assert_caught_up(cluster, A, B);
    assert_int_equal(cluster->nodes[A].installs, 1);
    end_cluster(cluster, true);
}

/* C has the entries, but its acknowledgements are lost, so the leader offers a snapshot. After a
 * restart, C does not know that the entries are committed. */
static void entries_after_a_matching_snapshot_stay(void **state)
{
    (void)state;
    for (int bug = 0; bug <= 1; bug++) {
        struct cluster *cluster = start_cluster(3, bug ? "snapshot-discards-suffix" : NULL);
        cluster->blocked[C][A] = ALL;
        assert_true(commits(cluster, A, 8));
        run_for(cluster, TIMEOUT);
        assert_true(compact_at(cluster, A, 6, 0));
        restart(cluster, C);
        heal(cluster);
        cluster->blocked[A][C] = ONLY(APPEND);
        run_for(cluster, HEARTBEAT);
        assert_int_equal(status_at(cluster, C).commit_index, 6);
        assert_int_equal(status_at(cluster, C).last_index, bug ? 6 : 10);
        assert_int_equal(cluster->nodes[C].chunks, bug ? CHUNKS : 0);
        end_cluster(cluster, true);
    }
}

static void a_stale_snapshot_is_not_installed(void **state)
{
    (void)state;
    for (int bug = 0; bug <= 1; bug++) {
        struct cluster *cluster = start_cluster(3, bug ? "old-snapshot" : NULL);
        cluster->blocked[C][A] = ALL;
        assert_true(commits(cluster, A, 8));
        run_for(cluster, TIMEOUT);
        assert_true(compact_at(cluster, A, 6, 0));
        compact(cluster, C);
        heal(cluster);
        run_for(cluster, HEARTBEAT);
        assert_int_equal(cluster->nodes[C].installs, bug);
        assert_caught_up(cluster, C, A);
        end_cluster(cluster, !bug);
    }
}

/* While C verifies the snapshot, entries arrive: delayed ones, or those of a new leader. */
static void the_log_is_compared_again_when_the_snapshot_is_complete(void **state)
{
    (void)state;
    for (int committed = 0; committed <= 1; committed++) {
        struct cluster *cluster = start_cluster(3, NULL);
        block(cluster, C, ALL);
        assert_true(commits(cluster, A, 8));
        run_for(cluster, TIMEOUT);
        assert_true(compact_at(cluster, A, 6, 0));
        heal(cluster);
        cluster->slow_disks = true;
        run_for(cluster, HEARTBEAT);
        assert_int_equal(cluster->nodes[C].chunks, CHUNKS);
        if (committed)
            assert_true(campaign(cluster, B));
        else
            deliver(cluster, cluster->held[0]);
        finish_snapshot(cluster, C);
        assert_int_equal(cluster->nodes[C].installs, !committed);
        assert_int_equal(cluster->nodes[C].actions.entries_first, 0);
        assert_int_equal(status_at(cluster, C).last_index, 10 + committed);
        end_cluster(cluster, true);
    }
}

static void a_new_node_accepts_a_snapshot_that_does_not_list_it(void **state)
{
    (void)state;
    struct cluster *cluster = start_cluster(3, NULL);
    compact(cluster, A);
    change(cluster, A, RAFT_ADD, "d");
    assert_int_equal(cluster->nodes[D].installs, 1);
    assert_string_equal(members_at(cluster, D), "abcd");
    end_cluster(cluster, true);
}

static void discarded_entries_are_released_over_several_ticks(void **state)
{
    (void)state;
    struct fixture fixture =
        create_with((struct raft_config){.node_count = 1, .names = {"a"}, .upgraded = true});
    struct raft_payload *payload = raft_payload_create("x", 1);
    tick_at_due(&fixture);
    for (int i = 0; i < 20000; i++)
        step(&fixture, (struct raft_event){.type = RAFT_EVENT_PROPOSE, .payload = payload});
    tick(&fixture);
    uint64_t index = raft_commit_index(fixture.raft);
    struct raft_snapshot snapshot = {index, 1, 1, raft_encode_membership_at(fixture.raft, index)};
    assert_true(raft_compact(fixture.raft, &snapshot, 10, fixture.now));
    raft_payload_release(snapshot.membership);
    tick(&fixture);
    assert_in_range(payload->references, 10000, 15000);
    assert_int_equal(propose(&fixture, "y"), index + 1);
    tick(&fixture);
    tick(&fixture);
    assert_int_equal(payload->references, 1 + 10);
    assert_ptr_equal(raft_get_entry(fixture.raft, index)->payload, payload);
    assert_int_equal(raft_get_entry(fixture.raft, index + 1)->payload->bytes[0], 'y');
    raft_payload_release(payload);
    destroy(&fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(compaction_keeps_the_tail_and_never_goes_back),
        cmocka_unit_test(an_empty_log_after_a_snapshot_is_up_to_date),
        cmocka_unit_test(a_delayed_append_from_before_the_snapshot_changes_nothing),
        cmocka_unit_test(chunks_may_be_lost_duplicated_and_reordered),
        cmocka_unit_test(a_transfer_begins_again_after_a_restart_a_failure_or_an_election),
        cmocka_unit_test(a_slow_follower_finishes_although_newer_snapshots_are_taken),
        cmocka_unit_test(no_entries_or_snapshots_are_kept_for_a_silent_follower),
        cmocka_unit_test(a_follower_that_receives_a_snapshot_confirms_reads),
        cmocka_unit_test(a_snapshot_replaces_a_conflicting_log_and_its_membership),
        cmocka_unit_test(entries_after_a_matching_snapshot_stay),
        cmocka_unit_test(a_stale_snapshot_is_not_installed),
        cmocka_unit_test(the_log_is_compared_again_when_the_snapshot_is_complete),
        cmocka_unit_test(a_new_node_accepts_a_snapshot_that_does_not_list_it),
        cmocka_unit_test(discarded_entries_are_released_over_several_ticks),
    };
    return cmocka_run_group_tests_name("examples/raftkv/core/snapshot", tests, NULL, NULL);
}
