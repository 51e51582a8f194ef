#include "chaos/run/images.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/experiment/health.h"
#include "chaos/experiment/image.h"
#include "chaos/image/fetch.h"
#include "chaos/image/image.h"
#include "chaos/image/results.h"
#include "chaos/run/directory.h"
#include "chaos/terminal/signals.h"
#include "proxy/base/json_text.h"
#include "proxy/base/subordinate.h"

static size_t count_launches(const struct experiment *experiment)
{
    return experiment->cluster.launches ? experiment_launch_count(&experiment->cluster) : 0;
}

[[nodiscard]]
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

int run_images_fetch_recorded(struct experiment *experiment, const char *file, struct error *error)
{
    int code = experiment_has_images(&experiment->cluster) ? image_cache_open(error) : 0;
    bool is_complete = code == 0 && experiment_has_images(&experiment->cluster);
    for (size_t i = 0; code == 0 && i < count_launches(experiment); i++) {
        struct experiment_image *image = experiment->cluster.launches[i].image;
        const char *digest = image ? image->recorded_digest : NULL;
        if (digest && image_is_digest(digest) &&
            access(image_cache_unpacked(digest).text, F_OK) == 0)
            memcpy(image->digest, digest, IMAGE_DIGEST_BYTES);
        is_complete &= !image || image->digest[0];
    }
    if (is_complete)
        inherit_health(experiment);
    return code ?: run_images_fetch(experiment, file, error);
}

static bool contains(const char *directory, const char *path)
{
    size_t length = strlen(directory);
    return strncmp(path, directory, length) == 0 && (!path[length] || path[length] == '/');
}

/* Appends the real path of a copied volume to `needed`, and those of its results to `results`. */
static void find_results(const char *directory, const char *copy, struct experiment_words *needed,
                         struct experiment_words *results)
{
    struct image_results found = {0};
    char *real = image_results_find(directory, copy, &found);
    for (size_t i = 0; i < found.count; i++) {
        struct text path = {0};
        text_append(&path, "%s/%s", real, found.paths[i]);
        experiment_add_unique_word(results, path.data);
        text_free(&path);
    }
    if (real)
        experiment_add_unique_word(needed, real);
    image_results_free(&found);
    free(real);
}

struct experiment_words run_images_list_hidden(const struct experiment *experiment,
                                               const char *directory, const char *work)
{
    struct experiment_words needed = {0}, results = {0}, hidden = {0};
    experiment_add_unique_word(&needed, directory);
    experiment_add_unique_word(&needed, work);
    for (size_t i = 0; i < count_launches(experiment); i++) {
        const struct experiment_image *image = experiment->cluster.launches[i].image;
        for (size_t k = 0; image && k < image->volume_count; k++)
            if (image->volumes[k].copy)
                find_results(directory, image->volumes[k].copy, &needed, &results);
    }
    for (size_t i = 0; i < results.count; i++) {
        bool is_needed = false;
        for (size_t k = 0; k < needed.count; k++)
            is_needed |= contains(results.items[i], needed.items[k]);
        if (!is_needed)
            experiment_add_unique_word(&hidden, results.items[i]);
    }
    experiment_free_words(&needed);
    experiment_free_words(&results);
    return hidden;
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
