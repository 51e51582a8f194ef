/* Checks the commands with which `sever try`, `sever wrap` and `sever init` send requests. */
#ifndef SEVER_CHAOS_CLI_REQUEST_OPTIONS_H
#define SEVER_CHAOS_CLI_REQUEST_OPTIONS_H

#include "chaos/cli/wrap_options.h"

/* Removes or warns of the traces of pasting, and reports the mistakes that need no knowledge of the
 * cluster. The error's place is the option. */
[[nodiscard]]
int request_options_check(struct cluster_options *options, struct error *error);

/* These rows point into a struct cluster_options. */
#define STORE_OPTION_ROW                                                                           \
    {"--store", "NAME",                                                                            \
     "The system or a node of the store to test, or the path of your own system file.",            \
     option_read_nonempty, OPTION_FIELD(struct cluster_options, store)}
#define SET_OPTION_ROW                                                                             \
    {"--set",                                                                                      \
     "NAME=VALUE",                                                                                 \
     "Change a variable of the store's client. Can be repeated.",                                  \
     option_read_list,                                                                             \
     OPTION_FIELD(struct cluster_options, assignments),                                            \
     .count = offsetof(struct cluster_options, assignment_count)}

#endif
