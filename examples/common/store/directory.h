/* Manages the directory of a store, and the identity file that names its owner. This header is
 * internal to the store. */
#ifndef COMMON_STORE_DIRECTORY_H
#define COMMON_STORE_DIRECTORY_H

#include "examples/common/store/files.h"

struct store_directory {
    struct store_files files;
    bool identified; /* It has an identity file, which names this node and cluster. */
    const char *node, *cluster;
};

/* Sets the message "WHAT PATH: REASON" and returns the code. */
int store_fail(struct error *error, int code, const char *what, const char *path);
/* Syncs the directory, and compares any identity in it with the node and the cluster. */
int directory_open(struct store_directory *directory, struct error *error);
/* Writes the identity: the last step of making a store. */
int directory_identify(struct store_directory *directory, struct error *error);
/* Makes a file with this content: after a crash, or a failure here, it is there whole or not at
 * all. */
int directory_create_file(const struct store_directory *directory, const char *name,
                          const void *bytes, size_t length);

#endif
