/* Removes the options that found a new cluster from the command of a node that rejoins one. Only
 * system files declare such options. */
#ifndef SEVER_CHAOS_EXPERIMENT_BOOTSTRAP_H
#define SEVER_CHAOS_EXPERIMENT_BOOTSTRAP_H

#include "chaos/experiment/system_file.h"

/* Returns a new list with the options of all systems in the catalog, and those of this one. */
char **bootstrap_list_options(const struct system_file *own);
/* Returns a new list of arguments, or NULL if they have none of the options. An argument may be a
 * shell command. `options` may be NULL. */
char **bootstrap_omit(char *const *arguments, char *const *options);

bool bootstrap_has_option(char *const *arguments, const char *option);

#endif
