/* Tests membership changes, with the scenarios in which other implementations have failed. */
#include "tests/unit/examples/raftkv/core/cluster.h"

static void the_first_membership_entry_waits_for_every_founder(void **state)
{
    (void)state;
    struct fixture fixture = create_with(
        (struct raft_config){.node_count = 3, .names = {"a", "b", "c"}, .upgraded = true});
    struct raft_message reply = {.type = RAFT_MESSAGE_APPEND_REPLY,
                                 .from = 1,
                                 .term = 1,
                                 .success = true,
                                 .index = 1,
                                 .upgraded = 1};
    struct raft_change removal = {.kind = RAFT_REMOVE, .name = "c"};
    struct raft_change transfer = {.kind = RAFT_TRANSFER, .name = "c"};
    elect(&fixture);
    receive(&fixture, reply);
    acknowledge(&fixture, 2, 1, 0); /* This is the reply of an older version. */
    tick(&fixture);
    assert_int_equal(raft_last_index(fixture.raft), 1);
    assert_null(raft_encode_membership_at(fixture.raft, 1));
    step(&fixture, (struct raft_event){.type = RAFT_EVENT_CHANGE, .change = &removal});
    assert_int_equal(fixture.actions.changes[0].result, RAFT_CHANGE_NOT_UPGRADED);
    step(&fixture, (struct raft_event){.type = RAFT_EVENT_CHANGE, .change = &transfer});
    assert_int_equal(fixture.actions.changes[0].result, RAFT_CHANGE_NO_SUCCESSOR);
    reply.from = 2;
    receive(&fixture, reply);
    tick(&fixture);
    assert_int_equal(raft_get_entry(fixture.raft, 2)->type, RAFT_ENTRY_MEMBERSHIP);
    assert_false(raft_is_upgraded(fixture.raft));
    acknowledge(&fixture, 1, 2, 0);
    tick(&fixture);
    assert_true(raft_is_upgraded(fixture.raft));
    destroy(&fixture);
}

static void all_members_can_be_replaced_through_a_follower(void **state)
{
    (void)state;
    struct cluster *cluster = start_cluster(3, NULL);
    change(cluster, B, RAFT_ADD, "d");
    change(cluster, D, RAFT_REMOVE, "a");
    change(cluster, D, RAFT_ADD, "f");
    change(cluster, B, RAFT_REMOVE, "b");
    change(cluster, F, RAFT_ADD, "e");
    change(cluster, E, RAFT_REMOVE, "c");
    for (int node = D; node <= F; node++) {
        assert_true(commits(cluster, node, 1));
        restart(cluster, node);
        assert_string_equal(members_at(cluster, node), "def");
    }
    assert_true(campaign(cluster, E));
    assert_string_equal(raft_node_address(cluster->nodes[E].raft,
                                          raft_meet(cluster->nodes[E].raft, "f", "other:1")),
                        "f:1");
    end_cluster(cluster, true);
}

static void a_learner_does_not_count_towards_a_quorum(void **state)
{
    (void)state;
    for (int bug = 0; bug <= 1; bug++) {
        struct cluster *cluster = start_cluster(3, bug ? "learner-counted" : NULL);
        block(cluster, B, ALL);
        block(cluster, C, ALL);
        assert_int_equal(request(cluster, A, RAFT_ADD, "d"), RAFT_CHANGE_PENDING);
        step_at(cluster, A, (struct raft_event){.type = RAFT_EVENT_READ});
        submit(cluster, A);
        uint64_t index = status_at(cluster, A).last_index;
        settle(cluster);
        assert_compare(status_at(cluster, D).last_index, >=, index);
        assert_int_equal(status_at(cluster, A).commit_index >= index, bug);
        assert_int_equal(cluster->nodes[A].grants, bug);
        cluster->blocked[B][C] = cluster->blocked[C][B] = 0;
        assert_true(campaign(cluster, B));
        end_cluster(cluster, !bug);
    }
}

static void a_learner_is_promoted_only_after_a_quick_round(void **state)
{
    (void)state;
    struct cluster *cluster = start_cluster(3, NULL);
    block(cluster, D, ALL);
    request(cluster, A, RAFT_ADD, "d");
    for (int round = 0; round < 3; round++) {
        run_for(cluster, 2 * TIMEOUT);
        assert_true(commits(cluster, A, 1));
        heal(cluster);
        cluster->now += HEARTBEAT;
        tick_at(cluster, A);
        /* The learner acknowledges the log, but the leader has a newer entry by then. */
        cluster->blocked[D][A] = ALL;
        for (int hop = 0; hop < 4; hop++)
            deliver_once(cluster);
        cluster->blocked[A][D] = ALL;
        assert_true(commits(cluster, A, 1));
        replay(cluster, D, ALL);
        assert_string_equal(members_at(cluster, A), "abcD");
    }
    heal(cluster);
    assert_true(campaign(cluster, B)); /* A new leader completes the change by itself. */
    assert_string_equal(members_at(cluster, D), "abcd");
    end_cluster(cluster, true);
}

