/* Applies chaos/draft/secrets.h to the files that a command saves, and reports the result. */
#ifndef SEVER_CHAOS_RUN_SAVED_SECRETS_H
#define SEVER_CHAOS_RUN_SAVED_SECRETS_H

#include "chaos/draft/secrets.h"

/* Works like draft_secrets_check, with the variables that Sever was started with. */
void saved_secrets_check(struct text *file, bool may_replace, struct draft_secrets *found);
/* Prints the findings on standard error. `what` names the files, as in "the test". */
void saved_secrets_print(const struct draft_secrets *found, const char *what);
/* Does both for a single file. */
void saved_secrets_check_and_print(struct text *file, bool may_replace, const char *what);

#endif
