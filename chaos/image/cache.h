/* Keeps unpacked images in a private directory of the user.
 *
 * Theory of operation
 *
 *     images/DIGEST/     has root/, image.json, config.json and the list `owners` (owners.h)
 *     owned/KEY/         is an image's layer of files with their real owners (owners.h)
 *     names/KEY          is a symbolic link whose text is the digest that a name had last
 *     partial/KEY/       holds an entry while it is being made, and serves as its lock
 *
 * An entry appears by a rename and never changes, so readers do not lock it. Every process that
 * uses the cache holds a shared lock on the whole until it exits, which keeps it from being
 * cleared. All directories belong to the user, so `rm -r` needs no privileges, except for whole
 * copies (image.c). */
#ifndef SEVER_CHAOS_IMAGE_CACHE_H
#define SEVER_CHAOS_IMAGE_CACHE_H

#include <jansson.h>
#include <stdbool.h>

#include "chaos/image/progress.h"
#include "proxy/base/text.h"

#define IMAGE_CACHE_UNPACKED "images"
enum { IMAGE_DIGEST_BYTES = 72 };

struct image_path {
    char text[1024];
};
struct image_path image_path_join(const char *directory, const char *name);

/* Returns whether the text is "sha256:" and 64 hexadecimal digits. */
bool image_is_digest(const char *text);

/* Creates and locks the cache, unless this process has done so. Call it, or image_cache_attach,
 * before the other functions. */
[[nodiscard]]
int image_cache_open(struct error *error);
/* Uses a read-only view that has only the unpacked images, as in a guest. */
void image_cache_attach(const char *directory);
bool image_cache_is_writable(void);
/* Returns the absolute path, or "" if the cache is not open. */
const char *image_cache_directory(void);

/* These return the path of an entry, which need not exist. */
struct image_path image_cache_unpacked(const char *digest);
struct image_path image_cache_keyed(const char *section, const char *key);
/* Returns an unused path for a file that the caller will remove again. */
struct image_path image_cache_temporary(void);

/* Creates an entry unless it exists, and waits while another process creates it. `fill` gets an
 * empty directory, and must create the subdirectory "entry" there. `progress` may be NULL. */
typedef int image_cache_fill_fn(void *context, const char *work, struct error *error);
[[nodiscard]]
int image_cache_make(const char *entry, image_cache_fill_fn *fill, void *context,
                     struct image_progress *progress, struct error *error);

void image_cache_remember(const char *name, const char *digest);
/* Returns false unless the name is known and its image is unpacked. */
bool image_cache_recall(const char *name, char digest[IMAGE_DIGEST_BYTES]);

/* Returns a new list with the name, digest and bytes of each image. */
json_t *image_cache_list(void);
/* Deletes all entries, for which it may enter a user namespace. Fails with -EBUSY while another
 * process uses the cache. */
[[nodiscard]]
int image_cache_clear(struct error *error);

#endif
