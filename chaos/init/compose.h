/* `sever init` for a Compose file. */
#ifndef SEVER_CHAOS_INIT_COMPOSE_H
#define SEVER_CHAOS_INIT_COMPOSE_H

#include "chaos/survey/options.h"

/* Writes chaos.yaml, and an experiment for each store, into the new directory of --out, or else
 * beside the file. It writes nothing if one of them exists. */
[[nodiscard]]
int init_compose(const struct cluster_options *options, struct error *error);

#endif
