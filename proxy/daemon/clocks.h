/* Keeps one clock page per node, as DIR/NODE.clock in the run directory, on the control thread. */
#ifndef SEVER_DAEMON_CLOCKS_H
#define SEVER_DAEMON_CLOCKS_H

#include <stdbool.h>

#include "proxy/base/error.h"
#include "proxy/fault/ruleset.h"

struct clocks;

/* The directory must exist, and its path is borrowed. */
struct clocks *clocks_create(const char *directory, bool keep);
/* Removes the pages. With `keep`, they are reset to true time instead, so that the next severd can
 * take over the pages and the processes that read them. Accepts NULL. */
void clocks_destroy(struct clocks *clocks);

/* Fails if the ruleset shifts the clock of another node than `only`. NULL allows all nodes. */
[[nodiscard]]
int clocks_check(const struct ruleset *ruleset, const char *only, struct error *error);
/* Creates the missing pages for the ruleset's nodes. On failure, it removes those that it
 * created. */
[[nodiscard]]
int clocks_prepare(struct clocks *clocks, const struct ruleset *ruleset, struct error *error);
/* Activates the ruleset's clocks, and removes the pages of nodes that it lacks. Calling it with the
 * previous ruleset undoes clocks_prepare. */
void clocks_commit(struct clocks *clocks, const struct ruleset *ruleset);

/* Returns the path of a node's page, or "" if it has none. The path is valid as long as the
 * page. */
const char *clocks_path(const struct clocks *clocks, const char *node);

#endif
