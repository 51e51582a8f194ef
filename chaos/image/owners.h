/* Preserves the owners and modes of an image's files without privileges.
 *
 * Theory of operation
 *
 * An unpacked image belongs to the user, who is root in a lab or a guest. It is readable, and has no
 * set-ID bits. A list has a record for each file that should differ from this. The records have the
 * form "UID GID MODE PATH", end with a NUL, and are sorted, so that guests stay deterministic.
 *
 * image_restore_owners applies the list to a node's overlay. In a user namespace, overlayfs would
 * copy a file's data for that. The listed regular files are therefore copied once, with their real
 * owners, into a second layer. Its directories stay the user's, who can thus delete it. */
#ifndef SEVER_CHAOS_IMAGE_OWNERS_H
#define SEVER_CHAOS_IMAGE_OWNERS_H

#include <jansson.h>

#include "chaos/image/image.h"

/* umoci keeps a file's owner in this extended attribute (https://rootlesscontaine.rs/proto). */
#define IMAGE_OWNER_ATTRIBUTE "user.rootlesscontainers"

/* Returns a new map from paths to [UID, GID], or NULL if a line is not understood. The listing is
 * from GNU tar with -vv, --numeric-owner and --quoting-style=c, and is overwritten. */
json_t *image_owners_parse_listing(char *listing);

struct image_survey {
    json_t *listed;    /* such a map, or NULL if the owners are in umoci's attributes */
    int64_t started_s; /* Later modification times come from the unpacking, and are reset. */
    struct text owners;
    uint64_t bytes;
};
/* Brings a freshly unpacked tree into the form above, and fills in `owners` and `bytes`. */
int image_owners_survey(const char *root, struct image_survey *survey, struct error *error);
/* Creates the second layer at `path`. */
int image_owners_make_layer(const struct image *image, const char *path, struct error *error);

/* Makes everything below a directory ours to read and delete, as far as we are allowed to. It
 * follows no link, and enters no mount. */
void image_owners_reclaim(int directory_fd);

#endif
