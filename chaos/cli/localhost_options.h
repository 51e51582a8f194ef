/* Handles the options with which `sever wrap` and `sever init` describe a cluster on localhost. */
#ifndef SEVER_CHAOS_CLI_LOCALHOST_OPTIONS_H
#define SEVER_CHAOS_CLI_LOCALHOST_OPTIONS_H

#include "chaos/cli/wrap_options.h"

/* Recognizes a Procfile, and refuses the options that do not fit together. */
[[nodiscard]]
int localhost_check_options(struct cluster_options *options, struct error *error);

#endif
