/* A node's process reads its wall clock from a clock page (proxy/clock), without a severd. */
#ifndef SEVER_CHAOS_MAELSTROM_LIVE_NODE_CLOCK_H
#define SEVER_CHAOS_MAELSTROM_LIVE_NODE_CLOCK_H

#include "chaos/process/process.h"
#include "proxy/base/text.h"
#include "proxy/clock/clock_control.h"

enum { NODE_CLOCK_VARIABLES = 3 };

struct node_clock { /* A zeroed value means that the node has no clock page. */
    struct clock_page_file *page;
    int directory; /* borrowed; the directory that contains the page */
    struct text path, variables[NODE_CLOCK_VARIABLES];
    char **environment; /* this process's environment plus the clock's variables */
};

/* Creates the clock page DIRECTORY/NAME.clock, set to the true time. `directory_fd` must stay open
 * until the clock is destroyed. Destroy the clock even after a failure. */
[[nodiscard]]
int node_clock_create(struct node_clock *self, int directory_fd, const char *directory,
                      const char *name, struct error *error);
/* Applies the rule. Returns -ENOTSUP if one of the node's processes would ignore the clock page. */
[[nodiscard]]
int node_clock_set(struct node_clock *self, const struct process *process,
                   const struct clock_rule *rule, struct error *error);
void node_clock_destroy(struct node_clock *self);

#endif
