/* The files that implement fetch.h share these functions. */
#ifndef SEVER_CHAOS_IMAGE_INTERNAL_H
#define SEVER_CHAOS_IMAGE_INTERNAL_H

#include "chaos/image/fetch.h"
#include "chaos/image/owners.h"
#include "chaos/image/tool.h"

struct image_job {
    const struct image_source *source;
    struct image_progress progress;
    const char *description;         /* Equal sources have the same one. */
    char digest[IMAGE_DIGEST_BYTES]; /* This is empty until the image is in the cache. */
};

/* This describes an image that a tool has found. */
struct image_found {
    struct image_job *job;
    const char *tool;
    const char *reference; /* the tool's name for exactly this image */
    const char *digest;
    const json_t *details;         /* the tool's description */
    const char *os, *architecture; /* These are empty if they are unknown. */
    /* Creates the directory `root`, and sets the members below. It may leave files in `work`. */
    int (*flatten)(struct image_found *found, const char *work, const char *root,
                   struct error *error);
    json_t *config;
    json_t *owners; /* See `listed` in struct image_survey. */
};
/* Unpacks the image unless it is cached, and sets the job's digest. */
[[nodiscard]]
int image_unpack(struct image_found *found, struct error *error);

/* Creates a file that must not exist yet. */
[[nodiscard]]
int image_write_file(const char *path, const char *bytes, size_t length, struct error *error);

/* An engine is "docker" or "podman". */
[[nodiscard]]
int image_engine_check(struct image_progress *progress, const char *engine, struct error *error);
/* This also succeeds, without a digest, if the engine is down or lacks the image. */
[[nodiscard]]
int image_engine_look_up(struct image_job *job, const char *engine, struct error *error);
[[nodiscard]]
int image_engine_pull(struct image_job *job, const char *engine, struct error *error);
[[nodiscard]]
int image_engine_build(struct image_job *job, const char *engine, struct error *error);

/* Sever's results must not be in a build's context, and the user's ignore file must not change. The
 * engine therefore gets a longer copy of that file. */
struct image_ignore {
    struct image_path directory; /* This is empty, like the others, if there are no results. */
    struct image_path file;
    struct image_path dockerfile; /* Docker finds the file only beside this copy. */
};
/* The caller removes the files, even after a failure. */
[[nodiscard]]
int image_ignore_write(const struct image_source *source, const char *engine,
                       struct image_ignore *ignore, struct error *error);
void image_ignore_remove(const struct image_ignore *ignore);

#define IMAGE_REGISTRY_PREFIX "docker://"
/* Returns the names of those of skopeo and umoci that are not installed, or NULL. */
const char *image_skopeo_find_missing(void);
/* The reference begins with one of skopeo's transports. */
[[nodiscard]]
int image_skopeo_copy(struct image_job *job, const char *reference, struct error *error);

#endif
