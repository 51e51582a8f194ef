/* Lets a process work on the user's directories as they were earlier, without changing them.
 *
 * Theory of operation
 *
 * The view is prepared before the first run, which takes a snapshot of each directory. A later
 * child process enters it in the first of these ways that the machine allows:
 *
 *  1. In a mount namespace, an overlay covers each directory. An ordinary user needs a user
 *     namespace for that.
 *  2. Where an overlay is refused, or would hide a mount, a copy of the project covers the project.
 *  3. Without a mount namespace, the process works in a copy that has another path. It may write
 *     only there and to a few places of the system, so an absolute path cannot change the project.
 *
 * In each case, the snapshot then undoes what has happened since it was taken. The working
 * directory counts as a project. The temporary and home directories, and all top-level directories
 * but those of the system, are covered too (view_layers.h). The first two also lose
 * their new entries. The targets of the project's symbolic links are protected in the same way. */
#ifndef SEVER_CHAOS_PROCESS_PRIVATE_VIEW_H
#define SEVER_CHAOS_PROCESS_PRIVATE_VIEW_H

#include "chaos/process/tree_snapshot.h"
#include "proxy/base/error.h"

enum { PRIVATE_VIEW_ROOTS = 256 };

/* All paths are absolute and have no symbolic links. The view starts zeroed, apart from the
 * members that the caller sets. */
struct private_view {
    const char *results; /* The caller sets this directory, which stays shared and writable. */
    const char *cache;   /* It may set a second such directory. */
    bool moves_results;  /* It sets this for a cluster on localhost (view_results.h). */
    bool needs_users;    /* It sets this if an ordinary user's subordinate IDs are needed. */

    bool replaces_sockets; /* It sets this if servers may remove their stale Unix sockets. */
    /* It sets this to cover everything else too, apart from /dev, /proc, /run and /sys. */
    bool guards_system_data;
    /* It sets this to hide the host's services (offline.h). That needs mounts. */
    bool is_offline;
    struct text volumes; /* It lists the sources of the nodes' volumes (view_originals.h). */
    struct private_root {
        char *path;
        bool is_project, is_system_data;
        struct tree_snapshot snapshot;
        char *copy; /* This is set if the process has to use another path. */
    } roots[PRIVATE_VIEW_ROOTS];
    size_t count;
    struct text removable; /* the paths of private_view_allow_removal, each as "/PATH/\0" */
    bool is_closed;        /* See private_view_close. */
    struct text allowed;   /* its servers, each as a line */
    struct text targets;   /* See outside_links_find. */
    bool is_inexact;       /* After entering, it says that the files may not be as they were. */
};

/* Takes snapshots of the project, the working directory, and the temporary and home directories. */
void private_view_prepare(struct private_view *view, const char *project, const char *work);
/* Keeps the sockets and FIFOs at or below these relative paths of the project private. They would
 * otherwise be mount points, which cannot be removed. */
void private_view_allow_removal(struct private_view *view, char *const *paths, size_t count);
/* Makes the view close the process to all of the host's servers but these (reach.h). A view that
 * has not been prepared does only that. */
void private_view_close(struct private_view *view, char *const *allowed, size_t count);
/* Moves the calling process, which has no other threads, into the view for good. `scratch` is a new
 * directory below the results, which the parent removes afterwards. `commands` is the text from
 * which the user's programs are started. After an error, the process must run none of them. */
[[nodiscard]]
int private_view_enter(struct private_view *view, const char *scratch, const char *commands,
                       struct error *error);
/* Tries the view in a child process, with a `scratch` as above. Returns whether it can be entered
 * in one of the ways that keep all paths. */
bool private_view_keeps_paths(struct private_view *view, const char *scratch);
/* Returns the path by which the process reaches an existing file in the view, or NULL if that is
 * the file's own path. The caller frees it. */
char *private_view_locate(const struct private_view *view, const char *path);
void private_view_free(struct private_view *view);

/* Returns whether this process has entered a view in which a private project has this path. */
bool private_view_covers(const char *path);
/* Returns the innermost private directory that has this path, be it a project or not, or NULL.
 * The directories of `guards_system_data` do not count. */
const char *private_view_find_root(const char *path);
/* Removes a file from the view, while the original stays. Returns false if that is impossible. */
bool private_view_hide(const char *path);
/* Does the same for a file or a whole directory. */
bool private_view_hide_tree(const char *path);
/* Calls the function with each regular file that has been written in the view. Of the system's
 * directories, only those of services count, such as /var/lib/redis. */
void private_view_each_change(void (*visit)(void *context, const char *path), void *context);

#endif
