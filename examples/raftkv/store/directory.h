/* The store's folder and its identity: whose it is. Inside the store. */
#ifndef SEVER_EXAMPLES_RAFTKV_STORE_DIRECTORY_H
#define SEVER_EXAMPLES_RAFTKV_STORE_DIRECTORY_H

#include <stdbool.h>
#include <stddef.h>

#include "proxy/base/error.h"

struct folder {
    const char *path; /* for messages */
    int fd;           /* -1: not open. Holds the lock */
    bool identified;  /* its identity is there, and is the wanted one */
    const char *node, *cluster;
};

/* Opens and locks folder->path, which is made when it isn't there, and compares its identity, when
 * it has one, with node and cluster. What earlier starts did to its names is durable then. On
 * failure folder->fd may be open. */
int directory_open(struct folder *folder, struct error *error);
/* Writes the identity: the last step of making a store. */
int directory_identify(struct folder *folder, struct error *error);
/* Makes a file with this content: after a crash, or a failure here, it is there whole or not at
 * all. */
int directory_create_file(const struct folder *folder, const char *name, const void *bytes,
                          size_t length);

#endif
