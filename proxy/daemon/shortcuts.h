/* Lets the kernel forward the TCP segments of a lab's direct links (fault_plan_is_direct), unless a
 * capture is running. A handover route copies their data anyway, and a second copy in the switch
 * would halve the throughput. If the kernel cannot do this, the switch carries everything. */
#ifndef SEVER_DAEMON_SHORTCUTS_H
#define SEVER_DAEMON_SHORTCUTS_H

#include "proxy/daemon/worker.h"

struct shortcut_links {
    uint64_t to[RULESET_NODES_MAX][FAULT_NODE_WORDS]; /* one bit for each pair of node slots */
};

/* A zeroed value has no shortcuts. */
struct shortcuts {
    struct shortcut_links links;
    bool has_table, has_failed;
    int fd; /* This netfilter socket owns the table. */
};

/* Call the first function before the workers get a publication, so that no segment avoids a new
 * fault. Call the second one afterwards. */
void shortcuts_remove_stale(struct shortcuts *shortcuts, const struct publication *publication);
void shortcuts_add_new(struct shortcuts *shortcuts, const struct publication *publication);
void shortcuts_close(struct shortcuts *shortcuts);

#endif
