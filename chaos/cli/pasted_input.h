/* Warns on standard error of what pasting or saving has done to the user's commands and files
 * (chaos/experiment/pasted.h). The errors that follow from these causes rarely show them. A file
 * that cannot be read is left to its real reader. */
#ifndef SEVER_CHAOS_CLI_PASTED_INPUT_H
#define SEVER_CHAOS_CLI_PASTED_INPUT_H

#include "chaos/survey/options.h"

/* Examines the commands, the launcher and the files, and the shell scripts that they name. */
void pasted_warn_of_options(const struct cluster_options *options);
/* Does the same for an experiment, a system file, or a Procfile and its .env. */
void pasted_warn_of_file(const char *path);

#endif
