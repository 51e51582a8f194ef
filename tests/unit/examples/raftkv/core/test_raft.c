/* Tests how a single Raft core responds to each message in each state. Simulated clusters are in
 * tests/sim. */
#include "tests/unit/examples/raftkv/core/fixture.h"

/* -------------------------------------------------------------------- configuration, names --- */

static void bad_configurations_are_refused(void **state)
{
    (void)state;
    struct raft *raft;
    struct raft_config good = {
        .node_count = 3, .election_timeout_ns = TIMEOUT, .heartbeat_ns = HEARTBEAT};
    struct raft_config config = good;
    config.node_count = 0;
    assert_int_equal(raft_create(&raft, &config, 0), -EINVAL);
    config.node_count = RAFT_NODES_MAX + 1;
    assert_int_equal(raft_create(&raft, &config, 0), -EINVAL);
    config = good;
    config.self = 3;
    assert_int_equal(raft_create(&raft, &config, 0), -EINVAL);
    config = good;
    config.heartbeat_ns = TIMEOUT / 2 + 1;
    assert_int_equal(raft_create(&raft, &config, 0), -EINVAL);
    config.heartbeat_ns = 0;
    assert_int_equal(raft_create(&raft, &config, 0), -EINVAL);
}

static void a_quorum_is_more_than_half(void **state)
{
    (void)state;
    static const unsigned right[] = {0, 1, 2, 2, 3, 3, 4, 4, 5, 5};
    static const unsigned wrong[] = {0, 1, 1, 1, 2, 2, 3, 3, 4, 4};
    for (unsigned nodes = 1; nodes <= RAFT_NODES_MAX; nodes++) {
        struct fixture fixture = create((uint8_t)nodes, 0);
        assert_int_equal(raft_quorum(fixture.raft), right[nodes]);
        destroy(&fixture);
        fixture = create((uint8_t)nodes, raft_bug_by_name("half-quorum"));
        assert_int_equal(raft_quorum(fixture.raft), wrong[nodes]);
        destroy(&fixture);
    }
}

static void every_planted_bug_has_a_name(void **state)
{
    (void)state;
    for (unsigned bug = 0; bug < RAFT_BUG_COUNT; bug++) {
        assert_non_null(raft_bug_name(bug));
        assert_int_equal(raft_bug_by_name(raft_bug_name(bug)), 1u << bug);
    }
    assert_null(raft_bug_name(RAFT_BUG_COUNT));
    assert_int_equal(raft_bug_by_name("no-such-bug"), 0);
    assert_int_equal(raft_bug_by_name(""), 0);
}

static void loading_checks_the_log(void **state)
{
    (void)state;
    struct fixture fixture = create(3, 0);
    struct raft_entry old = {.term = 1}, later = {.term = 3};
    assert_int_equal(raft_load_entry(fixture.raft, 2, &old), -EINVAL);
    assert_int_equal(raft_load_entry(fixture.raft, 0, &old), -EINVAL);
    assert_int_equal(raft_load_entry(fixture.raft, 1, &later), 0);
    assert_int_equal(raft_load_entry(fixture.raft, 2, &old), -EINVAL);
    assert_int_equal(raft_load_entry(fixture.raft, 2, &later), 0);
    assert_int_equal(raft_load_entry(fixture.raft, 1, &old), 0); /* This replaces both entries. */
    assert_int_equal(raft_last_index(fixture.raft), 1);
    assert_int_equal(raft_get_entry(fixture.raft, 1)->term, 1);
    assert_null(raft_get_entry(fixture.raft, 0));
    assert_null(raft_get_entry(fixture.raft, 2));
    destroy(&fixture);
}

/* ------------------------------------------------------------------------------ elections --- */

static void election_timeouts_vary_up_to_twice_the_minimum(void **state)
{
    (void)state;
    uint64_t lowest = UINT64_MAX, highest = 0;
    for (uint64_t seed = 0; seed < 200; seed++) {
        struct raft *raft;
        struct raft_config config = {.node_count = 3,
                                     .seed = seed,
                                     .election_timeout_ns = TIMEOUT,
                                     .heartbeat_ns = HEARTBEAT};
        assert_int_equal(raft_create(&raft, &config, 0), 0);
        uint64_t due = raft_next_due_ns(raft);
        lowest = due < lowest ? due : lowest;
        highest = due > highest ? due : highest;
        raft_destroy(raft);
    }
    assert_in_range(lowest, TIMEOUT, TIMEOUT * 11 / 10);
    assert_in_range(highest, TIMEOUT * 19 / 10, 2 * TIMEOUT - 1);
}

