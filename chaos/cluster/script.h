/* A node runs in its own directory, where `python3 server.py` would not find the user's script.
 * These functions look for an interpreter's script where the user is. They leave all other
 * arguments alone, because those may name data, which the nodes must not share. */
#ifndef SEVER_CHAOS_CLUSTER_SCRIPT_H
#define SEVER_CHAOS_CLUSTER_SCRIPT_H

#include "chaos/cluster/internal.h"

/* If the node lacks the script, and the experiment's directory or else the working directory has
 * it, this replaces the argument by its absolute path. For a module, it extends the node's
 * PYTHONPATH. `node` may be CLUSTER_HOST. Returns -ENOENT if the node cannot see that file. */
[[nodiscard]]
int script_resolve(const struct real_cluster *cluster, size_t node, char **arguments,
                   struct error *error);

/* Appends advice if the log of a failed command mentions an argument that names one of the user's
 * files, which the node lacks. */
void script_append_advice(const struct real_cluster *cluster, size_t node, char *const *arguments,
                          const char *log_path, struct text *out);

#endif
