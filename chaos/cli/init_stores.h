/* Finds the stores among the services of a Compose file, and writes an experiment for each. */
#ifndef SEVER_CHAOS_CLI_INIT_STORES_H
#define SEVER_CHAOS_CLI_INIT_STORES_H

#include "chaos/experiment/experiment.h"
#include "proxy/base/text.h"

struct init_store {
    const struct system_bundle *system;
    node_set nodes;
    bool is_cache; /* It is not configured to be durable. */
};

struct init_stores {
    const struct experiment *experiment;
    const char *directory; /* the experiment's */
    struct init_store items[EXPERIMENT_NODES_MAX];
    size_t count;
    char bases[EXPERIMENT_NODES_MAX][128]; /* the image in the FROM line of each node */
    struct text notes; /* Each line says why a service with the image of a store was passed over. */
};

/* The caller sets `experiment` and `directory`, and later frees `notes`. */
void init_stores_find(struct init_stores *stores);
/* Returns whether the node lacks the settings that the system's map lists as `durable`. */
bool init_stores_is_cache(const struct init_stores *stores, size_t node,
                          const struct document_node *map);
/* Returns the port that the store's settings name, or 0 if it has the system's default. */
uint16_t init_stores_find_port(const struct init_stores *stores, size_t index);
/* Appends a phrase such as "PostgreSQL in db". */
void init_stores_describe(const struct init_stores *stores, size_t index, struct text *out);
/* Appends the store's experiment. `compose` is the value of that key of the cluster. */
void init_stores_append_experiment(const struct init_stores *stores, size_t index,
                                   const char *compose, struct text *out);

#endif
