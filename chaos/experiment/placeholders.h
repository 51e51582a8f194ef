/* This pure module expands {name}, {address}, {peers} and other placeholders in node commands. */
#ifndef SEVER_CHAOS_EXPERIMENT_PLACEHOLDERS_H
#define SEVER_CHAOS_EXPERIMENT_PLACEHOLDERS_H

#include <jansson.h>

#include "chaos/experiment/cluster.h"
#include "proxy/base/error.h"

enum { TEMPLATE_ADDRESS_MAX = 64 };

struct template_place {              /* of a node */
    char own[TEMPLATE_ADDRESS_MAX];  /* where it binds */
    char seen[TEMPLATE_ADDRESS_MAX]; /* where others reach it */
};

/* Expands words of node (from 0) into a NULL-terminated array, program name as written. places: per
 * node. directory: what {dir} is. what: "cluster.command" or the like, the place of an error. The
 * caller frees it with placeholders_free_words. Values in the script of `sh -c` are quoted. */
int placeholders_expand_words(const struct experiment_cluster *cluster,
                              const struct template_place *places, size_t node,
                              const char *directory, const struct experiment_words *words,
                              const char *what, char ***out, struct error *error);
/* Expands the text of a file, as a script if it is a shell script. The caller frees it. */
int placeholders_expand_file(const struct experiment_cluster *cluster,
                             const struct template_place *places, size_t node,
                             const char *directory, const char *name, const char *text, char **out,
                             struct error *error);
/* The values of `environment`, as "KEY=value" in a NULL-terminated array. */
int placeholders_expand_environment(const struct experiment_cluster *cluster,
                                    const struct template_place *places, size_t node,
                                    const char *directory, char ***words, struct error *error);
/* The same of a client's, and of any pairs. what: as above. */
int placeholders_expand_pairs(const struct experiment_cluster *cluster,
                              const struct template_place *places, size_t node,
                              const char *directory, const struct experiment_pair *pairs,
                              size_t count, const char *what, char ***words, struct error *error);
/* All variables as one JSON object, for who expands later. */
int placeholders_encode_variables(const struct experiment_cluster *cluster,
                                  const struct template_place *places, size_t node,
                                  const char *directory, json_t **out, struct error *error);
void placeholders_free_words(char **words);
/* Adds one more at the end; takes ownership of word. */
void placeholders_add_word(char ***words, char *word);

#endif
