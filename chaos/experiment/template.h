/* Templates are strings with placeholders, such as {name}. */
#ifndef SEVER_CHAOS_EXPERIMENT_TEMPLATE_H
#define SEVER_CHAOS_EXPERIMENT_TEMPLATE_H

#include <stddef.h>

#include "proxy/base/error.h"

#define TEMPLATE_DIRECTORY "experiment_dir"
#define TEMPLATE_SECRET "env." /* The name of an environment variable follows this prefix. */

struct experiment_pair { /* owned strings */
    char *key;
    char *value;
};

struct experiment_words { /* owned templates */
    char **items;
    size_t count;
};

/* Appends a copy of the word, unless the list has it already. */
void experiment_add_unique_word(struct experiment_words *words, const char *word);
void experiment_free_words(struct experiment_words *words);

/* Replaces placeholders such as {name} with the values of the `count` variables, and returns a new
 * string in *out. Misspelled names and unbalanced braces are refused. "{{" and "}}" stand for
 * literal braces. */
[[nodiscard]]
int experiment_expand(const char *template, const struct experiment_pair *variables, size_t count,
                      char **out, struct error *error);

#endif
