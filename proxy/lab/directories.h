/* Gives a node private directories, which start empty, live in memory and end with the node. */
#ifndef SEVER_PROXY_LAB_DIRECTORIES_H
#define SEVER_PROXY_LAB_DIRECTORIES_H

#include "proxy/base/error.h"

enum { DIRECTORIES_BYTES_MAX = 4096 };

/* Each list has one absolute path per line. */
struct directories {
    char own[DIRECTORIES_BYTES_MAX];
    char shared[DIRECTORIES_BYTES_MAX]; /* These stay shared, even inside a private directory. */
};

/* Validates the private directories. Returns 0, -ENOENT, -ENOTDIR, or -EINVAL for a relative path
 * or a directory whose contents a node needs. The error's location is "private". */
[[nodiscard]]
int directories_check(const struct directories *directories, struct error *error);
/* Call this in a node's mount namespace. Each directory gets the host's mode and, for root, its
 * owner. /run gets empty copies of the host's subdirectories, because services expect them. */
[[nodiscard]]
int directories_make(const struct directories *directories, struct error *error);

#endif
