/* Describes the stores that Sever has recognized, and chooses the one that gets the requests. */
#ifndef SEVER_CHAOS_DRAFT_STORES_H
#define SEVER_CHAOS_DRAFT_STORES_H

#include <jansson.h>

#include "chaos/experiment/members.h"

struct recognized_store {
    const char *system;   /* the value for the cluster's key `system` */
    const char *user;     /* This setting has the user of the login. NULL means the default user. */
    node_set nodes;       /* These nodes hold the data, and take requests. */
    node_set witnesses;   /* These nodes only vote, as Redis Sentinels and MongoDB's arbiters do. */
    node_set non_voters;  /* The observers among these are in `nodes`, and the learners are not. */
    bool is_from_survey;  /* A plain wrap and `sever init` would not have found it. */
    bool is_wanted;       /* --store has selected it. */
    bool has_keys_client; /* The program of its `keys_client` is installed, and may be used. */
    bool is_cache;        /* No node is configured to be durable. */
    bool delays_commits;  /* It is configured to acknowledge a write before it stores it. */
    bool may_evict;       /* A node may delete any key when its memory is full. */
    uint64_t loss_window_ns; /* the longest that a handshake has reported */
    bool is_sharded; /* It runs in Redis's cluster mode, which the driver does not support. */
    bool needs_password, needs_user; /* In that mode, these say what redis-cli needs to log in. */
    bool has_login_in_settings;      /* Its password was found in the settings of a server. */
    /* If no node would accept the client's writes after startup, this says why one of them would
     * not. Otherwise it is NULL. */
    const char *obstacle;
    size_t obstacle_node;
};

struct recognition {
    struct recognized_store stores[EXPERIMENT_NODES_MAX];
    size_t store_count;
    uint16_t ports[EXPERIMENT_NODES_MAX]; /* the client port of each node of a store */
    struct text problems;                 /* Each line says why a candidate was not confirmed. */
    bool needs_login;                     /* A candidate has refused the login. */
};

/* Returns all of its nodes, of whichever kind. */
node_set draft_find_members(const struct recognized_store *store);
void draft_add_member(struct recognized_store *store, size_t node, enum member_kind kind);
/* Returns the kind that the output of `identify` states, and blanks that word out. */
enum member_kind draft_take_member_kind(char *identity);
/* Adds a node, and joins all stores of its system whose identities share a word with its own. */
void draft_add_identified(struct recognition *found, const char *system, size_t node,
                          enum member_kind kind, const char *const *identities);
/* Adds an arbiter without an identity to the system's largest store, if there is one. */
void draft_add_arbiter(struct recognition *found, const char *system, size_t node);
/* Removes the stores in which no node takes requests. */
void draft_drop_idle_stores(struct recognition *found);
/* Joins the stores of a system in the same way. Each node of a store has an identity. */
void draft_join_identified(struct recognition *found, const char *const *identities);
size_t draft_count_stores(const struct recognition *found, const char *system);
/* Marks the stores that have this system or node. It fails if there is none. */
[[nodiscard]]
int draft_want_store(struct recognition *found, const struct experiment_cluster *section,
                     const char *name, struct error *error);
/* Returns the store that gets the requests, or NULL. Unless `command` is NULL, only the stores
 * whose client it uses are considered. */
const struct recognized_store *draft_choose_store(const struct recognition *found,
                                                  const char *command);
/* Returns the driver of a recognized system. */
enum experiment_system draft_find_driver(const char *system);
/* Returns whether a built-in driver can read and write the store, without a client program. */
bool draft_has_driver(const struct recognized_store *store);
/* Returns a new reference to a key of the system's bundled file, or NULL. */
json_t *draft_read_system_key(const char *system, const char *key);
/* Appends a sentence such as "Found etcd in n1 to n5." */
void draft_describe_store(const struct experiment_cluster *section,
                          const struct recognized_store *store, struct text *out);
/* Returns a new list of the nodes' names. */
json_t *draft_encode_names(const struct experiment_cluster *section, node_set nodes);

#endif
