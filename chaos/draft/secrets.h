/* Checks an experiment that Sever has generated, and that the user may commit, for secrets.
 *
 * 1. Only the whole value of an exported variable is replaced, and only where it is a whole word.
 *    A variable with a public name, such as USER or TOKEN_FILE, never counts.
 * 2. A value counts where the command seems to have a secret (secret_suspects.h). If it is short,
 *    its variable must also be named like a secret.
 * 3. It counts everywhere if its variable is named like a secret, unless it could be an ordinary
 *    word, number or path. A password "postgres" thus leaves the user "postgres" alone.
 * 4. In a command, a value that counts becomes {env.NAME}, and `cluster.secrets` lists NAME. A run
 *    inserts it as data, so the value stays if a shell would have interpreted a part of it.
 * 5. Every suspect that stays is reported, and so is every value that counts and stays. Nothing is
 *    removed, because many local clusters need a token that is no secret. */
#ifndef SEVER_CHAOS_DRAFT_SECRETS_H
#define SEVER_CHAOS_DRAFT_SECRETS_H

#include <stdbool.h>

#include "chaos/experiment/template.h"
#include "proxy/base/text.h"

/* These lists have names, and never a value. Zero-initialise the structure. */
struct draft_secrets {
    struct experiment_words replaced;  /* The file now refers to these variables. */
    struct experiment_words remaining; /* such as API_TOKEN or --password */
    struct experiment_words assigned;  /* The launcher gives these other variables a value. */
};

/* Adds its findings to *found. `environment` is a NULL-terminated list of "NAME=value". */
void draft_secrets_check(struct text *file, char *const *environment, bool may_replace,
                         struct draft_secrets *found);
void draft_secrets_free(struct draft_secrets *found);

#endif
