/* Manages the directory of a store, and the identity file that names its owner. This header is
 * internal to the store. */
#ifndef COMMON_STORE_DIRECTORY_H
#define COMMON_STORE_DIRECTORY_H

#include "examples/common/store/files.h"

struct store_directory {
    struct store_files files;
    unsigned format; /* The identity file gives 1 or 2. This is 0 if there is no such file. */
    uint64_t incarnation;
    const char *node, *cluster;
};

/* Sets the message "WHAT PATH: REASON" and returns the code. */
[[nodiscard]]
int store_fail(struct error *error, int code, const char *what, const char *path);
/* Syncs the directory, and compares any identity in it with the node and the cluster. */
[[nodiscard]]
int directory_open(struct store_directory *directory, struct error *error);
/* Creates or replaces the identity, which is the last step of creating or migrating a store. */
[[nodiscard]]
int directory_identify(struct store_directory *directory, unsigned format, struct error *error);
/* Writes a small file atomically. After a crash or a failure, it is complete or unchanged. */
int directory_write_file(const struct store_directory *directory, const char *name,
                         const void *bytes, size_t length, bool replaces);

#endif