static void a_single_node_elects_itself_and_commits(void **state)
{
    (void)state;
    struct fixture fixture = create(1, 0);
    tick_at_due(&fixture);
    assert_int_equal(status_of(&fixture).role, RAFT_LEADER);
    assert_true(fixture.actions.hard_state);
    assert_int_equal(fixture.actions.term, 1);
    assert_int_equal(fixture.actions.entries_first, 1);
    assert_int_equal(raft_commit_index(fixture.raft), 1);
    assert_int_equal(propose(&fixture, "x"), 2);
    tick(&fixture);
    assert_int_equal(raft_commit_index(fixture.raft), 2);
    step(&fixture, (struct raft_event){.type = RAFT_EVENT_READ, .request = 5});
    tick(&fixture);
    assert_int_equal(fixture.actions.read_count, 1);
    assert_true(fixture.actions.reads[0].granted);
    assert_int_equal(fixture.actions.reads[0].index, 2);
    destroy(&fixture);
}

static void pre_vote_changes_no_term(void **state)
{
    (void)state;
    struct fixture fixture = create(3, 0);
    for (int round = 0; round < 20; round++)
        tick_at_due(&fixture);
    assert_int_equal(status_of(&fixture).role, RAFT_PRE_CANDIDATE);
    assert_int_equal(status_of(&fixture).term, 0);
    assert_false(status_of(&fixture).quorum);
    destroy(&fixture);
    fixture = create(3, raft_bug_by_name("no-pre-vote"));
    for (int round = 0; round < 40; round++)
        tick_at_due(&fixture);
    assert_compare(status_of(&fixture).term, >, 3); /* This term would depose a healthy leader. */
    destroy(&fixture);
}

static void a_candidate_persists_its_vote_before_requesting_votes(void **state)
{
    (void)state;
    struct fixture fixture = create(3, 0);
    tick_at_due(&fixture);
    assert_non_null(find_message(&fixture, RAFT_MESSAGE_PRE_VOTE, 1));
    assert_int_equal(find_message(&fixture, RAFT_MESSAGE_PRE_VOTE, 2)->term, 1);
    assert_false(fixture.actions.hard_state);
    receive_vote_reply(&fixture, RAFT_MESSAGE_PRE_VOTE_REPLY, 2, 1, true);
    assert_true(fixture.actions.hard_state);
    assert_int_equal(fixture.actions.term, 1);
    assert_int_equal(fixture.actions.vote, 0);
    assert_int_equal(find_message(&fixture, RAFT_MESSAGE_VOTE, 1)->term, 1);
    /* The request is repeated only to the nodes that have not responded. */
    receive_vote_reply(&fixture, RAFT_MESSAGE_VOTE_REPLY, 1, 1, false);
    fixture.now += HEARTBEAT;
    tick(&fixture);
    assert_null(find_message(&fixture, RAFT_MESSAGE_VOTE, 1));
    assert_non_null(find_message(&fixture, RAFT_MESSAGE_VOTE, 2));
    destroy(&fixture);
}

static void a_vote_counts_once(void **state)
{
    (void)state;
    for (unsigned bug = 0; bug < 2; bug++) {
        struct fixture fixture = create(5, bug ? raft_bug_by_name("vote-counted-twice") : 0);
        tick_at_due(&fixture);
        receive_vote_reply(&fixture, RAFT_MESSAGE_PRE_VOTE_REPLY, 1, 1, true);
        receive_vote_reply(&fixture, RAFT_MESSAGE_PRE_VOTE_REPLY, 1, 1, true);
        assert_int_equal(status_of(&fixture).role, bug ? RAFT_CANDIDATE : RAFT_PRE_CANDIDATE);
        destroy(&fixture);
    }
}

