/* The files that implement fetch.h share these functions. */
#ifndef SEVER_CHAOS_IMAGE_INTERNAL_H
#define SEVER_CHAOS_IMAGE_INTERNAL_H

#include "chaos/image/fetch.h"
#include "chaos/image/owners.h"
#include "chaos/image/tool.h"

struct image_job {
    const struct image_source *source;
    struct image_progress progress;
    char digest[IMAGE_DIGEST_BYTES]; /* This is empty until the image is in the cache. */
};

/* This describes an image that a tool has found. */
struct image_found {
    struct image_job *job;
    const char *tool;
    const char *reference; /* the tool's name for exactly this image */
    const char *digest;
    const json_t *details; /* the tool's description, with Os and Architecture */
    /* Creates the directory `root`, and sets the members below. It may leave files in `work`. */
    int (*flatten)(struct image_found *found, const char *work, const char *root,
                   struct error *error);
    json_t *config;
    json_t *owners; /* See `listed` in struct image_survey. */
};
/* Unpacks the image unless it is cached, and sets the job's digest. */
int image_unpack(struct image_found *found, struct error *error);

/* An engine is "docker" or "podman". */
int image_engine_check(struct image_progress *progress, const char *engine, struct error *error);
/* This also succeeds, without a digest, if the engine is down or lacks the image. */
int image_engine_look_up(struct image_job *job, const char *engine, struct error *error);
int image_engine_pull(struct image_job *job, const char *engine, struct error *error);
int image_engine_build(struct image_job *job, const char *engine, struct error *error);

#define IMAGE_REGISTRY_PREFIX "docker://"
/* Returns the names of those of skopeo and umoci that are not installed, or NULL. */
const char *image_skopeo_find_missing(void);
/* The reference begins with one of skopeo's transports. */
int image_skopeo_copy(struct image_job *job, const char *reference, struct error *error);

#endif
