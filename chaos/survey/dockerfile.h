/* Reads as much of a Dockerfile as `sever init` needs to recognize a store. */
#ifndef SEVER_CHAOS_SURVEY_DOCKERFILE_H
#define SEVER_CHAOS_SURVEY_DOCKERFILE_H

#include "chaos/experiment/experiment.h"

struct dockerfile_stage {
    char *base;    /* the image on which the stage is based, or NULL */
    char *command; /* its own ENTRYPOINT and CMD as they are written, or NULL */
};

/* Describes the stage `target`, or else the last one. Each of the build's `arguments` is
 * NAME=VALUE. They are substituted only in the base. The caller frees both members. */
struct dockerfile_stage dockerfile_find_stage(const char *text, const char *target,
                                              const struct experiment_words *arguments);

#endif
