/* Checks the commands with which `sever try`, `sever wrap` and `sever init` send requests. */
#ifndef SEVER_CHAOS_CLI_REQUEST_OPTIONS_H
#define SEVER_CHAOS_CLI_REQUEST_OPTIONS_H

#include "chaos/cli/wrap_options.h"

/* Returns whether the user has given --write or --check. */
bool request_options_are_given(const struct wrap_options *options);
/* Reports the mistakes that need no knowledge of the cluster. The error's place is the option. */
int request_options_check(const struct wrap_options *options, struct error *error);

#endif
