/* Provides helpers that drive a single Raft core and elect it as the leader. */
#ifndef SEVER_TESTS_RAFT_FIXTURE_H
#define SEVER_TESTS_RAFT_FIXTURE_H

#include "tests/lib/test.h"

#include <errno.h>
#include <string.h>

#include "examples/raftkv/core/raft.h"

#define MS UINT64_C(1000000)
#define TIMEOUT (100 * MS)
#define HEARTBEAT (20 * MS)

/* The node under test, which has number 0, and its latest actions. */
struct fixture {
    struct raft *raft;
    struct raft_actions actions;
    uint64_t now;
    uint64_t wall_ahead; /* the wall clock's offset from `now` */
};

struct fixture create_with(struct raft_config config);
struct fixture create(uint8_t nodes, uint32_t bugs);
void destroy(struct fixture *fixture);
void step(struct fixture *fixture, struct raft_event event);
void tick(struct fixture *fixture);
void tick_at_due(struct fixture *fixture);
void receive(struct fixture *fixture, struct raft_message message);
const struct raft_message *find_message(const struct fixture *fixture, enum raft_message_type type,
                                        uint8_t to);
struct raft_status status_of(const struct fixture *fixture);
void receive_vote_reply(struct fixture *fixture, enum raft_message_type type, uint8_t from,
                        uint64_t term, bool granted);

/* Makes the node the leader with the pre-votes and votes of a bare majority. */
void elect(struct fixture *fixture);

void acknowledge(struct fixture *fixture, uint8_t from, uint64_t index, uint64_t round);
uint64_t propose(struct fixture *fixture, const char *text);

/* Delivers an AppendEntries from node 1 whose entries have these terms. */
void append(struct fixture *fixture, uint64_t term, uint64_t index, uint64_t log_term,
            uint64_t commit, const uint64_t *terms, uint32_t count);

#endif
