#include "chaos/run/images.h"

#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/image.h"
#include "chaos/image/fetch.h"
#include "chaos/run/directory.h"
#include "chaos/terminal/signals.h"
#include "proxy/base/json_text.h"
#include "proxy/base/subordinate.h"

static size_t count_launches(const struct experiment *experiment)
{
    return experiment->cluster.launches ? experiment_launch_count(&experiment->cluster) : 0;
}

static int fetch(struct experiment_image *image, const char *directory, struct error *error)
{
    char *real = realpath(directory, NULL);
    const struct image_source source = {.name = image->name,
                                        .directory = real ?: directory,
                                        .pulls_always = image->pull == EXPERIMENT_PULL_ALWAYS,
                                        .pulls_never = image->pull == EXPERIMENT_PULL_NEVER,
                                        .context = image->build.context,
                                        .dockerfile = image->build.dockerfile,
                                        .target = image->build.target,
                                        .arguments = image->build.arguments.items,
                                        .argument_count = image->build.arguments.count};
    int code = image_fetch(&source, signals_stop(), image->digest, error);
    free(real);
    return code;
}

int run_images_fetch(struct experiment *experiment, const char *file, struct error *error)
{
    char *directory = NULL;
    int code = 0;
    for (size_t i = 0; code == 0 && i < count_launches(experiment); i++) {
        struct experiment_image *image = experiment->cluster.launches[i].image;
        if (!image || image->digest[0])
            continue;
        if (!directory && !experiment->file_directory)
            code = directory_of_file(file, &directory, error);
        code = code ?: fetch(image, experiment->file_directory ?: directory, error);
    }
    free(directory);
    return code;
}

void run_images_append_changes(const struct experiment *experiment, struct text *warnings)
{
    for (size_t i = 0; i < count_launches(experiment); i++) {
        const struct experiment_image *image = experiment->cluster.launches[i].image;
        if (image && image->recorded_digest && strcmp(image->recorded_digest, image->digest) != 0)
            text_append(warnings,
                        "the image of %s has changed since the recorded run, from %.19s to %.19s\n",
                        experiment->cluster.nodes[i], image->recorded_digest, image->digest);
    }
}

const char *run_images_advise(const struct experiment *experiment)
{
    return experiment_has_images(&experiment->cluster) && !subordinate_has_other_ids()
               ? "root is the only user in this lab, so chown, gosu and an image's own user fail. "
                 "To get other users, " SUBORDINATE_ADVICE
               : NULL;
}

json_t *run_images_encode(const struct experiment *experiment)
{
    json_t *digests = experiment_has_images(&experiment->cluster) ? json_object() : NULL;
    for (size_t i = 0; i < count_launches(experiment); i++) {
        const struct experiment_image *image = experiment->cluster.launches[i].image;
        if (image)
            json_object_set_new(digests, experiment->cluster.nodes[i], json_string(image->digest));
    }
    return digests;
}

void run_images_decode(const json_t *digests, struct experiment *experiment)
{
    for (size_t i = 0; i < count_launches(experiment); i++) {
        struct experiment_image *image = experiment->cluster.launches[i].image;
        if (image)
            snprintf(image->digest, sizeof(image->digest), "%s",
                     json_text_at(digests, experiment->cluster.nodes[i]));
    }
}
