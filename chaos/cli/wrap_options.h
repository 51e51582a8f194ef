/* Reads the command line of `sever wrap`. `sever init` and `sever try` share its options. */
#ifndef SEVER_CHAOS_CLI_WRAP_OPTIONS_H
#define SEVER_CHAOS_CLI_WRAP_OPTIONS_H

#include "chaos/cli/commands.h"
#include "chaos/survey/options.h"

/* `sever init` takes both tables, and `sever try` takes the first. */
extern const struct option_row wrap_shared_options[], wrap_cluster_options[];
extern const struct command_line wrap_command_line;

/* Returns what command_parse returns. */
[[nodiscard]]
int wrap_parse_options(const struct command_line *line, int argc, char **argv,
                       struct cluster_options *options, struct error *error);
/* Checks the values of --allow, and makes the errors about blocked servers advise that option. */
[[nodiscard]]
int wrap_accept_allowed(const struct cluster_options *options, struct error *error);

#endif
