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
    bool is_socket, is_fifo;
    int64_t modified_ns; /* This is in the future if the file has been removed. */
    /* These are the times of the first and last access, or 0 and now for an open file. */
    uint64_t first_ns, last_ns;
    uint64_t lasting_ns; /* The use was repeated or has lasted until this time, or this is 0. */
    char *path;
};

struct file_uses {
    struct file_use *items;
    size_t count;
};

/* The result is sorted by file and then by node. It is empty unless there are several nodes. */
struct file_uses file_uses_list(const struct real_cluster *cluster, node_set nodes);
/* Does the same, but adds FIFOs, the recorded accesses (node_accesses.h) and nodes with images. */
struct file_uses file_uses_list_all(const struct real_cluster *cluster, node_set nodes);
/* Lists what the node has open outside the directory, and looks up no path within it. */
struct file_uses file_uses_list_outside(const struct real_cluster *cluster, size_t node,
                                        const char *directory);
/* Returns the number of uses of the same file, beginning with this one. */
size_t file_uses_count_same(const struct file_uses *uses, size_t first);
void file_uses_free(struct file_uses *uses);

/* All programs of a runtime keep their statistics or their compiled code in the same place. */
bool file_uses_is_of_runtime(const char *path);

#endif
