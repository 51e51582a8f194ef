/* A set of nodes. Bit i stands for node i, so the bitwise operators combine sets. */
#ifndef SEVER_CHAOS_EXPERIMENT_NODE_SET_H
#define SEVER_CHAOS_EXPERIMENT_NODE_SET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* A Maelstrom test can have more nodes than an experiment, and more than 64. The reduced alignment
 * avoids padding in the many structs that hold a set. */
typedef unsigned __int128 node_set __attribute__((aligned(8)));
enum { NODE_SET_MAX = 8 * sizeof(node_set) };

static inline node_set node_set_of(size_t node)
{
    return (node_set)1 << node;
}

/* Returns the nodes from 0 to count - 1. */
static inline node_set node_set_all(size_t count)
{
    return count < NODE_SET_MAX ? node_set_of(count) - 1 : ~(node_set)0;
}

static inline bool node_set_has(node_set nodes, size_t node)
{
    return (nodes & node_set_of(node)) != 0;
}

/* Adds the node or removes it. */
static inline void node_set_put(node_set *nodes, size_t node, bool is_included)
{
    *nodes = is_included ? *nodes | node_set_of(node) : *nodes & ~node_set_of(node);
}

static inline size_t node_set_count(node_set nodes)
{
    return (size_t)__builtin_popcountll((uint64_t)nodes) +
           (size_t)__builtin_popcountll((uint64_t)(nodes >> 64));
}

/* Returns the lowest node of a set that is not empty. */
static inline size_t node_set_first(node_set nodes)
{
    return (size_t)((uint64_t)nodes ? __builtin_ctzll((uint64_t)nodes)
                                    : 64 + __builtin_ctzll((uint64_t)(nodes >> 64)));
}

/* Returns how many nodes of the set are lower than `node`. */
static inline size_t node_set_rank(node_set nodes, size_t node)
{
    return node_set_count(nodes & node_set_all(node));
}

/* Returns the node that a round-robin over a set that is not empty reaches in this turn. */
static inline size_t node_set_cycle(node_set nodes, size_t turn)
{
    node_set left = nodes;
    while (turn-- > 0)
        left = (left & (left - 1)) ?: nodes;
    return node_set_first(left);
}

#endif
