/* Folders that each node has for itself: new and empty, in memory, gone with the node. */
#ifndef SEVER_PROXY_LAB_DIRECTORIES_H
#define SEVER_PROXY_LAB_DIRECTORIES_H

#include "proxy/base/error.h"

enum { DIRECTORIES_BYTES_MAX = 4096 };

/* Lists have one absolute path a line. */
struct directories {
    char own[DIRECTORIES_BYTES_MAX];
    char shared
        [DIRECTORIES_BYTES_MAX]; /* the machine's, also where they lie in one of a node's own */
};

/* -ENOENT, -ENOTDIR, -EINVAL for one without which a node can't be (place "private"). */
int directories_check(const struct directories *directories, struct error *error);
/* In a node's mount namespace. A folder has the mode and, for root, the owner that the machine's
 * has. In /run are the machine's folders, empty: services expect them there from the boot on. */
int directories_make(const struct directories *directories, struct error *error);

#endif
