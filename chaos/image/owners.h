/* Preserves the owners and modes of an image's files without privileges.
 *
 * Theory of operation
 *
 * An unpacked image belongs to the user, who is root in a lab or a guest. It is readable, and has
 * no set-ID bits. A list has a record for each file that should differ from this. The records have
 * the form "UID GID MODE PATH", end with a NUL, and are sorted, so that guests stay deterministic.
 *
 * image_restore_owners applies the list to a node's overlay. In a user namespace, overlayfs would
 * copy a file's data for that. The listed regular files are therefore copied once, with their real
 * owners, into a second layer. Its directories stay the user's, who can thus delete it. */
#ifndef SEVER_CHAOS_IMAGE_OWNERS_H
#define SEVER_CHAOS_IMAGE_OWNERS_H

#include <jansson.h>

#include "chaos/image/image.h"
#include "chaos/image/progress.h"

/* Updates a map from paths to [UID, GID] with the entries of a tar archive, which may be compressed
 * with gzip. Returns the number of entries, or -errno. */
[[nodiscard]]
int image_owners_read_archive(const char *path, json_t *map, struct image_progress *progress,
                              struct error *error);

struct image_survey {
    json_t *listed;    /* such a map */
    int64_t started_s; /* Later modification times come from the unpacking, and are reset. */
    struct text owners;
    uint64_t bytes;
};
/* Brings a freshly unpacked tree into the form above, and fills in `owners` and `bytes`. */
[[nodiscard]]
int image_owners_survey(const char *root, struct image_survey *survey, struct error *error);
/* Creates the second layer at `path`. */
[[nodiscard]]
int image_owners_make_layer(const struct image *image, const char *path, struct error *error);

/* Makes everything below a directory ours to read and delete, as far as we are allowed to. It
 * follows no link, and enters no mount. */
void image_owners_reclaim(int directory_fd);

#endif
