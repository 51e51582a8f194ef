/* Starts and signals the launcher of a cluster on localhost as a user's shell would. No other
 * cluster may be passed. */
#ifndef SEVER_CHAOS_CLUSTER_LOCAL_LAUNCHER_H
#define SEVER_CHAOS_CLUSTER_LOCAL_LAUNCHER_H

#include "chaos/cluster/cluster.h"

/* These descriptors are borrowed. With 0, the input never ends, and the output goes to the log. */
struct launcher_streams {
    int input, output, errors;
    bool is_terminal; /* `input` is a pseudoterminal that no session has yet. */
};

void launcher_set_streams(struct real_cluster *cluster, struct launcher_streams streams);
/* The cluster starts its launcher itself, unless that is a shell or a test suite. */
[[nodiscard]]
int launcher_start(struct real_cluster *cluster, struct error *error);
/* Returns whether a process of the launcher has used severctl or a fixture. */
bool launcher_has_called(const struct real_cluster *cluster);
/* Returns whether the extended regular expression occurs in the launcher's command, the Procfile,
 * or a script that one of them names. */
bool launcher_mentions(const struct real_cluster *cluster, const char *pattern);

enum launcher_scope {
    LAUNCHER_FOREGROUND, /* its process group, without helpers and whatever ignores SIGINT */
    LAUNCHER_SCRIPTS,    /* its process group, without the nodes */
    LAUNCHER_WORKERS,    /* the processes outside the nodes, unless a node may depend on them */
    LAUNCHER_PORTLESS,   /* those workers, and the nodes without a port */
    LAUNCHER_OTHERS,     /* all processes that belong to no running node */
};
/* Sends a signal to these processes unless `number` is 0, and returns how many there are. */
size_t launcher_signal(struct real_cluster *cluster, enum launcher_scope scope, int number);
/* Appends the names of these processes, with commas. Those of a Procfile have their line's name. */
void launcher_append_names(struct real_cluster *cluster, enum launcher_scope scope,
                           struct text *names);
/* Sends SIGTERM to the workers, kills those that are left after 2 s, and names them in a line. */
void launcher_stop_workers(struct real_cluster *cluster, struct text *warnings);
/* Sends SIGTERM to the launcher's scripts, and gives their traps a few seconds. */
void launcher_end(struct real_cluster *cluster);

#endif