static void stale_vote_replies_are_ignored(void **state)
{
    (void)state;
    for (unsigned bug = 0; bug < 2; bug++) {
        struct fixture fixture = create(3, bug ? raft_bug_by_name("stale-reply") : 0);
        raft_load_hard_state(fixture.raft, 4, RAFT_NONE);
        tick_at_due(&fixture);
        receive_vote_reply(&fixture, RAFT_MESSAGE_PRE_VOTE_REPLY, 1, 5, true);
        assert_int_equal(status_of(&fixture).role, RAFT_CANDIDATE);
        receive_vote_reply(&fixture, RAFT_MESSAGE_VOTE_REPLY, 1, 4, true);
        assert_int_equal(status_of(&fixture).role, bug ? RAFT_LEADER : RAFT_CANDIDATE);
        destroy(&fixture);
    }
}

static struct raft_message vote_request(uint8_t from, uint64_t term, uint64_t index,
                                        uint64_t log_term)
{
    return (struct raft_message){.type = RAFT_MESSAGE_VOTE,
                                 .from = from,
                                 .term = term,
                                 .index = index,
                                 .log_term = log_term};
}

static void one_vote_per_term_and_it_is_durable(void **state)
{
    (void)state;
    struct fixture fixture = create(3, 0);
    receive(&fixture, vote_request(1, 2, 0, 0));
    assert_true(find_message(&fixture, RAFT_MESSAGE_VOTE_REPLY, 1)->success);
    assert_true(fixture.actions.hard_state);
    assert_int_equal(fixture.actions.term, 2);
    assert_int_equal(fixture.actions.vote, 1);
    receive(&fixture, vote_request(2, 2, 9, 1));
    assert_false(find_message(&fixture, RAFT_MESSAGE_VOTE_REPLY, 2)->success);
    receive(&fixture, vote_request(1, 2, 0, 0)); /* A repeated request gets the same response. */
    assert_true(find_message(&fixture, RAFT_MESSAGE_VOTE_REPLY, 1)->success);
    receive(&fixture, vote_request(2, 1, 9, 1)); /* an old term */
    assert_false(find_message(&fixture, RAFT_MESSAGE_VOTE_REPLY, 2)->success);
    assert_int_equal(find_message(&fixture, RAFT_MESSAGE_VOTE_REPLY, 2)->term, 2);
    receive(&fixture, vote_request(2, 3, 0, 0)); /* a new term */
    assert_true(find_message(&fixture, RAFT_MESSAGE_VOTE_REPLY, 2)->success);
    destroy(&fixture);
}

static void the_vote_not_persisted_bug_skips_the_write(void **state)
{
    (void)state;
    struct fixture fixture = create(3, raft_bug_by_name("vote-not-persisted"));
    raft_load_hard_state(fixture.raft, 2, RAFT_NONE);
    receive(&fixture, vote_request(1, 2, 0, 0));
    assert_true(find_message(&fixture, RAFT_MESSAGE_VOTE_REPLY, 1)->success);
    assert_false(fixture.actions.hard_state);
    destroy(&fixture);
}

static void only_an_up_to_date_log_wins(void **state)
{
    (void)state;
    static const struct {
        uint64_t index, log_term;
        bool granted;
    } cases[] = {{1, 1, false}, {5, 1, false}, {1, 2, false}, {2, 2, true},
                 {3, 2, true},  {1, 3, true},  {0, 0, false}};
    struct raft_entry first = {.term = 1}, second = {.term = 2};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct fixture fixture = create(3, 0);
        assert_int_equal(raft_load_entry(fixture.raft, 1, &first), 0);
        assert_int_equal(raft_load_entry(fixture.raft, 2, &second), 0);
        receive(&fixture, vote_request(1, 9, cases[i].index, cases[i].log_term));
        assert_int_equal(find_message(&fixture, RAFT_MESSAGE_VOTE_REPLY, 1)->success,
                         cases[i].granted);
        destroy(&fixture);
    }
}

static void a_follower_with_a_live_leader_refuses_pre_votes(void **state)
{
    (void)state;
    struct fixture fixture = create(3, 0);
    struct raft_message request = {
        .type = RAFT_MESSAGE_PRE_VOTE, .from = 2, .term = 2, .index = 9, .log_term = 1};
    append(&fixture, 1, 0, 0, 0, NULL, 0);
    receive(&fixture, request);
    assert_false(find_message(&fixture, RAFT_MESSAGE_PRE_VOTE_REPLY, 2)->success);
    fixture.now += TIMEOUT;
    receive(&fixture, request);
    assert_true(find_message(&fixture, RAFT_MESSAGE_PRE_VOTE_REPLY, 2)->success);
    assert_int_equal(status_of(&fixture).term, 1);
    request.term = 1; /* not a new term */
    receive(&fixture, request);
    assert_false(find_message(&fixture, RAFT_MESSAGE_PRE_VOTE_REPLY, 2)->success);
    destroy(&fixture);
}

