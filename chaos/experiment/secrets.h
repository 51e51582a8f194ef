/* The cluster's key `secrets` lists the variables that commands may use as {env.NAME}. Any other
 * such text in a node's command stays as it is, because it may be the syntax of that program. */
#ifndef SEVER_CHAOS_EXPERIMENT_SECRETS_H
#define SEVER_CHAOS_EXPERIMENT_SECRETS_H

#include <stdbool.h>

#include "chaos/experiment/template.h"

struct document_node;
struct experiment_cluster;
struct reader;

bool experiment_can_name_secret(const char *name);
/* Reads the optional key from the cluster's map, before any command. */
[[nodiscard]]
int experiment_read_secrets(const struct reader *reader, const struct document_node *map);
void experiment_free_secrets(struct experiment_cluster *cluster);

/* Returns the listed secret with whose placeholder the text begins, or NULL. */
const struct experiment_pair *experiment_find_secret(const struct experiment_cluster *cluster,
                                                     const char *text);
/* Returns a new string in *out, in which only the listed secrets are replaced. This is for an
 * argument of a launcher, which has no other placeholders. */
[[nodiscard]]
int experiment_insert_secrets(const struct experiment_cluster *cluster, const char *word,
                              bool is_script, char **out, struct error *error);

#endif
