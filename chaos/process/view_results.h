/* Keeps a launcher that cleans its project from deleting the results of its own run.
 *
 * The results are the one part of a private view (private_view.h) that is real. If they lie in the
 * project, the view therefore mounts them elsewhere, at the *inner path*. Their own path gets a
 * symbolic link, which `git clean` and `rm -rf` remove without harm. A cluster must use the inner
 * path, and messages must show the real one. All paths are absolute. */
#ifndef SEVER_CHAOS_PROCESS_VIEW_RESULTS_H
#define SEVER_CHAOS_PROCESS_VIEW_RESULTS_H

#include "proxy/base/error.h"
#include "proxy/base/text.h"

/* Mounts the open directory once the view's roots are covered. It stays at its own path unless it
 * lies in a project and can be moved. Returns 0 or -errno. */
[[nodiscard]]
int view_results_mount_aside(int fd, const char *results);

/* These translate a path at or below the results, and copy any other. The caller frees the copy. */
char *view_results_to_inner(const char *path);
char *view_results_to_real(const char *path);
/* Replaces the inner path with the real one in the warnings, and in the error if there is one. */
void view_results_show_real_paths(struct error *error, struct text *warnings);

/* Removes a directory that contains the moved results from the view, so that no program can follow
 * the link, or trip over the files that other runs create meanwhile. */
void view_results_hide(const char *directory);

#endif
