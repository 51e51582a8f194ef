/* Tests lease reads on a single node. Clusters with drifting clocks are in tests/sim. */
#include "tests/unit/examples/raftkv/core/fixture.h"

#define DRIFT_PPB 250000000
#define LEASE (60 * MS) /* TIMEOUT * 0.75 / 1.25 */
#define HOUR (3600000 * MS)
#define STAMP (7 * HOUR) /* the timestamp of a leader whose clock is far from this node's */

static struct fixture create_leasing(uint8_t nodes)
{
    struct fixture fixture = create_with(
        (struct raft_config){.node_count = nodes, .lease_reads = true, .drift_ppb = DRIFT_PPB});
    fixture.wall_ahead = 2 * HOUR;
    tick(&fixture);
    return fixture;
}

/* ---- the follower ---- */

/* Delivers a heartbeat, and returns the lease expiry in the reply. */
static uint64_t hear_leader(struct fixture *fixture, uint64_t term, uint64_t stamp)
{
    receive(fixture, (struct raft_message){
                         .type = RAFT_MESSAGE_APPEND, .from = 1, .term = term, .request = stamp});
    return find_message(fixture, RAFT_MESSAGE_APPEND_REPLY, 1)->request;
}

static bool grants(struct fixture *fixture, enum raft_message_type type)
{
    receive(fixture,
            (struct raft_message){.type = type, .from = 2, .term = status_of(fixture).term + 1});
    return fixture->actions.message_count == 1 && fixture->actions.messages[0].success;
}

static void expect_no_vote_for_a_timeout(struct fixture *fixture)
{
    fixture->wall_ahead += TIMEOUT - 1;
    assert_false(grants(fixture, RAFT_MESSAGE_VOTE));
    /* The promise also holds in a newer term. */
    assert_false(grants(fixture, RAFT_MESSAGE_PRE_VOTE));
    fixture->wall_ahead++;
    assert_true(grants(fixture, RAFT_MESSAGE_PRE_VOTE));
    assert_true(grants(fixture, RAFT_MESSAGE_VOTE));
}

static void a_lease_blocks_votes_for_a_wall_clock_timeout(void **state)
{
    (void)state;
    struct fixture fixture = create_leasing(3);
    fixture.now += TIMEOUT;
    assert_int_equal(hear_leader(&fixture, 1, STAMP), STAMP + LEASE);
    expect_no_vote_for_a_timeout(&fixture);
    destroy(&fixture);
}

static void a_starting_node_refuses_votes_for_a_timeout(void **state)
{
    (void)state;
    struct fixture fixture = create_leasing(3);
    expect_no_vote_for_a_timeout(&fixture);
    destroy(&fixture);
}

static void setting_the_clock_back_restarts_a_granted_lease(void **state)
{
    (void)state;
    struct fixture fixture = create_leasing(3);
    hear_leader(&fixture, 1, STAMP);
    fixture.wall_ahead -= HOUR;
    tick(&fixture);
    expect_no_vote_for_a_timeout(&fixture);
    destroy(&fixture);
}

static void a_follower_does_not_campaign_during_a_lease(void **state)
{
    (void)state;
    struct fixture fixture = create_leasing(3);
    hear_leader(&fixture, 1, STAMP);
    fixture.now += 2 * TIMEOUT;
    fixture.wall_ahead -= TIMEOUT + 1;
    tick(&fixture);
    assert_int_equal(status_of(&fixture).role, RAFT_FOLLOWER);
    tick_at_due(&fixture);
    assert_int_equal(status_of(&fixture).role, RAFT_PRE_CANDIDATE);
    destroy(&fixture);
}

static void a_lease_is_granted_only_on_the_current_leaders_request(void **state)
{
    (void)state;
    struct fixture fixture = create_leasing(3);
    fixture.now += TIMEOUT;
    assert_int_equal(hear_leader(&fixture, 2, 0), 0);
    assert_int_equal(hear_leader(&fixture, 1, STAMP), 0);
    assert_true(grants(&fixture, RAFT_MESSAGE_VOTE));
    destroy(&fixture);
}

static void messages_are_unchanged_without_lease_reads(void **state)
{
    (void)state;
    struct fixture fixture = create(3, 0);
    assert_int_equal(hear_leader(&fixture, 1, STAMP), 0);
    elect(&fixture);
    tick(&fixture);
    assert_int_equal(find_message(&fixture, RAFT_MESSAGE_APPEND, 1)->request, 0);
    destroy(&fixture);
}

/* ---- the leader ---- */

/* Elects the node, and returns the timestamp of its first AppendEntries. */
static uint64_t lead(struct fixture *fixture)
{
    elect(fixture);
    tick(fixture);
    uint64_t stamp = find_message(fixture, RAFT_MESSAGE_APPEND, 1)->request;
    assert_int_equal(stamp, fixture->now + fixture->wall_ahead);
    return stamp;
}