/* ---------------------------------------------------------------------------- replication --- */

static void a_leader_begins_with_a_no_op(void **state)
{
    (void)state;
    struct fixture fixture = create(3, 0);
    elect(&fixture);
    assert_int_equal(fixture.actions.entries_first, 1);
    assert_int_equal(raft_get_entry(fixture.raft, 1)->type, RAFT_ENTRY_NOOP);
    tick(&fixture);
    const struct raft_message *message = find_message(&fixture, RAFT_MESSAGE_APPEND, 2);
    assert_int_equal(message->entry_count, 1);
    assert_int_equal(message->index, 0);
    assert_int_equal(raft_commit_index(fixture.raft), 0);
    acknowledge(&fixture, 1, 1, 0);
    tick(&fixture);
    assert_int_equal(raft_commit_index(fixture.raft), 1);
    /* The follower is sent the new commit index. */
    assert_int_equal(find_message(&fixture, RAFT_MESSAGE_APPEND, 1)->commit, 1);
    destroy(&fixture);
}

static void entries_are_pipelined(void **state)
{
    (void)state;
    struct fixture fixture = create(3, 0);
    elect(&fixture);
    tick(&fixture);
    acknowledge(&fixture, 1, 1, 0);
    for (uint64_t index = 2; index <= 5; index++) {
        assert_int_equal(propose(&fixture, "x"), index);
        tick(&fixture);
        const struct raft_message *message = find_message(&fixture, RAFT_MESSAGE_APPEND, 1);
        assert_int_equal(message->index, index - 1); /* The leader has not waited for a reply. */
        assert_int_equal(message->entry_count, 1);
        /* Node 2 has not responded to its probe. */
        assert_null(find_message(&fixture, RAFT_MESSAGE_APPEND, 2));
    }
    acknowledge(&fixture, 1, 5, 0);
    tick(&fixture);
    assert_int_equal(raft_commit_index(fixture.raft), 5);
    /* After a lost message, the follower rejects the next one, and the leader resends from its
     * hint. */
    receive(
        &fixture,
        (struct raft_message){
            .type = RAFT_MESSAGE_APPEND_REPLY, .from = 2, .term = 1, .index = 0, .conflict = 1});
    fixture.now += HEARTBEAT;
    tick(&fixture);
    assert_int_equal(find_message(&fixture, RAFT_MESSAGE_APPEND, 2)->entry_count, 5);
    destroy(&fixture);
}

/* There are no writes and no elections, so heartbeats alone must detect the lost log. */
static void a_follower_whose_log_is_gone_gets_it_again(void **state)
{
    (void)state;
    struct fixture fixture = create(3, 0);
    elect(&fixture);
    uint64_t last = propose(&fixture, "x");
    tick(&fixture);
    acknowledge(&fixture, 1, last, 0);
    fixture.now += HEARTBEAT;
    tick(&fixture);
    assert_int_equal(raft_commit_index(fixture.raft), last);
    assert_int_equal(find_message(&fixture, RAFT_MESSAGE_APPEND, 1)->index, last);
    struct raft_message refusal = {
        .type = RAFT_MESSAGE_APPEND_REPLY, .from = 1, .term = 1, .index = last, .conflict = 1};
    receive(&fixture, refusal);
    tick(&fixture);
    const struct raft_message *again = find_message(&fixture, RAFT_MESSAGE_APPEND, 1);
    assert_non_null(again);
    assert_int_equal(again->index, 0);
    assert_int_equal(again->entry_count, last);
    assert_int_equal(raft_commit_index(fixture.raft), last);
    acknowledge(&fixture, 1, last, 0);
    receive(&fixture, refusal); /* A late rejection only causes one retransmission. */
    tick(&fixture);
    assert_int_equal(find_message(&fixture, RAFT_MESSAGE_APPEND, 1)->entry_count, last);
    acknowledge(&fixture, 1, last, 0);
    assert_int_equal(propose(&fixture, "y"), last + 1);
    tick(&fixture);
    assert_int_equal(find_message(&fixture, RAFT_MESSAGE_APPEND, 1)->index, last);
    destroy(&fixture);
}

