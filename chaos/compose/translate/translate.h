/* Translates the output of `docker compose config --format json` into the keys of a cluster.
 *
 * Theory of operation. Compose has already merged the files, substituted the variables and expanded
 * every short syntax. keys.c first compares this model with a table of the Compose specification.
 * Each key is used, ignored with a warning, or refused, and a key that the table lacks is refused.
 * Each service then becomes one entry of `overrides` for each of its replicas. The experiment's
 * parser checks the result like any other cluster, so its rules are not repeated here. */
#ifndef SEVER_CHAOS_COMPOSE_TRANSLATE_TRANSLATE_H
#define SEVER_CHAOS_COMPOSE_TRANSLATE_TRANSLATE_H

#include <jansson.h>

#include "chaos/experiment/template.h"
#include "proxy/base/error.h"
#include "proxy/base/text.h"

#define COMPOSE_VARIABLES "x-sever-variables" /* This field of the model has the values of .env. */
#define COMPOSE_CONTENT "x-sever-content"     /* This field of a secret has the text of its file. */

struct compose_input {
    json_t *model;
    const char *source; /* This is the files' own text. A value that it has is not a secret. */
    char *const *environment; /* Compose ran with this NULL-terminated list of NAME=VALUE. */
    /* Paths within `project` become relative to `directory`, so that every checkout gets the same
     * stack. Both are absolute. */
    const char *directory, *project;
    const struct experiment_words *without; /* These services are left out. This may be NULL. */
};

/* Sets *stack to the text that chaos/experiment/stack.h describes, which the caller frees. Appends
 * whole lines to `warnings`. Returns -EINVAL with the path of a refused key. If there are several,
 * each gets a line, and the error lists their paths. */
[[nodiscard]]
int compose_translate(const struct compose_input *input, char **stack, struct text *warnings,
                      struct error *error);

/* Returns a new map from the services that `sever init` leaves out to the reasons why they are
 * refused. It is empty unless the file is accepted without them. */
json_t *compose_find_side_services(const struct compose_input *input);

#endif
