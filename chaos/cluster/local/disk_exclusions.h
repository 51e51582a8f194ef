/* A data directory such as the project or /tmp also has entries that a disk cannot or should not
 * take over: mounts, results, other users' files, and the large directories of tools. The disk gets
 * an empty placeholder for each, and the original is mounted over that. */
#ifndef SEVER_CHAOS_CLUSTER_LOCAL_DISK_EXCLUSIONS_H
#define SEVER_CHAOS_CLUSTER_LOCAL_DISK_EXCLUSIONS_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "chaos/experiment/template.h"

enum { DISK_EXCLUSIONS_MAX = 1000 };

struct disk_exclusions {
    struct experiment_words paths; /* Each is relative to the directory, and begins with "./". */
    uint64_t imported_files, imported_bytes; /* These measure the remaining entries. */
};

struct disk_exclusions_search {
    const char *directory, *results; /* Both are absolute. */
    int64_t before_ns;  /* Only files that are older than this wall-clock time are measured. */
    uint64_t files_max; /* The search gives up once it has measured more files than this. */
};

/* Returns false if there are too many files or exclusions. The caller always frees the paths. */
bool disk_exclusions_find(const struct disk_exclusions_search *search,
                          struct disk_exclusions *found);
/* Mounts the originals over their placeholders in the caller's mount namespace. `covered` is a
 * descriptor of the directory from before the disk covered it. Returns 0 or -errno. This allocates
 * nothing, so a child may call it after fork. */
[[nodiscard]]
int disk_exclusions_mount(const struct experiment_words *paths, int covered, const char *directory);

#endif
