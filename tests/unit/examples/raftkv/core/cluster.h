/* A cluster of cores for scripted scenarios. The nodes are named "a" to "g". Messages arrive at
 * once unless the test blocks them, and only leaders run their timers unless `elections` is set. */
#ifndef SEVER_TESTS_RAFT_CLUSTER_H
#define SEVER_TESTS_RAFT_CLUSTER_H

#include "tests/unit/examples/raftkv/core/fixture.h"

#include <stdio.h>
#include <stdlib.h>

enum { A, B, C, D, E, F, G, NODES };
enum { INDEXES = 4096, ENVELOPES = 16384, CHUNK = 16, SNAPSHOT_BYTES = 20 * CHUNK + 5 };
#define ALL UINT32_MAX
#define ONLY(type) (1u << RAFT_MESSAGE_##type)

struct envelope {
    int from, to;
    struct raft_message message;
};

struct node {
    struct raft *raft;
    struct raft_actions actions;
    uint64_t incarnation, checked_index;
    uint8_t file[SNAPSHOT_BYTES]; /* This is the snapshot that it is receiving. */
    size_t file_length;
    unsigned chunks, installs, grants;
    enum raft_change_result result; /* This is the latest result of a change. */
    enum raft_proposal_result proposed;
};

struct cluster {
    struct raft_config config;
    struct node nodes[NODES];
    uint64_t now, incarnations;
    bool elections, slow_disks;
    uint32_t blocked[NODES][NODES]; /* These message types go to `held` instead. */
    struct envelope queue[ENVELOPES], held[ENVELOPES];
    size_t queued, held_count;
    struct raft_snapshot snapshots[INDEXES]; /* They are stored by index. */
    uint64_t committed[INDEXES];             /* These are the terms of the committed entries. */
    int leaders[INDEXES];                    /* the leader's number plus 1, indexed by term */
    bool unsafe; /* Two nodes have led in one term, or have committed different entries. */
};

static const char *const node_names[NODES] = {"a", "b", "c", "d", "e", "f", "g"};

struct raft_status status_at(const struct cluster *cluster, int node);

/* Steps one node and performs its actions. */
void step_at(struct cluster *cluster, int node, struct raft_event event);

/* Verifies a completely received snapshot, and passes it to the core. */
void finish_snapshot(struct cluster *cluster, int node);

void tick_at(struct cluster *cluster, int node);
void deliver(struct cluster *cluster, struct envelope envelope);
struct envelope take_envelope(struct cluster *cluster, size_t place);

/* Delivers the messages that are queued now, but not the responses to them. */
void deliver_once(struct cluster *cluster);

void tick_all(struct cluster *cluster);

/* Runs until no message is left, without letting time pass. */
void settle(struct cluster *cluster);

void run_for(struct cluster *cluster, uint64_t duration_ns);

/* Lets all timers expire, but only one node campaign. It returns whether that node wins. */
bool campaign(struct cluster *cluster, int node);

/* Blocks these message types between a node and all others, in both directions. */
void block(struct cluster *cluster, int node, uint32_t types);

void heal(struct cluster *cluster);

/* Delivers copies of the held messages of these types from one node, and counts them. */
unsigned replay(struct cluster *cluster, int from, uint32_t types);

/* Restarts a node with its persistent state. */
void restart(struct cluster *cluster, int node);

/* Restarts a node with an empty disk, as a new incarnation. */
void wipe(struct cluster *cluster, int node);

/* Starts the founders with A as their leader. The other nodes wait to join. */
struct cluster *start_cluster_with(struct raft_config config);

struct cluster *start_cluster(uint8_t founders, const char *bug);

/* Asserts that safety held, or that a planted bug violated it, and frees the cluster. */
void end_cluster(struct cluster *cluster, bool safe);

void submit(struct cluster *cluster, int node);

/* Proposes some entries, and returns whether the node has then committed its whole log. */
bool commits(struct cluster *cluster, int node, unsigned count);

/* Returns the immediate result of a request. */
enum raft_change_result request(struct cluster *cluster, int node, enum raft_change_kind kind,
                                const char *name);

/* Repeats a request until it is done. */
void change(struct cluster *cluster, int node, enum raft_change_kind kind, const char *name);

bool compact_at(struct cluster *cluster, int node, uint64_t index, uint64_t tail);

/* Takes a snapshot of all that is committed, and returns its index. */
uint64_t compact(struct cluster *cluster, int node);

/* Returns a node's latest membership, such as "abD". Learners are in capitals. */
const char *members_at(const struct cluster *cluster, int node);

#endif
