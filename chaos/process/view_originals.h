/* Keeps read-only access to the real version of some directories after the private view has covered
 * them. The kernel stacks at most two overlays. If the user's files lie on overlayfs, as in a
 * container, a node's volume therefore cannot be an overlay over the view. */
#ifndef SEVER_CHAOS_PROCESS_VIEW_ORIGINALS_H
#define SEVER_CHAOS_PROCESS_VIEW_ORIGINALS_H

#include "proxy/base/text.h"

/* Opens those of the directories that lie on overlayfs, before they are covered. A NUL follows each
 * path. */
void view_originals_open(const struct text *paths);
/* Mounts them below this private directory. Returns 0 or -errno. */
[[nodiscard]]
int view_originals_mount(const char *scratch);
/* Returns the path from which an overlay of this directory has to be made. */
const char *view_originals_find(const char *path);

#endif
