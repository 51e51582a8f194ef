/* Manages the directory of a store, and the identity file that names its owner. This header is
 * internal to the store. */
#ifndef COMMON_STORE_DIRECTORY_H
#define COMMON_STORE_DIRECTORY_H

#include <stdbool.h>
#include <stddef.h>

#include "proxy/base/error.h"

struct store_directory {
    const char *path; /* for messages */
    int fd;           /* -1: not open. Holds the lock */
    bool identified;  /* its identity is there, and is the wanted one */
    const char *node, *cluster;
};

/* Creates the directory if necessary, locks it, syncs it, and compares any identity in it with the
 * node and the cluster. After a failure, directory->fd may be open. */
int directory_open(struct store_directory *directory, struct error *error);
/* Writes the identity: the last step of making a store. */
int directory_identify(struct store_directory *directory, struct error *error);
/* Makes a file with this content: after a crash, or a failure here, it is there whole or not at
 * all. */
int directory_create_file(const struct store_directory *directory, const char *name,
                          const void *bytes, size_t length);

#endif
