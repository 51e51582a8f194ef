/* This pure module expands {name}, {address}, {peers} and other placeholders in node commands. */
#ifndef SEVER_CHAOS_EXPERIMENT_PLACEHOLDERS_H
#define SEVER_CHAOS_EXPERIMENT_PLACEHOLDERS_H

#include <jansson.h>

#include "chaos/experiment/cluster.h"
#include "chaos/experiment/node_set.h"
#include "proxy/base/error.h"

enum { TEMPLATE_ADDRESS_MAX = 64 };

struct template_place {               /* where a node and its files are */
    char own[TEMPLATE_ADDRESS_MAX];   /* where it binds */
    char seen[TEMPLATE_ADDRESS_MAX];  /* where others reach it */
    node_set peers;                   /* the nodes in its {peers}, or 0 for the founders */
    const char *experiment_directory; /* It is borrowed, and NULL in a simulation. */
};

/* Expands a node's command into a NULL-terminated array, without resolving the program's path.
 * `places` has an entry per node, `directory` replaces {dir}, and `what` locates errors, as in
 * "cluster.command". Values in a `sh -c` script are quoted. Free the result with
 * placeholders_free_words. */
[[nodiscard]]
int placeholders_expand_words(const struct experiment_cluster *cluster,
                              const struct template_place *places, size_t node,
                              const char *directory, const struct experiment_words *words,
                              const char *what, char ***out, struct error *error);
/* Expands the text of a file, as a script if it is a shell script. The caller frees it. */
[[nodiscard]]
int placeholders_expand_file(const struct experiment_cluster *cluster,
                             const struct template_place *places, size_t node,
                             const char *directory, const char *name, const char *text, char **out,
                             struct error *error);
/* Expands the cluster's `environment` into a NULL-terminated array of "KEY=value" strings. */
[[nodiscard]]
int placeholders_expand_environment(const struct experiment_cluster *cluster,
                                    const struct template_place *places, size_t node,
                                    const char *directory, char ***words, struct error *error);
/* Does the same for any pairs, such as a client's environment. `what` locates errors. */
[[nodiscard]]
int placeholders_expand_pairs(const struct experiment_cluster *cluster,
                              const struct template_place *places, size_t node,
                              const char *directory, const struct experiment_pair *pairs,
                              size_t count, const char *what, char ***words, struct error *error);
/* Encodes all of a node's variables as a JSON object, for later expansion. */
[[nodiscard]]
int placeholders_encode_variables(const struct experiment_cluster *cluster,
                                  const struct template_place *places, size_t node,
                                  const char *directory, json_t **out, struct error *error);
void placeholders_free_words(char **words);
/* Appends `word` to the array, and takes ownership of it. */
void placeholders_add_word(char ***words, char *word);

#endif