static void a_learner_votes_but_does_not_campaign(void **state)
{
    (void)state;
    struct cluster *cluster = start_cluster(2, NULL);
    request(cluster, A, RAFT_ADD, "c");
    for (int hops = 0; status_at(cluster, C).standing != RAFT_LEARNER; hops++) {
        assert_compare(hops, <, 20);
        tick_at(cluster, A);
        deliver_once(cluster);
    }
    cluster->blocked[A][C] = ALL;
    settle(cluster);
    assert_string_equal(members_at(cluster, B), "abc");
    assert_string_equal(members_at(cluster, C), "abC");
    block(cluster, A, ALL);
    assert_false(campaign(cluster, C));
    assert_int_equal(status_at(cluster, C).role, RAFT_FOLLOWER);
    assert_true(campaign(cluster, B));
    end_cluster(cluster, true);
}

static void only_one_change_is_uncommitted(void **state)
{
    (void)state;
    for (int bug = 0; bug <= 1; bug++) {
        struct cluster *cluster = start_cluster(3, bug ? "two-changes-at-once" : NULL);
        block(cluster, A, ALL);
        assert_int_equal(request(cluster, A, RAFT_REMOVE, "b"), RAFT_CHANGE_PENDING);
        assert_int_equal(request(cluster, A, RAFT_REMOVE, "c"),
                         bug ? RAFT_CHANGE_PENDING : RAFT_CHANGE_BUSY);
        assert_int_equal(commits(cluster, A, 1), bug);
        assert_true(campaign(cluster, B));
        end_cluster(cluster, !bug);
    }
}

/* This follows Ongaro's message to raft-dev in July 2015. A and B each remove one node of four, and
 * the majorities {A, C} and {B, D} of the two results do not overlap. */
static void a_change_waits_for_a_commit_in_its_term(void **state)
{
    (void)state;
    for (int bug = 0; bug <= 1; bug++) {
        struct cluster *cluster = start_cluster(4, bug ? "config-too-early" : NULL);
        block(cluster, A, ALL);
        request(cluster, A, RAFT_REMOVE, "d");
        cluster->blocked[B][C] = ONLY(APPEND);
        assert_true(campaign(cluster, B));
        assert_int_equal(request(cluster, B, RAFT_REMOVE, "a"),
                         bug ? RAFT_CHANGE_PENDING : RAFT_CHANGE_BUSY);
        assert_int_equal(commits(cluster, B, 1), bug);
        block(cluster, B, ALL);
        cluster->blocked[A][C] = cluster->blocked[C][A] = 0;
        assert_false(campaign(cluster, A)); /* It learns the term that C has voted in. */
        assert_true(campaign(cluster, A));
        end_cluster(cluster, !bug);
    }
}

/* This is figure 4.6 of the thesis. B needs the vote of A, whose log is newer. */
static void a_removed_leader_is_elected_to_commit_its_removal(void **state)
{
    (void)state;
    struct cluster *cluster = start_cluster(2, NULL);
    block(cluster, A, ALL);
    request(cluster, A, RAFT_REMOVE, "a");
    assert_false(commits(cluster, A, 1));
    restart(cluster, A);
    assert_false(campaign(cluster, A)); /* Its own vote does not count. */
    heal(cluster);
    assert_false(campaign(cluster, B));
    campaign(cluster, A);
    assert_int_equal(status_at(cluster, B).role, RAFT_LEADER);
    assert_string_equal(members_at(cluster, B), "b");
    assert_int_equal(request(cluster, A, RAFT_REMOVE, "a"), RAFT_CHANGE_DONE);
    assert_false(campaign(cluster, A));
    assert_int_equal(status_at(cluster, A).role, RAFT_FOLLOWER);
    end_cluster(cluster, true);
}

