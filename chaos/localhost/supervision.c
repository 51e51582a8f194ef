#include "chaos/localhost/supervision.h"

#include <stdlib.h>
#include <string.h>

#include "proxy/base/memory.h"

enum { SEVERAL_NODES = -2 };

/* Returns the only node below each program, or a negative value. The caller frees the result. */
static int *find_nodes_below(const struct supervision_program *programs, int count)
{
    int *below = memory_allocate_zeroed((size_t)count + 1, sizeof(*below));
    for (int i = 0; i < count; i++)
        below[i] = GROUPING_NONE;
    for (int i = 0; i < count; i++) {
        int node = programs[i].node;
        for (int at = i; node != GROUPING_NONE && at != GROUPING_NONE; at = programs[at].parent)
            below[at] = below[at] == GROUPING_NONE || below[at] == node ? node : SEVERAL_NODES;
    }
    return below;
}

static bool may_be_agent(const struct supervision_program *programs, const int *below, int index)
{
    return index != GROUPING_NONE && below[index] >= 0 && !programs[index].is_launcher;
}

/* Compares the ancestors of two servers. A tool such as pg_ctl between them may have exited. */
static void find_peers(const struct supervision_program *programs, const int *below, int a, int b,
                       int *nodes)
{
    for (;;) {
        a = programs[a].parent;
        b = programs[b].parent;
        if (!may_be_agent(programs, below, a) || !may_be_agent(programs, below, b) ||
            strcmp(programs[a].name, programs[b].name) != 0)
            return;
        if (programs[a].has_exited || programs[b].has_exited)
            continue;
        nodes[a] = below[a];
        nodes[b] = below[b];
    }
}

void supervision_compute(const struct supervision_program *programs, int count, int *nodes)
{
    int *below = find_nodes_below(programs, count);
    for (int i = 0; i < count; i++)
        nodes[i] = GROUPING_NONE;
    for (int a = 0; a < count; a++)
        for (int b = 0; programs[a].node != GROUPING_NONE && b < count; b++)
            if (programs[b].node > programs[a].node)
                find_peers(programs, below, a, b, nodes);
    free(below);
}
