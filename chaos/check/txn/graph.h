/* Graphs of transactions, and the cycles in them. Their memory is freed with work_release. */
#ifndef SEVER_CHAOS_CHECK_TXN_GRAPH_H
#define SEVER_CHAOS_CHECK_TXN_GRAPH_H

#include "chaos/check/txn/work.h"

/* The edges out of a node are targets[begin[node]] up to targets[begin[node + 1] - 1]. */
struct graph {
    uint32_t node_count;
    uint32_t *begin;
    uint32_t *targets; /* the node, with the relation in the top bits */
    uint32_t *edges;   /* their indices in the array that the graph was made from, or NULL */
    size_t edge_count;
};
enum { GRAPH_RELATION_SHIFT = 29, GRAPH_NODE_MAX = 1 << GRAPH_RELATION_SHIFT };

static inline uint32_t graph_node(uint32_t target)
{
    return target & (GRAPH_NODE_MAX - 1);
}

static inline uint32_t graph_relation(uint32_t target)
{
    return target >> GRAPH_RELATION_SHIFT;
}

/* Returns false if memory ran out. */
bool graph_make(struct work *work, const struct edge *edges, size_t edge_count, uint32_t node_count,
                bool keep_edges, struct graph *graph);

/* Repeatedly removes a node that has no predecessor in work->edges or in real time. The nodes that
 * remain are on or after a cycle, and are marked in `left`. Returns true if there are any, and
 * false if there are none or memory ran out. */
bool graph_peel(struct work *work, bool *left);

/* ---- subgraphs with all relations ------------------------------------------------------------ */

/* A rule says which edges a forbidden cycle may consist of. */
enum rule {
    RULE_WW,     /* only ww */
    RULE_WR,     /* ww and wr */
    RULE_PREFIX, /* ww, wr, and rw directly after wr */
    RULE_SI,     /* ww, wr and rw, but no two rw in a row */
    RULE_ANY,    /* ww, wr and rw */
    RULES
};
/* An order adds session order, or session order and real time, to those edges. */
enum order { ORDER_NONE, ORDER_PROCESS, ORDER_REALTIME, ORDERS };

/* Each node has two states: 2 * node + 1 if it was reached by an rw edge, and otherwise 2 *
 * node. */
struct subgraph {
    struct work *work;
    uint32_t count;    /* the number of transactions; the nodes after them are relays */
    uint32_t *numbers; /* by node: its number in the whole graph */
    struct edge *edges;
    struct graph graph;
    /* The result of the last subgraph_find: */
    uint32_t *component; /* by state */
    uint32_t *size;      /* by component */
    uint32_t component_count;
};

struct cycles {
    bool any;
    bool with_rw; /* Some cycle has an rw edge. This is not reliable for RULE_PREFIX. */
};

/* Builds the subgraph of the relays and committed transactions that are marked in `left`, or of all
 * of them if it is NULL. Returns false if memory ran out. */
bool subgraph_make(struct work *work, const bool *left, struct subgraph *subgraph);
/* Finds the strongly connected components under a rule and an order. */
struct cycles subgraph_find(struct subgraph *subgraph, enum rule rule, enum order order);
/* Marks exactly the nodes on the cycles that subgraph_find has just found. */
void subgraph_mark(const struct subgraph *subgraph, bool *left);
/* Returns the state that an edge leads to from a state, or NONE if the rule excludes the edge. */
uint32_t subgraph_follow(enum rule rule, enum order order, uint32_t state, uint32_t target);
/* Replaces the cycle in work->result by one that subgraph_find has just found. It is the shortest,
 * unless the steps run out. With `with_rw` it has an rw edge. Returns false if there is none, or if
 * the time or the memory ran out. */
bool subgraph_shortest(struct subgraph *subgraph, enum rule rule, enum order order, bool with_rw);
/* Does the same for the whole graph of work->edges. */
void subgraph_explain(struct work *work, enum rule rule, enum order order);

#endif