static void a_leader_that_removes_itself_does_not_count_itself(void **state)
{
    (void)state;
    struct cluster *cluster = start_cluster(3, NULL);
    block(cluster, C, ALL);
    request(cluster, A, RAFT_REMOVE, "a");
    step_at(cluster, A, (struct raft_event){.type = RAFT_EVENT_READ});
    assert_false(commits(cluster, A, 1));
    assert_int_equal(cluster->nodes[A].grants, 0);
    heal(cluster);
    run_for(cluster, HEARTBEAT);
    assert_int_equal(cluster->nodes[A].grants, 1);
    assert_true(commits(cluster, A, 0));
    assert_int_equal(status_at(cluster, A).role, RAFT_FOLLOWER);
    assert_true(status_at(cluster, B).role == RAFT_LEADER ||
                status_at(cluster, C).role == RAFT_LEADER);
    end_cluster(cluster, true);
}

/* The snapshot must hold the committed membership, and not the latest one. */
static void an_overwritten_change_is_rolled_back(void **state)
{
    (void)state;
    for (int compacts = 0; compacts <= 1; compacts++) {
        struct cluster *cluster = start_cluster(3, NULL);
        change(cluster, A, RAFT_ADD, "d");
        block(cluster, A, ALL);
        request(cluster, A, RAFT_REMOVE, "b");
        if (compacts)
            compact(cluster, A);
        restart(cluster, A);
        assert_string_equal(members_at(cluster, A), "acd");
        assert_true(campaign(cluster, B));
        heal(cluster);
        run_for(cluster, HEARTBEAT);
        assert_string_equal(members_at(cluster, A), "abcd");
        assert_int_equal(raft_quorum(cluster->nodes[A].raft), 3);
        end_cluster(cluster, true);
    }
}

static void a_reply_from_before_a_removal_promotes_nobody(void **state)
{
    (void)state;
    struct cluster *cluster = start_cluster(3, NULL);
    cluster->blocked[C][A] = ALL;
    assert_true(commits(cluster, A, 3));
    change(cluster, A, RAFT_REMOVE, "c");
    wipe(cluster, C);
    block(cluster, C, ALL);
    request(cluster, A, RAFT_ADD, "c");
    settle(cluster);
    assert_compare(replay(cluster, C, ONLY(APPEND_REPLY)), >, 0);
    assert_string_equal(members_at(cluster, A), "abC");
    heal(cluster);
    change(cluster, A, RAFT_ADD, "c");
    assert_int_equal(status_at(cluster, C).standing, RAFT_VOTER);
    replay(cluster, C, ONLY(APPEND_REPLY));
    block(cluster, B, ALL);
    assert_true(commits(cluster, A, 1));
    end_cluster(cluster, true);
}

/* Only A and C have the last entry. B must not be elected by a C that has lost it. */
static void a_node_that_lost_its_disk_counts_only_when_it_is_added_again(void **state)
{
    (void)state;
    struct cluster *cluster = start_cluster(3, NULL);
    block(cluster, B, ALL);
    assert_true(commits(cluster, A, 1));
    wipe(cluster, C);
    assert_false(commits(cluster, A, 1));
    heal(cluster);
    block(cluster, A, ALL);
    assert_false(campaign(cluster, B));
    assert_false(campaign(cluster, C));
    heal(cluster);
    assert_true(campaign(cluster, A));
    change(cluster, A, RAFT_ADD, "c");
    block(cluster, A, ALL);
    assert_true(campaign(cluster, C));
    end_cluster(cluster, true);
}

/* Otherwise an administrator would take a node for a voter although it never becomes one. */
static void adding_a_silent_voter_waits_for_its_response(void **state)
{
    (void)state;
    struct cluster *cluster = start_cluster(3, NULL);
    assert_int_equal(request(cluster, A, RAFT_ADD, "a"), RAFT_CHANGE_DONE);
    assert_int_equal(request(cluster, A, RAFT_ADD, "c"), RAFT_CHANGE_DONE);
    block(cluster, C, ALL);
    wipe(cluster, C);
    run_for(cluster, TIMEOUT);
    assert_int_equal(request(cluster, A, RAFT_ADD, "c"), RAFT_CHANGE_PENDING);
    restart(cluster, A); /* A new leader has not heard from the node at all. */
    assert_true(campaign(cluster, B));
    assert_int_equal(request(cluster, B, RAFT_ADD, "c"), RAFT_CHANGE_PENDING);
    heal(cluster);
    change(cluster, B, RAFT_ADD, "c");
    assert_int_equal(status_at(cluster, C).standing, RAFT_VOTER);
    end_cluster(cluster, true);
}

