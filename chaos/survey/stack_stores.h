/* Finds the stores among the services of a Compose file. */
#ifndef SEVER_CHAOS_SURVEY_STACK_STORES_H
#define SEVER_CHAOS_SURVEY_STACK_STORES_H

#include "chaos/experiment/experiment.h"
#include "proxy/base/text.h"

struct stack_store {
    const struct system_bundle *system;
    node_set nodes;
    node_set arbiters; /* These only vote, and are not among the nodes. */
    bool is_cache;     /* It is not configured to be durable. */
};

struct stack_stores {
    const struct experiment *experiment;
    const char *directory;  /* the experiment's */
    bool knows_all_systems; /* as in struct survey_options */
    struct stack_store items[EXPERIMENT_NODES_MAX];
    size_t count;
    char bases[EXPERIMENT_NODES_MAX][128]; /* the image in the FROM line of each node */
    struct text notes; /* Each line says why a service with the image of a store was passed over. */
};

/* The caller sets the first four members, and later frees `notes`. */
void stack_stores_find(struct stack_stores *stores);
/* Returns whether the node lacks the settings that the system's map lists as `durable`. */
bool stack_stores_is_cache(const struct stack_stores *stores, size_t node,
                           const struct document_node *map);
/* Returns the port that the store's settings name, or 0 if it has the system's default. */
uint16_t stack_stores_find_port(const struct stack_stores *stores, size_t index);

#endif
