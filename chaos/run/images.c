#include "chaos/run/images.h"

#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/health.h"
#include "chaos/experiment/image.h"
#include "chaos/image/fetch.h"
#include "chaos/image/image.h"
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

static uint64_t number_at(const json_t *map, const char *key)
{
    json_int_t number = json_integer_value(json_object_get(map, key));
    return number > 0 ? (uint64_t)number : 0;
}

static void inherit_health(struct experiment *experiment)
{
    struct health_timing timings[EXPERIMENT_NODES_MAX] = {0};
    for (size_t i = 0; i < count_launches(experiment); i++) {
        const struct experiment_image *image = experiment->cluster.launches[i].image;
        json_t *configuration = image ? image_load_configuration(image->digest) : NULL;
        const json_t *check = json_object_get(configuration, "Healthcheck");
        timings[i] = (struct health_timing){.has_command =
                                                json_array_size(json_object_get(check, "Test")) > 1,
                                            .start_period_ns = number_at(check, "StartPeriod"),
                                            .interval_ns = number_at(check, "Interval"),
                                            .timeout_ns = number_at(check, "Timeout"),
                                            .retries = number_at(check, "Retries")};
        json_decref(configuration);
    }
    experiment_inherit_health(experiment, timings);
}

int run_images_fetch(struct experiment *experiment, const char *file, struct error *error)
{
    char *directory = NULL;
    bool has_fetched = false;
    int code = 0;
    for (size_t i = 0; code == 0 && i < count_launches(experiment); i++) {
        struct experiment_image *image = experiment->cluster.launches[i].image;
        if (!image || image->digest[0])
            continue;
        if (!directory && !experiment->file_directory)
            code = directory_of_file(file, &directory, error);
        code = code ?: fetch(image, experiment->file_directory ?: directory, error);
        has_fetched = code == 0;
    }
    if (has_fetched)
        inherit_health(experiment);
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
    if (experiment_has_images(&experiment->cluster))
        inherit_health(experiment);
}
