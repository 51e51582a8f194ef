/* Gets images from Docker or Podman. The engine flattens the layers when it exports a container,
 * which is never started. GNU tar refuses names with "..", and creates links that lead out of its
 * directory only after all other files, so nothing is written through them. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/image/internal.h"
#include "proxy/base/array.h"
#include "proxy/base/json_text.h"
#include "proxy/base/kernel_file.h"
#include "proxy/base/monotonic.h"

int image_engine_check(struct image_progress *progress, const char *engine, struct error *error)
{
    struct text ignored = {0};
    struct image_tool version = {"connecting to its engine", IMAGE_WORDS(engine, "version"),
                                 .output = &ignored, .is_quick = true};
    int code = image_tool_run(progress, version, error);
    text_free(&ignored);
    return code;
}

/* The container is removed even after an interruption. */
static int export_files(const struct image_found *found, const char *archive, struct error *error)
{
    struct image_progress *progress = &found->job->progress;
    const atomic_bool *stop = progress->stop;
    const char *engine = found->tool;
    char name[64];
    snprintf(name, sizeof(name), "sever-export-%d-%" PRId64, (int)getpid(), wall_now_ns());
    struct image_tool create = {.activity = "exporting",
                                .words = IMAGE_WORDS(engine, "create", "--name", name,
                                                     "--network=none", found->reference, "none")};
    struct image_tool export = {"exporting", IMAGE_WORDS(engine, "export", name),
                                .output_path = archive};
    struct image_tool discard = {"exporting", IMAGE_WORDS(engine, "rm", "--volumes", name),
                                 .is_quick = true};
    int code = image_tool_run(progress, create, error) ?: image_tool_run(progress, export, error);
    progress->stop = NULL;
    image_tool_run(progress, discard, NULL);
    progress->stop = stop;
    return code;
}

static int flatten(struct image_found *found, const char *work, const char *root,
                   struct error *error)
{
    struct image_path archive = image_path_join(work, "export.tar");
    struct text listing = {0};
    struct image_tool extract = {"unpacking",
                                 IMAGE_WORDS("tar", "-xpf", archive.text, "--no-same-owner",
                                             IMAGE_LISTING_OPTIONS, "--delay-directory-restore",
                                             "--anchored", "--exclude=dev/?*"),
                                 root, .output = &listing};
    mkdir(root, 0755);
    int code = export_files(found, archive.text, error);
    code = code ?: image_tool_run(&found->job->progress, extract, error);
    unlink(archive.text);
    if (code == 0 && !listing.length)
        code = error_set(error, -EPROTO, "%s has exported no files", found->tool);
    code = code ?: image_owners_read_listing(listing.data, found->owners, error);
    text_free(&listing);
    found->config = json_copy(json_object_get(found->details, "Config"));
    /* Podman reports the health check beside the configuration. */
    json_object_set(found->config, "Healthcheck", json_object_get(found->details, "Healthcheck"));
    return code;
}

/* A registry's digest is preferred, because the user can pull by it. */
static const char *find_digest(const json_t *details)
{
    const char *pulled = json_text(json_array_get(json_object_get(details, "RepoDigests"), 0));
    if (*json_text_at(details, "Digest"))
        return json_text_at(details, "Digest");
    return strchr(pulled, '@') ? strchr(pulled, '@') + 1 : json_text_at(details, "Id");
}

static int take(struct image_job *job, const char *engine, const char *name, bool is_optional,
                struct error *error)
{
    json_t *list = NULL;
    struct image_tool inspect = {"inspecting", IMAGE_WORDS(engine, "image", "inspect", "--", name),
                                 .json = &list, .is_quick = true};
    int code = image_tool_run(&job->progress, inspect, error);
    if (code < 0)
        return code == -ECHILD && is_optional ? 0 : code;
    const json_t *details = json_array_get(list, 0);
    struct image_found found = {job,
                                engine,
                                json_text_at(details, "Id"),
                                find_digest(details),
                                details,
                                .flatten = flatten};
    code = image_unpack(&found, error);
    json_decref(list);
    return code;
}

int image_engine_look_up(struct image_job *job, const char *engine, struct error *error)
{
    return take(job, engine, job->source->name, true, error);
}

/* Podman has no default registry, so Docker's is spelled out. */
int image_engine_pull(struct image_job *job, const char *engine, struct error *error)
{
    const char *name = job->source->name;
    bool has_registry = strchr(name, '/') &&
                        (name[strcspn(name, ".:/")] != '/' || strncmp(name, "localhost/", 10) == 0);
    struct text full = {0};
    text_append(&full, "%s%s", has_registry ? "" : "docker.io/", name);
    struct image_tool pull = {"pulling", .words = IMAGE_WORDS(engine, "pull", "--", full.data)};
    int code = image_tool_run(&job->progress, pull, error);
    code = code ?: take(job, engine, full.data, false, error);
    text_free(&full);
    return code;
}

struct words {
    const char **items;
    size_t count;
};

static void add_pair(struct words *words, const char *first, const char *second)
{
    if (!second)
        return;
    ARRAY_APPEND(words->items, words->count, first);
    ARRAY_APPEND(words->items, words->count, second);
}

/* The image gets no tag, so that the user's own tags keep their meaning. */
static int build(struct image_job *job, const char *engine, const char *id_path,
                 struct error *error)
{
    const struct image_source *source = job->source;
    bool is_remote = strstr(source->context, "://") || strncmp(source->context, "git@", 4) == 0;
    struct words words = {0};
    struct text file = {0};
    if (source->dockerfile && source->dockerfile[0] != '/' && !is_remote)
        text_append(&file, "%s/%s", source->context, source->dockerfile);
    add_pair(&words, engine, "build");
    add_pair(&words, "--iidfile", id_path);
    add_pair(&words, "--file", file.data ?: source->dockerfile);
    add_pair(&words, "--target", source->target);
    /* Podman's default format has no place for a health check. */
    add_pair(&words, "--format", strcmp(engine, "podman") == 0 ? "docker" : NULL);
    for (size_t i = 0; i < source->argument_count; i++)
        add_pair(&words, "--build-arg", source->arguments[i]);
    if (source->pulls_always)
        ARRAY_APPEND(words.items, words.count, "--pull");
    add_pair(&words, "--force-rm", "--");
    ARRAY_APPEND(words.items, words.count, source->context);
    ARRAY_APPEND(words.items, words.count, NULL);
    struct image_tool tool = {"building", words.items, source->directory,
                              .may_print_secrets = true};
    int code = image_tool_run(&job->progress, tool, error);
    free(words.items);
    text_free(&file);
    return code;
}

int image_engine_build(struct image_job *job, const char *engine, struct error *error)
{
    char key[64], id[IMAGE_DIGEST_BYTES];
    snprintf(key, sizeof(key), "build %d %" PRId64, (int)getpid(), wall_now_ns());
    struct image_path id_file = image_cache_keyed("partial", key);
    int code = build(job, engine, id_file.text, error);
    kernel_file_read(id_file.text, id, sizeof(id));
    unlink(id_file.text);
    return code ?: take(job, engine, id, false, error);
}