static void a_removed_node_is_informed_and_does_not_depose_the_leader(void **state)
{
    (void)state;
    struct cluster *cluster = start_cluster(3, NULL);
    block(cluster, C, ALL);
    change(cluster, A, RAFT_REMOVE, "c");
    run_for(cluster, 3 * TIMEOUT);
    for (int to = A; to <= B; to++)
        deliver(cluster,
                (struct envelope){
                    C, to, {.type = RAFT_MESSAGE_VOTE, .term = 9, .index = 99, .log_term = 8}});
    heal(cluster);
    cluster->elections = true;
    run_for(cluster, 5 * TIMEOUT);
    assert_int_equal(status_at(cluster, A).term, 1);
    assert_int_equal(status_at(cluster, C).standing, RAFT_OUTSIDER);
    size_t held = cluster->held_count;
    block(cluster, C, ALL);
    run_for(cluster, 5 * TIMEOUT);
    assert_int_equal(cluster->held_count, held); /* Nothing more is sent to it or by it. */
    heal(cluster);
    change(cluster, B, RAFT_ADD, "c");
    assert_int_equal(status_at(cluster, C).standing, RAFT_VOTER);
    end_cluster(cluster, true);
}

static void a_delayed_request_cannot_undo_a_later_change(void **state)
{
    (void)state;
    struct cluster *cluster = start_cluster(3, NULL);
    cluster->blocked[B][A] = ONLY(CHANGE);
    assert_int_equal(request(cluster, B, RAFT_REMOVE, "c"), RAFT_CHANGE_FORWARDED);
    change(cluster, A, RAFT_REMOVE, "c");
    change(cluster, A, RAFT_ADD, "c");
    assert_int_equal(replay(cluster, B, ONLY(CHANGE)), 1);
    assert_string_equal(members_at(cluster, A), "abc");
    end_cluster(cluster, true);
}

static void a_removal_must_leave_a_running_majority(void **state)
{
    (void)state;
    for (int elects = 0; elects <= 1; elects++) {
        struct cluster *cluster = start_cluster(3, NULL);
        block(cluster, C, ALL);
        if (elects) {
            restart(cluster, A);
            assert_true(campaign(cluster, A));
        } else {
            step_at(cluster, A, (struct raft_event){.type = RAFT_EVENT_DISCONNECTED, .node = C});
        }
        assert_int_equal(request(cluster, A, RAFT_REMOVE, "b"), RAFT_CHANGE_BUSY);
        run_for(cluster, TIMEOUT);
        assert_int_equal(request(cluster, A, RAFT_REMOVE, "a"), RAFT_CHANGE_NO_MAJORITY);
        request(cluster, B, RAFT_REMOVE, "b");
        settle(cluster);
        assert_int_equal(cluster->nodes[B].result, RAFT_CHANGE_NO_MAJORITY);
        assert_string_equal(members_at(cluster, A), "abc");
        change(cluster, A, RAFT_REMOVE, "c");
        change(cluster, A, RAFT_REMOVE, "b");
        end_cluster(cluster, true);
    }
}

static void a_silent_founder_is_removed_once_the_others_are_upgraded(void **state)
{
    (void)state;
    struct fixture fixture = create_with(
        (struct raft_config){.node_count = 3, .names = {"a", "b", "c"}, .upgraded = true});
    struct raft_change removal = {.kind = RAFT_REMOVE, .name = "c"};
    elect(&fixture);
    for (unsigned upgraded = 0; upgraded <= 1; upgraded++) {
        fixture.now += TIMEOUT;
        receive(&fixture, (struct raft_message){.type = RAFT_MESSAGE_APPEND_REPLY,
                                                .from = 1,
                                                .term = 1,
                                                .success = true,
                                                .index = 1,
                                                .upgraded = upgraded});
        tick(&fixture);
        step(&fixture, (struct raft_event){.type = RAFT_EVENT_CHANGE, .change = &removal});
        assert_int_equal(fixture.actions.changes[0].result,
                         upgraded ? RAFT_CHANGE_PENDING : RAFT_CHANGE_NOT_UPGRADED);
        assert_int_equal(raft_get_membership(fixture.raft)->count, 3 - upgraded);
    }
    destroy(&fixture);
}

static void impossible_changes_are_refused(void **state)
{
    (void)state;
    struct cluster *cluster = start_cluster(1, NULL);
    struct raft_change moved = {RAFT_ADD, "b", "elsewhere:1"};
    assert_int_equal(request(cluster, A, RAFT_REMOVE, "a"), RAFT_CHANGE_LAST_VOTER);
    assert_int_equal(request(cluster, A, RAFT_REMOVE, "nobody"), RAFT_CHANGE_DONE);
    change(cluster, A, RAFT_ADD, "b");
    step_at(cluster, A, (struct raft_event){.type = RAFT_EVENT_CHANGE, .change = &moved});
    assert_int_equal(cluster->nodes[A].result, RAFT_CHANGE_OTHER_ADDRESS);
    block(cluster, G, ALL); /* It gets the messages for every name that begins with its own. */
    for (char name[] = "g3"; name[1] <= '9'; name[1]++, settle(cluster))
        assert_int_equal(request(cluster, A, RAFT_ADD, name), RAFT_CHANGE_PENDING);
    assert_int_equal(request(cluster, A, RAFT_ADD, "c"), RAFT_CHANGE_FULL);
    end_cluster(cluster, true);
}

