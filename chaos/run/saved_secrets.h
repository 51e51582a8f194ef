/* Applies chaos/draft/secrets.h to the experiments that Sever generates, and reports the result. */
#ifndef SEVER_CHAOS_RUN_SAVED_SECRETS_H
#define SEVER_CHAOS_RUN_SAVED_SECRETS_H

#include "chaos/draft/secrets.h"

/* Works like draft_secrets_check, with the variables that Sever was started with. It reports each
 * variable that it invents. This process and its forks then find its value. `found` may be NULL. */
void saved_secrets_check(struct text *file, bool may_replace, struct draft_secrets *found);
/* Prints the findings on standard error. `what` names the files, as in "the test". */
void saved_secrets_print(const struct draft_secrets *found, const char *what);
/* Does both for a single file. */
void saved_secrets_check_and_print(struct text *file, bool may_replace, const char *what);
/* A replay is a copy of the project's file, so only Sever's arguments can have added a secret. */
void saved_secrets_check_replay(struct text *file);

#endif
