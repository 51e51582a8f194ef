/* Draws the map of a cluster: which nodes form a group, and which group takes the requests.
 *
 * A group consists of replicas or shards that run the same program for the same purpose. The first
 * rule that applies to a node decides:
 *
 * 1. --group has named it.
 * 2. The data nodes of a recognized store are one group, and its witnesses are another.
 * 3. Other nodes need the same image and program. If only one of two has a port, they need the same
 *    name too. Numbers, addresses, paths and single letters never tell two nodes apart. Neither
 *    does a role such as "primary", unless it is a program's name.
 * 4. They also need the same purpose, which is a subcommand or a setting such as --role. Three or
 *    more words that all differ are only names if the nodes mention or call each other.
 * 5. If some of them are numbered, as web1 and web2 are, they need the same name too. */
#ifndef SEVER_CHAOS_DRAFT_MAP_H
#define SEVER_CHAOS_DRAFT_MAP_H

#include "chaos/draft/facts.h"
#include "chaos/draft/stores.h"

struct map_node { /* This is how a node was started. */
    const char *name;
    const char *image;  /* its image, the directory from which that is built, or NULL */
    char *const *words; /* Its command ends with NULL, and may be NULL itself. */
    size_t program;     /* This word is the script of an interpreter. Otherwise it is 0. */
    const struct experiment_pair *variables; /* Only this node has these in its environment. */
    size_t variable_count;
    bool has_port;
    node_set calls;
};

struct map_input {
    const struct map_node *nodes;
    size_t node_count;
    node_set jobs; /* These get no group. */
    const struct recognition *recognition;
    const char *const *stated; /* Each is NAME=NODES, as --group has it. */
    size_t stated_count;
};

/* Returns the words of the last command in a line for a shell, without its quotes and the
 * variables that it sets. The caller frees them with placeholders_free_words. */
char **map_split_command(const char *line);
/* Sets the group and the calls of each node. It fails only for a mistake in --group. */
[[nodiscard]]
int map_draw(const struct map_input *input, struct node_facts *nodes, struct error *error);

/* Returns the nodes that share a group with one of these. */
node_set map_find_peers(const struct node_facts *nodes, size_t count, node_set members);
/* Returns the nodes that one of these calls. */
node_set map_find_callees(const struct node_facts *nodes, size_t count, node_set callers);

/* The facts leave out the jobs of a Procfile. These two convert between the indexes of their nodes
 * and those of an experiment. */
node_set map_from_experiment(const struct cluster_facts *facts, node_set nodes);
node_set map_to_experiment(const struct cluster_facts *facts, node_set nodes);
/* Adds the calls that a run has seen. They have the indexes of its experiment. */
void map_add_calls(struct cluster_facts *facts, const node_set *calls);

#endif
