/* Checks the commands with which `sever try`, `sever wrap` and `sever init` send requests. */
#ifndef SEVER_CHAOS_CLI_REQUEST_OPTIONS_H
#define SEVER_CHAOS_CLI_REQUEST_OPTIONS_H

#include "chaos/cli/wrap_options.h"

/* Reports the mistakes that need no knowledge of the cluster. The error's place is the option. */
int request_options_check(const struct cluster_options *options, struct error *error);

#endif
