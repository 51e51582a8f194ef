#include "chaos/check/txn/graph.h"

/* This is a counting sort by the tail of each edge. */
bool graph_make(struct work *work, const struct edge *edges, size_t edge_count, uint32_t node_count,
                bool keep_edges, struct graph *graph)
{
    *graph = (struct graph){.node_count = node_count, .edge_count = edge_count};
    if (node_count >= GRAPH_NODE_MAX || edge_count >= NONE)
        work->out_of_memory = true;
    graph->begin = work_allocate(work, (size_t)node_count + 2, sizeof(graph->begin[0]));
    graph->targets = work_allocate(work, edge_count, sizeof(graph->targets[0]));
    if (keep_edges)
        graph->edges = work_allocate(work, edge_count, sizeof(graph->edges[0]));
    if (work->out_of_memory)
        return false;
    /* begin[node + 2] counts, then begin[node + 1] is where the node's next edge goes. */
    uint32_t *next = graph->begin + 1;
    for (size_t i = 0; i < edge_count; i++)
        next[edges[i].from + 1]++;
    for (uint32_t i = 0; i < node_count; i++)
        next[i + 1] += next[i];
    for (size_t i = 0; i < edge_count; i++) {
        uint32_t at = next[edges[i].from]++;
        graph->targets[at] = edges[i].to | edges[i].relation << GRAPH_RELATION_SHIFT;
        if (keep_edges)
            graph->edges[at] = (uint32_t)i;
    }
    return true;
}

struct peel {
    const struct graph *graph;
    const uint32_t *successors;
    uint32_t txn_count;
    uint32_t *before;  /* by node: the number of edges into it from nodes that remain */
    uint32_t *pending; /* by transaction: how many that remain have it as their successor */
    uint32_t *queue;
    uint32_t queued;
    uint32_t frontier; /* The transactions before it have no predecessor in real time. */
};

static void take_if_free(struct peel *peel, uint32_t node)
{
    if (peel->before[node] == 0 && (node >= peel->txn_count || node < peel->frontier))
        peel->queue[peel->queued++] = node;
}

static void move_frontier(struct peel *peel)
{
    while (peel->frontier < peel->txn_count && peel->pending[peel->frontier] == 0) {
        peel->frontier++;
        take_if_free(peel, peel->frontier - 1);
    }
}

static void take_all(struct peel *peel)
{
    const struct graph *graph = peel->graph;
    for (uint32_t i = 0; i < peel->queued; i++) {
        uint32_t node = peel->queue[i];
        for (uint32_t j = graph->begin[node]; j < graph->begin[node + 1]; j++) {
            uint32_t next = graph_node(graph->targets[j]);
            peel->before[next]--;
            take_if_free(peel, next);
        }
        if (node < peel->txn_count && peel->successors[node] < peel->txn_count &&
            --peel->pending[peel->successors[node]] == 0)
            move_frontier(peel);
    }
}

bool graph_peel(struct work *work, bool *left)
{
    uint32_t count = work->node_count, txn_count = (uint32_t)work->history->count;
    size_t mark = work->block_count;
    struct graph graph;
    struct peel peel = {.graph = &graph, .successors = work->successors, .txn_count = txn_count};
    peel.before = work_allocate(work, count, sizeof(peel.before[0]));
    peel.pending = work_allocate(work, (size_t)txn_count + 1, sizeof(peel.pending[0]));
    peel.queue = work_allocate(work, count, sizeof(peel.queue[0]));
    if (!graph_make(work, work->edges, work->edge_count, count, false, &graph))
        return false;
    for (size_t i = 0; i < graph.edge_count; i++)
        peel.before[graph_node(graph.targets[i])]++;
    for (uint32_t i = 0; i < txn_count; i++)
        peel.pending[work->successors[i]]++;
    for (uint32_t i = txn_count; i < count; i++)
        take_if_free(&peel, i);
    move_frontier(&peel);
    take_all(&peel);
    for (uint32_t i = 0; i < count; i++)
        left[i] = true;
    for (uint32_t i = 0; i < peel.queued; i++)
        left[peel.queue[i]] = false;
    work_release(work, mark);
    return peel.queued < count;
}
