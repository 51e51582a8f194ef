/* Builds the environment of a node's processes. */
#ifndef SEVER_CHAOS_CLUSTER_ENVIRONMENT_H
#define SEVER_CHAOS_CLUSTER_ENVIRONMENT_H

#include <stdbool.h>

/* Whether one of the words ("KEY=value", NULL-terminated; may be NULL) sets the variable. */
bool environment_has(char **words, const char *variable);
/* Sets the variable to value, then a colon and what the words, else this process, have there. */
void environment_put_first(const char *variable, const char *value, char ***words);
/* Adds this process's own, but for what the words set already. user: whose they are to be (NULL:
 * ours); then only what a login would give that user, for the rest may be secret. */
void environment_inherit(const char *user, char ***words);

#endif
