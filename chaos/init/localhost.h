/* `sever init` for a Procfile or a launcher. */
#ifndef SEVER_CHAOS_INIT_LOCALHOST_H
#define SEVER_CHAOS_INIT_LOCALHOST_H

#include "chaos/init/files.h"
#include "chaos/survey/options.h"

/* Writes chaos.yaml into the current directory, because the servers run where their experiment is.
 * `client` has the cluster's lines for --client, and `program` is its file. Each may be NULL. */
[[nodiscard]]
int init_localhost(const struct cluster_options *options, const char *client,
                   const struct init_file *program, struct error *error);

#endif
