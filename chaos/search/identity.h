/* Describes what a search tests, so that only parts of the same search are merged.
 *
 * An identity is a JSON object that maps a phrase, such as "the experiment file", to a value. It
 * does not depend on the machine, the checkout's path, or the options that only limit a search.
 * It is published, so it has no hash of what may be secret: the values of variables, and files
 * other than programs, Compose files and the nodes' `files`. */
#ifndef SEVER_CHAOS_SEARCH_IDENTITY_H
#define SEVER_CHAOS_SEARCH_IDENTITY_H

#include "chaos/run/context.h"

/* Returns a new identity. */
json_t *identity_describe(const struct run_context *context);
/* Returns the phrase of an entry in which two identities differ, or NULL. An entry that only one
 * has is no difference, because their seeds may have drawn different programs. */
const char *identity_find_difference(const json_t *known, json_t *other);

#endif
