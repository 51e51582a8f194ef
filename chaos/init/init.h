/* `sever init` writes a first experiment. For a known system it copies the example. For a Compose
 * file, a Procfile or a launcher, it finds the stores. Any other command gets a client to adapt. */
#ifndef SEVER_CHAOS_INIT_INIT_H
#define SEVER_CHAOS_INIT_INIT_H

#include "chaos/init/files.h"
#include "chaos/survey/options.h"

/* Writes the files, and prints their names. `client` is the template for a command. */
[[nodiscard]]
int init_write(const struct cluster_options *options, const struct init_client *client,
               struct error *error);

#endif
