/* Finds what may be a secret in the shell commands that `sever wrap` writes into a test.
 *
 * This is a guess, so it only warns. Many local clusters have a token that is no secret, and their
 * tests would not run without it. */
#ifndef SEVER_CHAOS_WRAP_SECRETS_H
#define SEVER_CHAOS_WRAP_SECRETS_H

#include "proxy/base/text.h"

/* Both texts are lists with commas. They name places, and never contain a value. */
struct wrap_secrets {
    struct text suspects;  /* such as "API_TOKEN, --password" */
    struct text variables; /* all other variables that get a literal value */
};

/* Adds what it finds in these commands. */
void wrap_secrets_find(const char *commands, struct wrap_secrets *found);
void wrap_secrets_free(struct wrap_secrets *found);

#endif
