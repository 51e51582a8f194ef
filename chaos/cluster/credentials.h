/* Finds the user's credentials, and adds them to the list that proxy/base/secret.h masks.
 *
 * They come from Sever's command line and environment, from the scripts that it names, from .env
 * files, and from the commands and variables of the servers.
 *
 * A value that the project has committed is none, unless the user has
 * exported it. The names and places that count are in chaos/draft/secret_suspects.h. */
#ifndef SEVER_CHAOS_CLUSTER_CREDENTIALS_H
#define SEVER_CHAOS_CLUSTER_CREDENTIALS_H

#include <stdbool.h>

struct process;
struct procfile;

/* Call this first, with Sever's own arguments. Guests and pods do not, so they never run Git or
 * look for .env, and a replay there depends on neither. */
void credentials_learn_invocation(char *const *arguments);
/* Returns whether those arguments had a credential. */
bool credentials_were_passed(void);

void credentials_learn_directory(const char *directory); /* It reads the .env files there. */
void credentials_learn_procfile(const struct procfile *commands, const struct procfile *variables);
void credentials_learn_processes(const struct process *process); /* with its descendants */
/* Learns from a command, and returns a masked copy, which the caller frees. */
char *credentials_copy_masked(const char *command);
/* Takes a value that is known to be private. Of a URL, only the credentials are. */
void credentials_add(const char *value, const char *cue);

/* Returns whether the project has committed the value, or a YAML file among Sever's arguments has
 * it. A generated file may then have it too. */
bool credentials_belong_to_project(const char *value);

#endif
