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
[[nodiscard]]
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
    (void)image_tool_run(progress, discard, NULL);
    progress->stop = stop;
    return code;
}

[[nodiscard]]
static int flatten(struct image_found *found, const char *work, const char *root,
                   struct error *error)
{
    struct image_path archive = image_path_join(work, "export.tar");
    struct image_tool extract = {"unpacking",
                                 IMAGE_WORDS("tar", "-xpf", archive.text, "--no-same-owner",
                                             "--delay-directory-restore", "--anchored",
                                             "--exclude=dev/?*"),
                                 .directory = root};
    mkdir(root, 0755);
    int code = export_files(found, archive.text, error);
    code = code ?: image_tool_run(&found->job->progress, extract, error);
    int count =
        code
            ?: image_owners_read_archive(archive.text, found->owners, &found->job->progress, error);
    unlink(archive.text);
    if (count <= 0)
        code = count ?: error_set(error, -EPROTO, "%s has exported no files", found->tool);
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

[[nodiscard]]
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
                                json_text_at(details, "Os"),
                                json_text_at(details, "Architecture"),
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

struct build {
    const char *engine, *tag;
    struct image_path id_file;
    struct image_ignore ignore;
};

static const char *unless_empty(const char *text)
{
    return *text ? text : NULL;
}

/* Only BuildKit reads our ignore file, and Compose builds with it too. Docker 19 and 20 include it
 * but must be asked. Later versions use it if its plugin is installed, and fail if they are asked
 * without that. */
static bool has_optional_buildkit(struct image_job *job)
{
    struct text version = {0};
    struct image_tool ask = {"connecting to its engine",
                             IMAGE_WORDS("docker", "version", "--format", "{{.Client.Version}}"),
                             .output = &version, .is_quick = true};
    (void)image_tool_run(&job->progress, ask, NULL);
    long major = strtol(text_get(&version), NULL, 10);
    text_free(&version);
    return major == 19 || major == 20;
}

[[nodiscard]]
static int run_build(struct image_job *job, const struct build *build, struct error *error)
{
    const struct image_source *source = job->source;
    bool is_remote = strstr(source->context, "://") || strncmp(source->context, "git@", 4) == 0;
    bool is_podman = strcmp(build->engine, "podman") == 0;
    const char *builder = !is_podman && has_optional_buildkit(job) ? "DOCKER_BUILDKIT" : NULL;
    struct words words = {0};
    struct text file = {0};
    if (build->ignore.dockerfile.text[0])
        text_append(&file, "%s", build->ignore.dockerfile.text);
    else if (source->dockerfile && source->dockerfile[0] != '/' && !is_remote)
        text_append(&file, "%s/%s", source->context, source->dockerfile);
    add_pair(&words, build->engine, "build");
    add_pair(&words, "--iidfile", build->id_file.text);
    add_pair(&words, "--tag", build->tag);
    add_pair(&words, "--ignorefile", is_podman ? unless_empty(build->ignore.file.text) : NULL);
    add_pair(&words, "--file", file.data ?: source->dockerfile);
    add_pair(&words, "--target", source->target);
    /* Podman's default format has no place for a health check. */
    add_pair(&words, "--format", is_podman ? "docker" : NULL);
    for (size_t i = 0; i < source->argument_count; i++)
        add_pair(&words, "--build-arg", source->arguments[i]);
    if (source->pulls_always)
        ARRAY_APPEND(words.items, words.count, "--pull");
    add_pair(&words, "--force-rm", "--");
    ARRAY_APPEND(words.items, words.count, source->context);
    ARRAY_APPEND(words.items, words.count, NULL);
    /* Docker's default attestation has the time of the build, which would change the digest. */
    struct image_tool tool = {"building", words.items, source->directory,
                              .enables = {"BUILDX_NO_DEFAULT_ATTESTATIONS", builder},
                              .may_print_secrets = true};
    int code = image_tool_run(&job->progress, tool, error);
    free(words.items);
    text_free(&file);
    return code;
}

/* The reported ID is preferred, because a parallel build can move the tag. With Docker's containerd
 * image store, some versions of buildx report an ID that the engine does not know. The tag is
 * Sever's own, so that the user's tags keep their meaning. It stays, because removing it would
 * delete the image, and the next build would then create another one. */
int image_engine_build(struct image_job *job, const char *engine, struct error *error)
{
    char tag[64], id[IMAGE_DIGEST_BYTES];
    snprintf(tag, sizeof(tag), "localhost/sever-build:%s",
             basename(image_cache_keyed("names", job->description).text));
    struct build build = {engine, tag, .id_file = image_cache_temporary()};
    int code = image_ignore_write(job->source, engine, &build.ignore, error);
    code = code ?: run_build(job, &build, error);
    kernel_file_read(build.id_file.text, id, sizeof(id));
    unlink(build.id_file.text);
    image_ignore_remove(&build.ignore);
    if (code == 0 && id[0])
        code = take(job, engine, id, true, error);
    return code < 0 || job->digest[0] ? code : take(job, engine, tag, false, error);
}
