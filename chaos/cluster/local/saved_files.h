/* A copy in memory of the contents of a directory. Mounts inside it are neither saved nor changed,
 * and hard links become separate files. The functions return 0 or -errno. */
#ifndef SEVER_CHAOS_CLUSTER_LOCAL_SAVED_FILES_H
#define SEVER_CHAOS_CLUSTER_LOCAL_SAVED_FILES_H

#include <stddef.h>

struct saved_files {
    struct saved_file *items; /* A directory precedes its contents. */
    size_t count;
};

[[nodiscard]]
int saved_files_read(struct saved_files *saved, int root);
/* Replaces the contents of the directory with the saved ones. */
[[nodiscard]]
int saved_files_restore(const struct saved_files *saved, int root);
void saved_files_free(struct saved_files *saved);

#endif