static void many_entries_go_in_bounded_messages(void **state)
{
    (void)state;
    struct fixture fixture = create(3, 0);
    elect(&fixture);
    tick(&fixture);
    acknowledge(&fixture, 1, 1, 0);
    for (unsigned i = 0; i < RAFT_WINDOW_ENTRIES * 2; i++)
        propose(&fixture, "x");
    uint64_t sent = 0;
    for (unsigned turn = 0; turn < 8; turn++) {
        tick(&fixture);
        for (size_t m = 0; m < fixture.actions.message_count; m++) {
            assert_compare(fixture.actions.messages[m].entry_count, <=, RAFT_APPEND_ENTRIES_MAX);
            if (fixture.actions.messages[m].to == 1)
                sent += fixture.actions.messages[m].entry_count;
        }
    }
    assert_in_range(sent, RAFT_WINDOW_ENTRIES, RAFT_WINDOW_ENTRIES + RAFT_APPEND_ENTRIES_MAX);
    destroy(&fixture);
}

static void a_follower_stores_acknowledges_and_commits_entries(void **state)
{
    (void)state;
    struct fixture fixture = create(3, 0);
    const uint64_t terms[] = {1, 1, 2};
    append(&fixture, 2, 0, 0, 9, terms, 3);
    assert_int_equal(fixture.actions.entries_first, 1);
    const struct raft_message *reply = find_message(&fixture, RAFT_MESSAGE_APPEND_REPLY, 1);
    assert_true(reply->success);
    assert_int_equal(reply->index, 3);
    assert_int_equal(reply->round, 1);
    assert_int_equal(raft_commit_index(fixture.raft), 3); /* It is capped at the last entry. */
    assert_int_equal(status_of(&fixture).leader, 1);
    append(&fixture, 2, 0, 0, 0, terms, 2); /* A delayed message truncates nothing. */
    assert_int_equal(raft_last_index(fixture.raft), 3);
    assert_int_equal(fixture.actions.entries_first, 0);
    assert_int_equal(find_message(&fixture, RAFT_MESSAGE_APPEND_REPLY, 1)->index, 2);
    append(&fixture, 1, 3, 2, 0, terms, 1); /* an old term */
    assert_false(find_message(&fixture, RAFT_MESSAGE_APPEND_REPLY, 1)->success);
    assert_int_equal(find_message(&fixture, RAFT_MESSAGE_APPEND_REPLY, 1)->term, 2);
    destroy(&fixture);
}

static void conflicts_are_hinted_and_replaced(void **state)
{
    (void)state;
    struct fixture fixture = create(3, 0);
    const uint64_t mine[] = {1, 2, 2, 2}, theirs[] = {3, 3};
    append(&fixture, 2, 0, 0, 1, mine, 4);
    append(&fixture, 3, 9, 3, 0, NULL, 0); /* The previous index is beyond the log. */
    assert_int_equal(find_message(&fixture, RAFT_MESSAGE_APPEND_REPLY, 1)->conflict, 5);
    append(&fixture, 3, 4, 3, 0, NULL, 0); /* The previous entry has another term. */
    assert_false(find_message(&fixture, RAFT_MESSAGE_APPEND_REPLY, 1)->success);
    assert_int_equal(find_message(&fixture, RAFT_MESSAGE_APPEND_REPLY, 1)->conflict, 2);
    append(&fixture, 3, 1, 1, 3, theirs, 2);
    assert_int_equal(raft_last_index(fixture.raft), 3);
    assert_int_equal(raft_get_entry(fixture.raft, 2)->term, 3);
    assert_int_equal(fixture.actions.entries_first, 2);
    assert_int_equal(fixture.actions.overwritten_first, 0);
    destroy(&fixture);
}

static void overwritten_committed_entries_are_reported(void **state)
{
    (void)state;
    struct fixture fixture = create(3, 0);
    const uint64_t mine[] = {1, 1}, theirs[] = {2};
    append(&fixture, 1, 0, 0, 2, mine, 2);
    append(&fixture, 2, 1, 1, 1, theirs, 1); /* no correct leader sends this */
    assert_int_equal(fixture.actions.overwritten_first, 2);
    assert_int_equal(raft_commit_index(fixture.raft), 1);
    destroy(&fixture);
}

