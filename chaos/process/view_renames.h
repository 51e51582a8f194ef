/* Renames a directory that existed before an ordinary user's private view began.
 *
 * overlayfs needs a redirect for that, which nobody may store in a user namespace, so it returns
 * EXDEV. It can rename files and new directories, though. The entries therefore move into a new
 * directory, which replaces the old one. Open files stay valid, but open directories do not. */
#ifndef SEVER_CHAOS_PROCESS_VIEW_RENAMES_H
#define SEVER_CHAOS_PROCESS_VIEW_RENAMES_H

#include <stdbool.h>
#include <sys/types.h>

/* These are two arguments of renameat, as the calling process has passed them. */
struct view_rename_path {
    int directory;
    const char *name;
};

/* Performs a renameat2 in which this process is waiting. Returns false if it has not renamed
 * anything, so that the kernel has to perform or refuse the call. An unknown node is negative. */
bool view_renames_perform(pid_t pid, int node, struct view_rename_path from,
                          struct view_rename_path to, unsigned flags);

/* Sever does not see the system calls of a lab's nodes. This function therefore replaces the small
 * directories of the project in advance. */
void view_renames_prepare(const char *project, const char *results);

#endif
