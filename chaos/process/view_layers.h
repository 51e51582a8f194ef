/* Mounts private layers over directory trees for the private view (private_view.h). All changes go
 * to one file system in memory. The caller has a mount namespace of its own, and keeps its working
 * directory until it has covered everything. Paths are absolute and have no symbolic links. */
#ifndef SEVER_CHAOS_PROCESS_VIEW_LAYERS_H
#define SEVER_CHAOS_PROCESS_VIEW_LAYERS_H

#include <stdbool.h>
#include <stdint.h>

#include "proxy/base/text.h"

/* In both lists, a NUL follows each path. */
struct view_layers_plan {
    struct text separate; /* The caller covers or shares these directories by themselves. */
    struct text writable; /* These directories must stay writable even below other users' ones. */
};

/* These are the ways in which the layers differ from the real files. */
struct view_layers_limits {
    bool has_layers;       /* No file can be renamed or linked from one to another. */
    bool lacks_redirects;  /* The kernel refuses to rename the directories that existed before. */
    bool has_mount_points; /* Entries that the user could remove have become mount points. */
    bool has_read_only;    /* Files that the user could change have become read-only. */
    bool is_full;
};

/* Mounts the memory below the working directory. Call real_mounts_read first. With `hides_sockets`,
 * even a directory that we cannot change gets a layer, through which none of its sockets work.
 * Returns 0 or -errno. */
[[nodiscard]]
int view_layers_begin(bool hides_sockets);
/* Returns whether an overlay will be able to replace a directory. */
bool view_layers_can_replace(void);
/* Returns whether one overlay can cover this directory, apart from the mounts below it. */
bool view_layers_can_overlay(int original);
/* Covers a directory and the mounts below it. `original` was opened before anything was covered.
 * Returns 0 if no write below the path can reach the real files, and -errno otherwise. */
[[nodiscard]]
int view_layers_cover(const struct view_layers_plan *plan, int original, const char *path);
/* Does the same for an entry of the open directory `parent`, which may be a remote file system. */
[[nodiscard]]
int view_layers_cover_entry(int parent, const char *path);
/* Makes the files and the new entries of "/" private. Call it last. Returns 0 or -errno. */
[[nodiscard]]
int view_layers_cover_top(void);
/* Mounts the open file or directory at the path. Returns 0 or -errno. */
[[nodiscard]]
int view_layers_bind(int fd, const char *path, unsigned long flags);

/* Returns the mount point of the innermost layer that has this path, or NULL. */
const char *view_layers_find(const char *path);
/* Returns the directories that are only read-only, because they could not get a layer. A NUL
 * follows each path. */
const struct text *view_layers_list_exposed(void);
struct view_layers_limits view_layers_get_limits(void);
/* Returns how much memory the changes take. A changed file is there with its whole content. */
uint64_t view_layers_count_bytes(void);
/* Calls the function with each regular file that has been written to a layer. */
void view_layers_each_change(void (*visit)(void *context, const char *path), void *context);

#endif