/* In figure 8(c) of the Raft paper, an entry of term 2 is on a majority. The leader of term 4 must
 * not commit it by counting replicas. */
static void figure_8_old_terms_commit_only_with_a_new_entry(void **state)
{
    (void)state;
    for (unsigned bug = 0; bug < 2; bug++) {
        struct fixture fixture = create(5, bug ? raft_bug_by_name("commit-old-term") : 0);
        struct raft_entry first = {.term = 1}, second = {.term = 2};
        raft_load_hard_state(fixture.raft, 3, RAFT_NONE);
        assert_int_equal(raft_load_entry(fixture.raft, 1, &first), 0);
        assert_int_equal(raft_load_entry(fixture.raft, 2, &second), 0);
        elect(&fixture); /* The node leads term 4, with its no-op at index 3. */
        tick(&fixture);
        acknowledge(&fixture, 1, 2, 0);
        acknowledge(&fixture, 2, 2, 0);
        tick(&fixture);
        assert_int_equal(raft_commit_index(fixture.raft), bug ? 2 : 0);
        acknowledge(&fixture, 1, 3, 0);
        acknowledge(&fixture, 2, 3, 0);
        tick(&fixture);
        assert_int_equal(raft_commit_index(fixture.raft), 3); /* This is figure 8(e). */
        destroy(&fixture);
    }
}

static void invalid_acknowledgements_are_ignored(void **state)
{
    (void)state;
    struct fixture fixture = create(3, 0);
    elect(&fixture);
    tick(&fixture);
    acknowledge(&fixture, 1, 1000, 99);
    receive(&fixture, (struct raft_message){.type = RAFT_MESSAGE_APPEND_REPLY,
                                            .from = 2,
                                            .term = 1,
                                            .index = 1000,
                                            .conflict = 900});
    tick(&fixture);
    assert_int_equal(raft_commit_index(fixture.raft), 0);
    struct raft_message stranger = {.type = RAFT_MESSAGE_APPEND, .from = 3, .term = 9};
    receive(&fixture, stranger);
    stranger.from = 0;
    receive(&fixture, stranger);
    stranger.from = 1;
    stranger.to = 2;
    receive(&fixture, stranger);
    assert_int_equal(status_of(&fixture).term, 1);
    destroy(&fixture);
}

/* ---------------------------------------------------------------------------- leadership --- */

static void a_leader_without_a_quorum_steps_down(void **state)
{
    (void)state;
    for (unsigned bug = 0; bug < 2; bug++) {
        struct fixture fixture = create(3, bug ? raft_bug_by_name("no-check-quorum") : 0);
        elect(&fixture);
        uint64_t elected = fixture.now;
        tick(&fixture);
        fixture.now += TIMEOUT / 2;
        acknowledge(&fixture, 2, 1, 0); /* This keeps the quorum until now + TIMEOUT. */
        while (fixture.now < elected + TIMEOUT + TIMEOUT / 2 - HEARTBEAT) {
            tick_at_due(&fixture);
            assert_int_equal(status_of(&fixture).role, RAFT_LEADER);
            fixture.now += HEARTBEAT / 2;
        }
        fixture.now = elected + TIMEOUT + TIMEOUT / 2;
        tick(&fixture);
        assert_int_equal(status_of(&fixture).role, bug ? RAFT_LEADER : RAFT_FOLLOWER);
        assert_false(status_of(&fixture).quorum);
        if (!bug) {
            assert_int_equal(fixture.actions.transition_count, 1);
            assert_int_equal(fixture.actions.transitions[0].cause, RAFT_CAUSE_NO_QUORUM);
        }
        destroy(&fixture);
    }
}

/* The node receives only parts of a large message, or acknowledgements of parts. */
static void partial_messages_prevent_election_timeouts(void **state)
{
    (void)state;
    for (unsigned leads = 0; leads < 2; leads++) {
        struct fixture fixture = create(3, 0);
        leads ? elect(&fixture) : append(&fixture, 1, 0, 0, 0, NULL, 0);
        enum raft_role role = status_of(&fixture).role;
        for (unsigned i = 0; i < 10; i++) {
            fixture.now += TIMEOUT * 9 / 10;
            step(&fixture, (struct raft_event){.type = RAFT_EVENT_ALIVE, .node = 1});
            tick(&fixture);
            assert_int_equal(status_of(&fixture).role, role);
            assert_true(status_of(&fixture).quorum);
        }
        for (unsigned i = 0; i < 3; i++) { /* Activity of an unrelated node does not count. */
            fixture.now += TIMEOUT * 9 / 10;
            step(&fixture, (struct raft_event){.type = RAFT_EVENT_ALIVE, .node = leads ? 0 : 2});
            tick(&fixture);
        }
        assert_int_not_equal(status_of(&fixture).role, role);
        destroy(&fixture);
    }
}