static void only_node_numbers_of_non_members_are_reused(void **state)
{
    (void)state;
    struct cluster *cluster = start_cluster(3, NULL);
    change(cluster, A, RAFT_ADD, "d");
    uint8_t number = raft_meet(cluster->nodes[A].raft, "d", NULL);
    block(cluster, G, ALL);
    for (int i = 0; i < 3 * RAFT_NUMBERS_MAX; i++) {
        char name[16];
        snprintf(name, sizeof(name), "g%d", i);
        assert_int_equal(request(cluster, A, RAFT_ADD, name), RAFT_CHANGE_PENDING);
        change(cluster, A, RAFT_REMOVE, name);
    }
    assert_string_equal(raft_node_name(cluster->nodes[A].raft, number), "d");
    assert_true(campaign(cluster, D));
    assert_int_equal(status_at(cluster, A).vote, RAFT_SOMEBODY);
    restart(cluster, A);
    assert_int_equal(status_at(cluster, A).vote, RAFT_SOMEBODY);
    end_cluster(cluster, true);
}

/* Every prefix of a valid entry is invalid, and no change of one byte may cause a crash. */
static void damaged_memberships_are_rejected(void **state)
{
    (void)state;
    struct cluster *cluster = start_cluster(3, NULL);
    const struct raft_payload *valid = raft_get_entry(cluster->nodes[A].raft, 2)->payload;
    for (uint32_t i = 0; i < valid->length * 256; i++) {
        uint32_t place = i / 256, value = i % 256;
        struct fixture fixture = create(3, 0);
        struct raft_entry entries[] = {
            {.term = 1},
            {1, RAFT_ENTRY_MEMBERSHIP,
             raft_payload_create(valid->bytes, value ? valid->length : place)}};
        if (value)
            entries[1].payload->bytes[place] ^= (uint8_t)value;
        receive(&fixture, (struct raft_message){.type = RAFT_MESSAGE_APPEND,
                                                .from = 1,
                                                .term = 1,
                                                .entries = entries,
                                                .entry_count = 2});
        bool accepted = raft_last_index(fixture.raft) > 0;
        assert_false(accepted && (value == 0 || place < 9));
        assert_int_equal(raft_load_entry(fixture.raft, 1, &entries[0]), 0);
        assert_int_equal(raft_load_entry(fixture.raft, 2, &entries[1]), accepted ? 0 : -EINVAL);
        raft_payload_release(entries[1].payload);
        destroy(&fixture);
    }
    end_cluster(cluster, true);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_first_membership_entry_waits_for_every_founder),
        cmocka_unit_test(all_members_can_be_replaced_through_a_follower),
        cmocka_unit_test(a_learner_does_not_count_towards_a_quorum),
        cmocka_unit_test(a_learner_is_promoted_only_after_a_quick_round),
        cmocka_unit_test(a_learner_votes_but_does_not_campaign),
        cmocka_unit_test(only_one_change_is_uncommitted),
        cmocka_unit_test(a_change_waits_for_a_commit_in_its_term),
        cmocka_unit_test(a_removed_leader_is_elected_to_commit_its_removal),
        cmocka_unit_test(a_leader_that_removes_itself_does_not_count_itself),
        cmocka_unit_test(an_overwritten_change_is_rolled_back),
        cmocka_unit_test(a_reply_from_before_a_removal_promotes_nobody),
        cmocka_unit_test(a_node_that_lost_its_disk_counts_only_when_it_is_added_again),
        cmocka_unit_test(adding_a_silent_voter_waits_for_its_response),
        cmocka_unit_test(a_removed_node_is_informed_and_does_not_depose_the_leader),
        cmocka_unit_test(a_delayed_request_cannot_undo_a_later_change),
        cmocka_unit_test(a_removal_must_leave_a_running_majority),
        cmocka_unit_test(a_silent_founder_is_removed_once_the_others_are_upgraded),
        cmocka_unit_test(impossible_changes_are_refused),
        cmocka_unit_test(only_node_numbers_of_non_members_are_reused),
        cmocka_unit_test(damaged_memberships_are_rejected),
    };
    return cmocka_run_group_tests_name("examples/raftkv/core/membership", tests, NULL, NULL);
}
