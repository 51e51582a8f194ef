/* Searches the manual, whose sections topics.awk embeds when sever is built. */
#ifndef SEVER_CHAOS_CLI_MANUAL_TOPICS_H
#define SEVER_CHAOS_CLI_MANUAL_TOPICS_H

#include <stdbool.h>

/* Prints a page such as "STEPS.md", or a section such as "STEPS.md#rate" with its subsections.
 * Returns false if there is none. */
bool manual_print(const char *location);
/* Prints an excerpt of the section that best matches the words, and names the next best ones.
 * Returns false if no section has at least half of the words. */
bool manual_search(const char *query);
/* Returns the anchor of the section whose title the query may misspell, or NULL. */
const char *manual_nearest(const char *query);

#endif