static void a_closed_connection_to_the_leader_shortens_the_timeout(void **state)
{
    (void)state;
    struct fixture fixture = create(3, 0);
    unsigned shortened = 0;
    for (unsigned i = 0; i < 100; i++, fixture.now += HEARTBEAT) {
        append(&fixture, 1, 0, 0, 0, NULL, 0);
        uint64_t due = raft_next_due_ns(fixture.raft);
        step(&fixture, (struct raft_event){.type = RAFT_EVENT_DISCONNECTED, .node = 2});
        assert_int_equal(raft_next_due_ns(fixture.raft), due);
        step(&fixture, (struct raft_event){.type = RAFT_EVENT_DISCONNECTED, .node = 1});
        assert_in_range(raft_next_due_ns(fixture.raft) - fixture.now, TIMEOUT, TIMEOUT * 5 / 4);
        shortened += raft_next_due_ns(fixture.raft) < due;
    }
    assert_in_range(shortened, 50, 99);
    destroy(&fixture);
}

/* Commits the leader's whole log with the acknowledgements of both followers. */
static void commit_all(struct fixture *fixture)
{
    tick(fixture);
    for (uint8_t from = 1; from <= 2; from++)
        acknowledge(fixture, from, raft_last_index(fixture->raft), 0);
    tick(fixture);
    assert_int_equal(raft_commit_index(fixture->raft), raft_last_index(fixture->raft));
}

static void the_commit_index_waits_for_the_next_entry(void **state)
{
    (void)state;
    struct fixture fixture =
        create_with((struct raft_config){.node_count = 3, .commit_delay_ns = MS});
    elect(&fixture);
    commit_all(&fixture);
    assert_int_equal(fixture.actions.message_count, 0);
    propose(&fixture, "next");
    tick(&fixture);
    assert_int_equal(find_message(&fixture, RAFT_MESSAGE_APPEND, 1)->commit, 1);

    commit_all(&fixture); /* No entry follows, so a message is sent after the delay. */
    assert_int_equal(raft_next_due_ns(fixture.raft), fixture.now + MS);
    tick_at_due(&fixture);
    assert_int_equal(find_message(&fixture, RAFT_MESSAGE_APPEND, 1)->commit, 2);
    assert_compare(raft_next_due_ns(fixture.raft), >, fixture.now + MS);

    struct raft_entry entry = {0, RAFT_ENTRY_COMMAND, raft_payload_create("forwarded", 9)};
    receive(&fixture, (struct raft_message){.type = RAFT_MESSAGE_PROPOSE,
                                            .from = 1,
                                            .term = 1,
                                            .entries = &entry,
                                            .entry_count = 1});
    raft_payload_release(entry.payload);
    commit_all(&fixture); /* Only the follower whose client waits is told at once. */
    assert_int_equal(find_message(&fixture, RAFT_MESSAGE_APPEND, 1)->commit, 3);
    assert_null(find_message(&fixture, RAFT_MESSAGE_APPEND, 2));

    propose(&fixture, "read");
    commit_all(&fixture);
    receive(&fixture, (struct raft_message){.type = RAFT_MESSAGE_READ_INDEX, .from = 2, .term = 1});
    tick(&fixture);
    assert_int_equal(find_message(&fixture, RAFT_MESSAGE_APPEND, 2)->commit, 4);
    destroy(&fixture);
}

static void the_half_quorum_bug_lets_one_of_three_commit(void **state)
{
    (void)state;
    struct fixture fixture = create(3, raft_bug_by_name("half-quorum"));
    tick_at_due(&fixture);
    assert_int_equal(status_of(&fixture).role, RAFT_LEADER);
    propose(&fixture, "alone");
    tick(&fixture);
    assert_int_equal(raft_commit_index(fixture.raft), 2);
    fixture.now += 10 * TIMEOUT;
    tick(&fixture);
    assert_int_equal(status_of(&fixture).role, RAFT_LEADER);
    assert_true(status_of(&fixture).quorum);
    destroy(&fixture);
}