static void give_lease(struct fixture *fixture, uint8_t from, uint64_t index, uint64_t end)
{
    receive(fixture, (struct raft_message){.type = RAFT_MESSAGE_APPEND_REPLY,
                                           .from = from,
                                           .term = status_of(fixture).term,
                                           .success = true,
                                           .index = index,
                                           .request = end});
    tick(fixture);
}

static bool reads_at_once(struct fixture *fixture)
{
    step(fixture, (struct raft_event){.type = RAFT_EVENT_READ, .request = 5});
    return fixture->actions.read_count == 1 && fixture->actions.reads[0].granted;
}

/* No tick comes between the reads, as in a process that was paused. */
static void a_lease_counts_from_send_time_and_falls_back_to_read_index(void **state)
{
    (void)state;
    struct fixture fixture = create_leasing(3);
    uint64_t stamp = lead(&fixture);
    fixture.now += LEASE - 1;
    give_lease(&fixture, 1, 1, stamp + LEASE);
    assert_true(reads_at_once(&fixture));
    assert_int_equal(fixture.actions.reads[0].index, 1);
    fixture.now++;
    assert_false(reads_at_once(&fixture));
    tick(&fixture);
    acknowledge(&fixture, 1, 1, 1);
    tick(&fixture);
    assert_int_equal(fixture.actions.read_count, 1);
    assert_true(fixture.actions.reads[0].granted);
    destroy(&fixture);
}

static void a_lease_needs_the_promises_of_a_majority(void **state)
{
    (void)state;
    struct fixture fixture = create_leasing(5);
    uint64_t stamp = lead(&fixture);
    give_lease(&fixture, 1, 1, stamp + LEASE);
    give_lease(&fixture, 2, 1, 0); /* An older version grants no lease. */
    assert_false(reads_at_once(&fixture));
    give_lease(&fixture, 3, 1, stamp + LEASE);
    assert_true(reads_at_once(&fixture));
    destroy(&fixture);
}

static void lease_reads_need_a_commit_in_the_current_term(void **state)
{
    (void)state;
    struct fixture fixture = create_leasing(3);
    give_lease(&fixture, 1, 0, lead(&fixture) + LEASE);
    assert_true(status_of(&fixture).lease);
    assert_false(reads_at_once(&fixture));
    destroy(&fixture);
}

static void a_lease_ends_when_the_clock_goes_back_or_the_term_changes(void **state)
{
    (void)state;
    struct fixture fixture = create_leasing(3);
    uint64_t stamp = lead(&fixture);
    give_lease(&fixture, 1, 1, stamp + LEASE);
    fixture.wall_ahead--;
    assert_false(reads_at_once(&fixture));
    give_lease(&fixture, 1, 1, stamp + HOUR);
    hear_leader(&fixture, 2, 0);
    assert_false(reads_at_once(&fixture));
    lead(&fixture);
    assert_false(status_of(&fixture).lease);
    destroy(&fixture);
}

static void a_slow_clock_keeps_a_lone_leader_until_its_lease_ends(void **state)
{
    (void)state;
    struct fixture fixture = create_leasing(3);
    give_lease(&fixture, 1, 1, lead(&fixture) + LEASE);
    fixture.now += 5 * TIMEOUT;
    fixture.wall_ahead -= 5 * TIMEOUT - (LEASE - 1);
    tick(&fixture);
    assert_true(reads_at_once(&fixture));
    assert_int_equal(raft_next_due_ns(fixture.raft), fixture.now + HEARTBEAT);
    tick_at_due(&fixture);
    assert_int_equal(status_of(&fixture).role, RAFT_FOLLOWER);
    destroy(&fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_lease_blocks_votes_for_a_wall_clock_timeout),
        cmocka_unit_test(a_starting_node_refuses_votes_for_a_timeout),
        cmocka_unit_test(setting_the_clock_back_restarts_a_granted_lease),
        cmocka_unit_test(a_follower_does_not_campaign_during_a_lease),
        cmocka_unit_test(a_lease_is_granted_only_on_the_current_leaders_request),
        cmocka_unit_test(messages_are_unchanged_without_lease_reads),
        cmocka_unit_test(a_lease_counts_from_send_time_and_falls_back_to_read_index),
        cmocka_unit_test(a_lease_needs_the_promises_of_a_majority),
        cmocka_unit_test(lease_reads_need_a_commit_in_the_current_term),
        cmocka_unit_test(a_lease_ends_when_the_clock_goes_back_or_the_term_changes),
        cmocka_unit_test(a_slow_clock_keeps_a_lone_leader_until_its_lease_ends),
    };
    return cmocka_run_group_tests_name("examples/raftkv/lease", tests, NULL, NULL);
}
