/* Resolves the name of an image to a digest, and puts the image into the cache (cache.h).
 *
 * Theory of operation
 *
 * A name means what it means to the user's engine, so an image that was just rebuilt is the one
 * that runs. If no engine has it, the name means what it meant last time, which needs no tool and
 * no network. Only then is it pulled. A local file is read again when it has changed.
 *
 * A process resolves each source once, and its forks inherit the results. All runs of a search
 * therefore use the same images. */
#ifndef SEVER_CHAOS_IMAGE_FETCH_H
#define SEVER_CHAOS_IMAGE_FETCH_H

#include "chaos/image/cache.h"

struct image_source {
    const char *name;      /* For a build, this is only shown to the user. */
    const char *directory; /* Relative paths start at this absolute path. */
    bool pulls_always, pulls_never;
    const char *context;             /* The image is built, unless this is NULL. */
    const char *dockerfile, *target; /* These may be NULL. */
    char *const *arguments;          /* Each is NAME=VALUE. */
    size_t argument_count;
};

/* Shows progress on standard error, and fails with -ECANCELED once `stop` is set. */
[[nodiscard]]
int image_fetch(const struct image_source *source, const atomic_bool *stop,
                char digest[IMAGE_DIGEST_BYTES], struct error *error);

#endif
