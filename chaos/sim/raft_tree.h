/* This is everything that has happened to the logs of a simulated Raft cluster.
 *
 * All logs form a tree. The leader of each term adds one branch, which begins at the last entry
 * that it had when it was elected. An entry is valid if it is on its term's branch and follows the
 * right predecessor. Two valid logs that agree on the term at an index are therefore equal up to
 * there. The tree is never compacted, so it also knows the entries behind every snapshot.
 *
 * Nodes are identified by their places in the experiment. */
#ifndef SEVER_CHAOS_SIM_RAFT_TREE_H
#define SEVER_CHAOS_SIM_RAFT_TREE_H

#include "chaos/experiment/limits.h"
#include "chaos/experiment/node_set.h"
#include "proxy/base/hash_table.h"

/* The last place stands for any name that is not in the experiment. */
enum { TREE_STRANGER = EXPERIMENT_NODES_MAX, TREE_PLACES };

struct tree_branch {
    uint64_t term, base, base_term; /* The base is the index before its first entry. */
    size_t leader;
    uint32_t *checksums; /* There is one for each entry. */
    size_t count;
};

struct tree_commit {
    uint64_t term, in_term, at_ns; /* The entry's term, and when it was first committed. */
};

struct tree_membership {
    uint64_t index, term; /* These identify its log entry, and are 0 for the initial membership. */
    node_set voters, members; /* These have one bit for each place. */
    uint64_t incarnations[TREE_PLACES];
};

struct raft_tree {
    struct tree_branch *branches;
    struct tree_commit *commits;         /* commits[i] has the index i + 1. */
    struct tree_membership *memberships; /* They are in the order in which they were appended. */
    size_t branch_count, commit_count, membership_count;
    struct hash_table states;             /* It maps an index to the digest of the state machine. */
    uint64_t promised_ns[TREE_PLACES];    /* This is when each node last granted a lease, or 0. */
    uint64_t unsynced_terms[TREE_PLACES]; /* the term that each node has won but not yet synced */
};

void raft_tree_free(struct raft_tree *tree);

/* Returns NULL if the term has had no leader. */
struct tree_branch *raft_tree_find_branch(const struct raft_tree *tree, uint64_t term);
/* Removes a term's branch, if this node was its leader, as if it had never been elected. */
void raft_tree_forget_term(struct raft_tree *tree, uint64_t term, size_t leader);
/* Returns the term at an index in the log of the leader of `term`. */
uint64_t raft_tree_term_at(const struct raft_tree *tree, uint64_t term, uint64_t index);
/* Returns the position of the latest membership in the log that ends with this entry. */
size_t raft_tree_find_membership(const struct raft_tree *tree, uint64_t term, uint64_t index);
/* Returns a membership that can be in force at the same time as the given one, although a
 * majority of each can have no voter in common. It returns NULL if there is none. */
const struct tree_membership *raft_tree_find_rival(const struct raft_tree *tree, size_t position);

#endif