static void a_higher_term_deposes_a_leader(void **state)
{
    (void)state;
    for (unsigned bug = 0; bug < 2; bug++) {
        struct fixture fixture = create(3, bug ? raft_bug_by_name("no-step-down") : 0);
        elect(&fixture);
        receive(&fixture,
                (struct raft_message){.type = RAFT_MESSAGE_APPEND_REPLY, .from = 1, .term = 8});
        assert_int_equal(status_of(&fixture).role, bug ? RAFT_LEADER : RAFT_FOLLOWER);
        assert_int_equal(status_of(&fixture).term, bug ? 1 : 8);
        assert_int_equal(fixture.actions.hard_state, !bug);
        destroy(&fixture);
    }
}

static void a_vote_survives_within_its_term(void **state)
{
    (void)state;
    for (unsigned bug = 0; bug < 2; bug++) {
        struct fixture fixture = create(3, bug ? raft_bug_by_name("vote-cleared") : 0);
        receive(&fixture, vote_request(1, 2, 0, 0));
        append(&fixture, 2, 0, 0, 0, NULL, 0);
        receive(&fixture, vote_request(2, 2, 0, 0)); /* This late request has the same term. */
        assert_int_equal(find_message(&fixture, RAFT_MESSAGE_VOTE_REPLY, 2)->success, bug);
        destroy(&fixture);
    }
}

static void a_restart_remembers_its_term(void **state)
{
    (void)state;
    for (unsigned bug = 0; bug < 2; bug++) {
        struct fixture fixture = create(3, bug ? raft_bug_by_name("term-not-persisted") : 0);
        raft_load_hard_state(fixture.raft, 6, 1);
        assert_int_equal(status_of(&fixture).term, bug ? 0 : 6);
        assert_int_equal(status_of(&fixture).vote, bug ? RAFT_NONE : 1);
        destroy(&fixture);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(bad_configurations_are_refused),
        cmocka_unit_test(a_quorum_is_more_than_half),
        cmocka_unit_test(every_planted_bug_has_a_name),
        cmocka_unit_test(loading_checks_the_log),
        cmocka_unit_test(election_timeouts_vary_up_to_twice_the_minimum),
        cmocka_unit_test(a_single_node_elects_itself_and_commits),
        cmocka_unit_test(pre_vote_changes_no_term),
        cmocka_unit_test(a_candidate_persists_its_vote_before_requesting_votes),
        cmocka_unit_test(a_vote_counts_once),
        cmocka_unit_test(stale_vote_replies_are_ignored),
        cmocka_unit_test(one_vote_per_term_and_it_is_durable),
        cmocka_unit_test(the_vote_not_persisted_bug_skips_the_write),
        cmocka_unit_test(only_an_up_to_date_log_wins),
        cmocka_unit_test(a_follower_with_a_live_leader_refuses_pre_votes),
        cmocka_unit_test(a_leader_begins_with_a_no_op),
        cmocka_unit_test(entries_are_pipelined),
        cmocka_unit_test(a_follower_whose_log_is_gone_gets_it_again),
        cmocka_unit_test(many_entries_go_in_bounded_messages),
        cmocka_unit_test(a_follower_stores_acknowledges_and_commits_entries),
        cmocka_unit_test(conflicts_are_hinted_and_replaced),
        cmocka_unit_test(overwritten_committed_entries_are_reported),
        cmocka_unit_test(figure_8_old_terms_commit_only_with_a_new_entry),
        cmocka_unit_test(invalid_acknowledgements_are_ignored),
        cmocka_unit_test(a_leader_without_a_quorum_steps_down),
        cmocka_unit_test(partial_messages_prevent_election_timeouts),
        cmocka_unit_test(the_commit_index_waits_for_the_next_entry),
        cmocka_unit_test(a_closed_connection_to_the_leader_shortens_the_timeout),
        cmocka_unit_test(the_half_quorum_bug_lets_one_of_three_commit),
        cmocka_unit_test(a_higher_term_deposes_a_leader),
        cmocka_unit_test(a_vote_survives_within_its_term),
        cmocka_unit_test(a_restart_remembers_its_term),
    };
    return cmocka_run_group_tests_name("examples/raftkv/core/raft", tests, NULL, NULL);
}
