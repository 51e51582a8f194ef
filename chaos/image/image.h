/* Opens an unpacked container image in the cache, where image_fetch (fetch.h) has put it. */
#ifndef SEVER_CHAOS_IMAGE_IMAGE_H
#define SEVER_CHAOS_IMAGE_IMAGE_H

#include <jansson.h>

#include "proxy/base/error.h"
#include "proxy/base/text.h"

struct image {
    char *root;   /* This directory has the image's files. */
    char *layers; /* the value for an overlay's option lowerdir */
    /* the object `config` of the OCI image specification, with Entrypoint, Cmd, Env and so on */
    json_t *config;
    struct text owners; /* This lists the owners and modes that `root` lacks (owners.h). */
};

/* Returns a new reference to the image's `config`, or NULL if the cache is damaged. */
json_t *image_load_configuration(const char *digest);
/* Call this in the user namespace of the lab. It needs neither a tool nor the network. */
[[nodiscard]]
int image_open(const char *digest, struct image *image, struct error *error);
/* Frees an image that is open or zeroed. */
void image_close(struct image *image);

/* Gives the files in a new overlay of the image their owners and modes. Call it once for each upper
 * directory, before anything is mounted in the overlay or copied from it. It copies no data, but in
 * a guest that needs the option metacopy=on. It skips users that the namespace lacks, and allocates
 * no memory. Returns 0 or -errno. */
[[nodiscard]]
int image_restore_owners(const struct image *image, int overlay_fd);

#endif
