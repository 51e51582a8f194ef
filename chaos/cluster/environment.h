/* Builds the environment of a node's processes. */
#ifndef SEVER_CHAOS_CLUSTER_ENVIRONMENT_H
#define SEVER_CHAOS_CLUSTER_ENVIRONMENT_H

#include <stdbool.h>

/* Returns whether `words` sets the variable. It is NULL or a NULL-terminated list of
 * "KEY=value". */
bool environment_has(char **words, const char *variable);
/* Prepends a value to a colon-separated variable. The previous value comes from `words`, or else
 * from this process's environment. */
void environment_put_first(const char *variable, const char *value, char ***words);
/* These add variables, unless `words` already sets them. */
void environment_add_all(char *const *more, char ***words);
void environment_add_value(char ***words, const char *key, const char *value);
/* Adds the variables of this process that `words` does not set. If `user` is not NULL, it adds only
 * those that a login would give that user, because the others may be secret. */
void environment_inherit(const char *user, char ***words);

#endif
