#include "tests/unit/examples/raftkv/core/fixture.h"

struct fixture create_with(struct raft_config config)
{
    struct fixture fixture = {.now = 1000 * MS};
    config.seed = 7;
    config.election_timeout_ns = TIMEOUT;
    config.heartbeat_ns = HEARTBEAT;
    assert_int_equal(raft_create(&fixture.raft, &config, fixture.now), 0);
    return fixture;
}

struct fixture create(uint8_t nodes, uint32_t bugs)
{
    return create_with((struct raft_config){.node_count = nodes, .bugs = bugs});
}

void destroy(struct fixture *fixture)
{
    raft_actions_free(&fixture->actions);
    raft_destroy(fixture->raft);
}

void step(struct fixture *fixture, struct raft_event event)
{
    raft_actions_clear(&fixture->actions);
    event.wall_ns = fixture->now + fixture->wall_ahead;
    raft_step(fixture->raft, &event, fixture->now, &fixture->actions);
}

void tick(struct fixture *fixture)
{
    step(fixture, (struct raft_event){.type = RAFT_EVENT_TICK});
}

void tick_at_due(struct fixture *fixture)
{
    uint64_t due = raft_next_due_ns(fixture->raft);
    fixture->now = due > fixture->now ? due : fixture->now;
    tick(fixture);
}

void receive(struct fixture *fixture, struct raft_message message)
{
    step(fixture, (struct raft_event){.type = RAFT_EVENT_RECEIVE, .message = &message});
}

const struct raft_message *find_message(const struct fixture *fixture, enum raft_message_type type,
                                        uint8_t to)
{
    for (size_t i = 0; i < fixture->actions.message_count; i++)
        if (fixture->actions.messages[i].type == type && fixture->actions.messages[i].to == to)
            return &fixture->actions.messages[i];
    return NULL;
}

struct raft_status status_of(const struct fixture *fixture)
{
    return raft_get_status(fixture->raft, fixture->now);
}

void receive_vote_reply(struct fixture *fixture, enum raft_message_type type, uint8_t from,
                        uint64_t term, bool granted)
{
    receive(fixture,
            (struct raft_message){.type = type, .from = from, .term = term, .success = granted});
}

void elect(struct fixture *fixture)
{
    unsigned quorum = raft_quorum(fixture->raft);
    while (status_of(fixture).role != RAFT_PRE_CANDIDATE)
        tick_at_due(fixture);
    uint64_t term = status_of(fixture).term + 1;
    for (unsigned i = 1; i < quorum; i++)
        receive_vote_reply(fixture, RAFT_MESSAGE_PRE_VOTE_REPLY, (uint8_t)i, term, true);
    assert_int_equal(status_of(fixture).role, RAFT_CANDIDATE);
    for (unsigned i = 1; i < quorum; i++)
        receive_vote_reply(fixture, RAFT_MESSAGE_VOTE_REPLY, (uint8_t)i, term, true);
    assert_int_equal(status_of(fixture).role, RAFT_LEADER);
}

void acknowledge(struct fixture *fixture, uint8_t from, uint64_t index, uint64_t round)
{
    receive(fixture, (struct raft_message){.type = RAFT_MESSAGE_APPEND_REPLY,
                                           .from = from,
                                           .term = status_of(fixture).term,
                                           .success = true,
                                           .index = index,
                                           .round = round});
}

uint64_t propose(struct fixture *fixture, const char *text)
{
    struct raft_payload *payload = raft_payload_create(text, strlen(text));
    step(fixture,
         (struct raft_event){.type = RAFT_EVENT_PROPOSE, .payload = payload, .request = 77});
    raft_payload_release(payload);
    assert_int_equal(fixture->actions.proposal_count, 1);
    assert_int_equal(fixture->actions.proposals[0].request, 77);
    return fixture->actions.proposals[0].index;
}

void append(struct fixture *fixture, uint64_t term, uint64_t index, uint64_t log_term,
            uint64_t commit, const uint64_t *terms, uint32_t count)
{
    struct raft_entry entries[8] = {{0}};
    for (uint32_t i = 0; i < count; i++)
        entries[i].term = terms[i];
    receive(fixture, (struct raft_message){.type = RAFT_MESSAGE_APPEND,
                                           .from = 1,
                                           .term = term,
                                           .index = index,
                                           .log_term = log_term,
                                           .commit = commit,
                                           .round = 1,
                                           .entries = entries,
                                           .entry_count = count});
}
