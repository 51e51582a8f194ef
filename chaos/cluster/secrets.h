/* Provides the values of {env.NAME} in HTTP requests and commands.
 *
 * An experiment holds only the names, so nothing that is derived from it can reveal a value. The
 * values go to `sever answer` in its environment, and to a guest or a pod with the run's request. A
 * server may repeat a value, so it is masked like the user's other credentials (credentials.h). */
#ifndef SEVER_CHAOS_CLUSTER_SECRETS_H
#define SEVER_CHAOS_CLUSTER_SECRETS_H

#include <jansson.h>

#include "proxy/base/error.h"

struct experiment;

/* Returns the value that Sever was started with or has defined, or NULL. */
const char *cluster_find_secret(const char *name);
/* Fills in the values of the cluster's `secrets`, for the placeholders of commands. */
void cluster_load_secrets(const struct experiment *experiment);
/* Returns a new NULL-terminated list with those values in the words, or NULL for no words. */
char **cluster_insert_secrets(const struct experiment *experiment, char *const *words,
                              size_t count);
/* Returns -EINVAL if one of the experiment's secrets has no usable value. */
[[nodiscard]]
int cluster_check_secrets(const struct experiment *experiment, struct error *error);
/* Checks the secrets, and has them masked from now on. So are those of .env in the directory. */
[[nodiscard]]
int cluster_mask_secrets(const struct experiment *experiment, const char *directory,
                         struct error *error);
/* Adds each secret that is set to the object, with the prefix before its name. */
void cluster_encode_secrets(const struct experiment *experiment, const char *prefix,
                            json_t *object);

#endif
