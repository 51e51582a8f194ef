/* `sever init` for a Procfile or a launcher. */
#ifndef SEVER_CHAOS_CLI_INIT_LOCALHOST_H
#define SEVER_CHAOS_CLI_INIT_LOCALHOST_H

#include "chaos/cli/init_files.h"
#include "chaos/cli/wrap_options.h"

/* Writes chaos.yaml into the current directory, because the servers run where their experiment is.
 * `client` has the cluster's lines for --client, and `program` is its file. Each may be NULL. */
int init_localhost(const struct wrap_options *options, const char *client,
                   const struct init_file *program, struct error *error);

#endif
