/* Lays out the first experiments that `sever init` writes. Their comments guide the user. */
#ifndef SEVER_CHAOS_DRAFT_FIRST_H
#define SEVER_CHAOS_DRAFT_FIRST_H

#include "chaos/draft/facts.h"

struct first_localhost {
    /* If the cluster has not been started, these have no nodes, and only the section `cluster`. */
    struct cluster_facts *facts;
    const char *client; /* the cluster's lines for --client, or NULL */
    bool has_roles;
    bool has_web_line; /* The Procfile has a line `web`. */
};
/* Removes the key `leader` of a single server from the facts' sections. It also removes the
 * surveyed client if --client replaces it, or if that client would write outside the private view.
 * Appends a warning if either client would write there. */
void first_choose_sections(const struct first_localhost *draft, struct text *warning);
bool first_has_requests(const struct first_localhost *draft);
/* `section` is the cluster as the options describe it, and `workers` are its likely workers.
 * Returns those of them for which the file suggests checks. */
node_set first_append_localhost(const struct first_localhost *draft,
                                struct experiment_cluster *section, node_set workers,
                                struct text *out);

struct first_store { /* This is a store among the services of a Compose file. */
    const struct experiment_cluster *section;
    const struct system_bundle *system;
    node_set nodes;
    uint16_t port; /* 0 means the system's default. */
    bool is_cache;
    bool has_twin; /* Other services run a separate store of this system. */
};
/* Appends a phrase such as "PostgreSQL in db". */
void first_describe_store(const struct first_store *store, struct text *out);
/* `compose` is the value of that key of the cluster. */
void first_append_store(const struct first_store *store, const char *compose, struct text *out);

/* Appends the experiment for a whole Compose file. Without workers, `section` may be NULL. */
void first_append_stack(const char *compose, const struct experiment_cluster *section,
                        node_set workers, struct text *out);

/* Appends the experiment for a command that starts one node. `client` has the client's lines. */
void first_append_command(const char *name, json_t *cluster, const char *client, struct text *out);

/* Appends the names of the nodes, with a comma and a space between them. */
void first_append_names(const struct experiment_cluster *section, node_set nodes, bool quotes,
                        struct text *out);
/* Ends an experiment with the expectations, which it frees, and suggests checks for the workers.
 * `has_probes` means that the text so far ends with the section `probes`, perhaps as a comment. */
void first_append_checks(const struct experiment_cluster *section, node_set workers,
                         bool has_probes, json_t *expectations, struct text *out);

#endif
