/* Provides the manual's entries on steps and expectations, which topics.awk extracts when sever is
 * built. */
#ifndef SEVER_CHAOS_CLI_TOPICS_H
#define SEVER_CHAOS_CLI_TOPICS_H

#include <stdbool.h>
#include <stddef.h>

/* Prints the entries for a query such as "kill", "step run" or "recovers within 5s". For "steps"
 * and "expectations", it prints their names. Returns false if nothing matches. */
bool topics_print(const char *query);
bool topics_has_step(const char *name);
/* Returns the topic or command that the user may have meant, or NULL. */
const char *topics_nearest(const char *query, const char *const *commands, size_t count);

#endif
