/* Notices when nodes communicate past an active network fault, which has then tested nothing. */
#ifndef SEVER_CHAOS_CLUSTER_BYPASSES_H
#define SEVER_CHAOS_CLUSTER_BYPASSES_H

#include "chaos/cluster/cluster.h"
#include "chaos/nemesis/cluster.h"

struct bypass_channel { /* a way between nodes that does not lead through severd */
    node_set from, to;
    uint64_t used_ns; /* It was last used at this time, or is an open connection. */
    bool is_file;
    node_set server;         /* These nodes have the name of the Unix socket, if it is one. */
    struct text description; /* such as "n1 and n2 share the file /data/db" */
    const char *advice;
};

struct bypass_channels {
    struct bypass_channel *items;
    size_t count;
};

struct bypasses { /* Initialize this with zeros. */
    struct watched_rule *rules;
    size_t rule_count;
    uint64_t next_search_ns;
    uint64_t found_ns;  /* The latest fault that was bypassed began at this time, or this is 0. */
    struct text reason; /* It describes that bypass. */
};

/* Call this after each change of the network. */
void bypasses_take_change(struct bypasses *bypasses, struct real_cluster *cluster,
                          const struct cluster_change *change);
/* Call this often. It searches every second while a fault is active. */
void bypasses_update(struct bypasses *bypasses, struct real_cluster *cluster);
void bypasses_free(struct bypasses *bypasses);

#endif
