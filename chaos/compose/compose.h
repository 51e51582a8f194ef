/* Reads Compose files through the user's own Compose program, which needs no container engine. */
#ifndef SEVER_CHAOS_COMPOSE_COMPOSE_H
#define SEVER_CHAOS_COMPOSE_COMPOSE_H

#include <jansson.h>

#include "chaos/experiment/stack.h"
#include "proxy/base/error.h"
#include "proxy/base/text.h"

/* Returns whether the text is a Compose file rather than an experiment. */
bool compose_recognizes(const struct text *text);

/* Returns a new map from the refused services that the stack can do without to the reasons. It is
 * empty or NULL if there are none, or if the file would still be refused. The user has already
 * left out the services of `without`. */
json_t *compose_load_side_services(const char *file, const struct experiment_words *without);

/* Appends the value of the key `compose` for a file whose `path` is relative to the experiment.
 * `file` is the path by which Sever can open it now. The services of `side`, which may be NULL, are
 * left out. Each reason that is not null follows the value in a comment. */
void compose_append_key(const char *file, const char *path, json_t *side, struct text *out);
/* If `text` is that of a Compose file, replaces it with the first experiment for that file. */
void compose_replace_text(const char *file, struct text *text);

/* Translates the files into a stack (chaos/experiment/stack.h), which the caller frees. `directory`
 * is the experiment's, and lies within `project`. Appends one line for each warning. Returns
 * -ENOPKG if Compose is not installed. */
[[nodiscard]]
int compose_load(const struct experiment_stack *request, const char *directory, const char *project,
                 char **stack, struct text *warnings, struct error *error);

#endif
