/* Lists the files and the named Unix sockets that the nodes use. */
#ifndef SEVER_CHAOS_CLUSTER_LOCAL_FILE_USES_H
#define SEVER_CHAOS_CLUSTER_LOCAL_FILE_USES_H

#include "chaos/cluster/cluster.h"

struct file_use {
    dev_t device;
    ino_t inode;
    size_t node;
    bool writes; /* For a socket, this means that the node is its server. */
    bool reads;  /* It may learn what others write, unlike the user of a common log. */
    bool is_socket;
    int64_t modified_ns;
    uint64_t used_ns; /* The use has lasted until this time. */
    char *path;
};

struct file_uses {
    struct file_use *items;
    size_t count;
};

/* The result is sorted by file and then by node. It is empty unless there are several nodes. */
struct file_uses file_uses_list(const struct real_cluster *cluster, node_set nodes);
/* Lists what the node has open outside the directory, and looks up no path within it. */
struct file_uses file_uses_list_outside(const struct real_cluster *cluster, size_t node,
                                        const char *directory);
/* Returns the number of uses of the same file, beginning with this one. */
size_t file_uses_count_same(const struct file_uses *uses, size_t first);
void file_uses_free(struct file_uses *uses);

/* All programs in Go, Java or Python keep their statistics or their bytecode in the same place. */
bool file_uses_is_of_runtime(const char *path);

#endif
