/* `sever init` for a Compose file. */
#ifndef SEVER_CHAOS_CLI_INIT_COMPOSE_H
#define SEVER_CHAOS_CLI_INIT_COMPOSE_H

#include "proxy/base/error.h"

/* Writes chaos.yaml, and an experiment for each store, into the new directory `out`, or beside the
 * file if `out` is NULL. It writes nothing if one of them exists. */
int init_compose(const char *file, const char *out, struct error *error);

#endif
