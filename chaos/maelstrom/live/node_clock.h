/* A node's process reads its wall clock from a clock page (proxy/clock), without a severd. */
#ifndef SEVER_CHAOS_MAELSTROM_LIVE_NODE_CLOCK_H
#define SEVER_CHAOS_MAELSTROM_LIVE_NODE_CLOCK_H

#include "chaos/cluster/process/process.h"
#include "proxy/base/text.h"
#include "proxy/clock/clock_control.h"

enum { NODE_CLOCK_VARIABLES = 3 };

struct node_clock { /* all zero: it has none */
    struct clock_page_file *page;
    int directory; /* borrowed; the directory that contains the page */
    struct text path, variables[NODE_CLOCK_VARIABLES];
    char **environment; /* ours, with those variables */
};

/* Makes the page FOLDER/NAME.clock, with true time. `directory_fd` is FOLDER, and must stay open
 * until the clock is destroyed. Destroy the clock also after a failure. */
int node_clock_create(struct node_clock *self, int directory_fd, const char *directory,
                      const char *name, struct error *error);
/* -ENOTSUP, with the reason, when a process of the node would not read it. */
int node_clock_set(struct node_clock *self, const struct process *process,
                   const struct clock_rule *rule, struct error *error);
void node_clock_destroy(struct node_clock *self);

#endif
