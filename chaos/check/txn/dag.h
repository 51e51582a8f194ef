/* A directed acyclic graph of events that keeps a topological order while edges come and go.
 *
 * Under snapshot isolation and prefix consistency a transaction has two events: its start, when it
 * takes its snapshot, and its commit. Under the other models both are the same node. */
#ifndef SEVER_CHAOS_CHECK_TXN_DAG_H
#define SEVER_CHAOS_CHECK_TXN_DAG_H

#include "chaos/check/txn/graph.h"

enum { DAG_OUT, DAG_IN };

/* Each edge is on two linked lists: the edges out of its tail and the edges into its head. */
struct dag_edge {
    uint32_t end[2];  /* the node at which one arrives along DAG_OUT or DAG_IN */
    uint32_t next[2]; /* the next edge of each list, or NONE */
    uint32_t label;   /* the assumption that the edge rests on, or NONE for a fact */
};

struct dag {
    struct work *work;
    enum rule rule;
    uint32_t width;       /* events per transaction */
    uint32_t event_count; /* The nodes after the events are relays. */
    uint32_t node_count;
    uint32_t *nodes;    /* in topological order */
    uint32_t *position; /* by node: its index in `nodes` */
    uint32_t *first[2]; /* by node: the first edge of each list, or NONE */
    struct dag_edge *edges;
    size_t edge_count, edge_capacity;
    uint64_t steps; /* a measure of the effort so far */

    /* The state of the last search: */
    uint64_t *mark, round;
    uint32_t *queue[2], count[2];
    uint32_t *via;
    int smaller; /* the direction that ran out of nodes first */
};

static inline uint32_t dag_start(const struct dag *dag, uint32_t txn)
{
    return txn * dag->width;
}

static inline uint32_t dag_commit(const struct dag *dag, uint32_t txn)
{
    return txn * dag->width + dag->width - 1;
}

/* Returns the event of a transaction that must follow the commit of an earlier writer of the same
 * key. Snapshot isolation does not let the two overlap. */
static inline uint32_t dag_overwrite(const struct dag *dag, uint32_t txn)
{
    return dag->rule == RULE_SI ? dag_start(dag, txn) : dag_commit(dag, txn);
}

/* Builds the graph from the edges in `work` that the rule and the order include, and sorts it as
 * close to work->schedule as they allow. Returns CHECK_FAIL if it has a cycle, and CHECK_UNKNOWN if
 * memory ran out. The caller frees it with work_release. */
enum check_verdict dag_make(struct work *work, enum rule rule, enum order order, struct dag *dag);
/* Sorts the graph again as dag_make does. Returns false if it has a cycle. */
bool dag_sort(struct dag *dag);
/* Returns how many nodes would have to move to make room for an edge, or NONE if the edge would
 * close a cycle. */
uint32_t dag_probe(struct dag *dag, uint32_t from, uint32_t to);
/* Adds an edge, unless it would close a cycle: then it returns false. Only nodes between `to` and
 * `from` change their positions. */
bool dag_add(struct dag *dag, uint32_t from, uint32_t to, uint32_t label);
void dag_remove_last(struct dag *dag);
/* For an edge that would close a cycle, finds the path back with the fewest labelled edges. Returns
 * the number of its labels and points *labels at them, until the next call of any function. */
uint32_t dag_explain(struct dag *dag, uint32_t from, uint32_t to, const uint32_t **labels);

/* schedule.c: sets work->schedule to all transactions in the estimated order of their commits. The
 * estimate affects only how long a search takes. */
void schedule_estimate(struct work *work);

#endif
