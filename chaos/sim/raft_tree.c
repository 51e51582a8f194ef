/* Answers questions about the tree of all logs. */
#include "chaos/sim/raft_tree.h"

#include <stdlib.h>

void raft_tree_free(struct raft_tree *tree)
{
    for (size_t i = 0; i < tree->branch_count; i++)
        free(tree->branches[i].checksums);
    free(tree->branches);
    free(tree->commits);
    free(tree->memberships);
    hash_table_free(&tree->states);
    free(tree);
}

struct tree_branch *raft_tree_find_branch(const struct raft_tree *tree, uint64_t term)
{
    for (size_t i = tree->branch_count; i-- > 0;)
        if (tree->branches[i].term == term)
            return &tree->branches[i];
    return NULL;
}

void raft_tree_forget_term(struct raft_tree *tree, uint64_t term, size_t leader)
{
    struct tree_branch *branch = raft_tree_find_branch(tree, term);
    if (!branch || branch->leader != leader)
        return;
    free(branch->checksums);
    *branch = tree->branches[--tree->branch_count];
    for (size_t i = 1; i < tree->membership_count; i++)
        if (tree->memberships[i].term == term)
            tree->memberships[i].index = UINT64_MAX; /* No log reaches this far. */
}

uint64_t raft_tree_term_at(const struct raft_tree *tree, uint64_t term, uint64_t index)
{
    const struct tree_branch *branch = raft_tree_find_branch(tree, term);
    while (branch && index <= branch->base)
        branch = raft_tree_find_branch(tree, branch->base_term);
    return branch ? branch->term : 0;
}

size_t raft_tree_find_membership(const struct raft_tree *tree, uint64_t term, uint64_t index)
{
    size_t i = tree->membership_count - 1;
    for (const struct tree_membership *at = &tree->memberships[i]; i > 0; at--, i--)
        if (at->index <= index && raft_tree_term_at(tree, term, at->index) == at->term)
            break;
    return i;
}

/* A leader needs the last committed entry. A membership is therefore obsolete unless it is the last
 * committed one, or follows that entry in some log. */
static bool can_be_in_force(const struct raft_tree *tree, size_t position)
{
    const struct tree_membership *membership = &tree->memberships[position];
    uint64_t index = tree->commit_count, term = index ? tree->commits[index - 1].term : 0;
    if (membership->index <= index || membership->index == UINT64_MAX)
        return position == raft_tree_find_membership(tree, term, index);
    return raft_tree_term_at(tree, membership->term, index) == term;
}

/* Returns how many of the shared voters a majority needs if it has all of its other voters. */
static int count_needed(node_set voters, node_set shared)
{
    int needed = (int)node_set_count(voters) / 2 + 1 - (int)node_set_count(voters & ~shared);
    return needed > 0 ? needed : 0;
}

static bool majorities_overlap(const struct tree_membership *a, const struct tree_membership *b)
{
    node_set shared = a->voters & b->voters;
    for (size_t i = 0; i < TREE_PLACES; i++)
        if (a->incarnations[i] != b->incarnations[i])
            shared &= ~node_set_of(i);
    return count_needed(a->voters, shared) + count_needed(b->voters, shared) >
           (int)node_set_count(shared);
}

const struct tree_membership *raft_tree_find_rival(const struct raft_tree *tree, size_t position)
{
    for (size_t i = 0; i < tree->membership_count && can_be_in_force(tree, position); i++)
        if (can_be_in_force(tree, i) &&
            !majorities_overlap(&tree->memberships[i], &tree->memberships[position]))
            return &tree->memberships[i];
    return NULL;
}
