#include "chaos/image/fetch.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/image/internal.h"
#include "proxy/base/monotonic.h"

#define TOOL_VARIABLE "SEVER_IMAGE_TOOL"

static const char *const engines[] = {"docker", "podman", NULL};
static json_t *resolved; /* This maps the description of a source to its digest. */

static bool begins_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

static bool is_allowed(const char *tool)
{
    const char *chosen = getenv(TOOL_VARIABLE);
    return !chosen || !*chosen || strcmp(chosen, tool) == 0;
}

[[nodiscard]]
static int check_choice(struct error *error)
{
    return is_allowed("docker") || is_allowed("podman") || is_allowed("skopeo")
               ? 0
               : error_set(error, -EINVAL, TOOL_VARIABLE " must be docker, podman or skopeo");
}

/* Returns the first engine that works, or NULL with the reason. */
[[nodiscard]]
static const char *find_engine(struct image_progress *progress, struct error *reason)
{
    if (is_allowed("docker") && is_allowed("podman"))
        error_set(reason, -ENOENT, "neither docker nor podman is installed");
    else
        error_set(reason, -ENOENT, TOOL_VARIABLE " names no engine that is installed");
    for (const char *const *engine = engines; *engine; engine++)
        if (is_allowed(*engine) && image_tool_is_installed(*engine) &&
            image_engine_check(progress, *engine, reason) == 0)
            return *engine;
    return NULL;
}

[[nodiscard]]
static const char *find_tool(struct image_progress *progress, struct error *error)
{
    struct error reason = {0};
    const char *engine = find_engine(progress, &reason), *missing = image_skopeo_find_missing();
    if (engine)
        return engine;
    if (!is_allowed("skopeo") || reason.code == -ECANCELED)
        *error = reason;
    else if (missing)
        error_set(error, -ENOENT, "install %s to fetch images without an engine, because %s",
                  missing, reason.message);
    else
        return "skopeo";
    return NULL;
}

[[nodiscard]]
static int build(struct image_job *job, struct error *error)
{
    struct error reason = {0};
    const char *engine = find_engine(&job->progress, &reason);
    return engine ? image_engine_build(job, engine, error)
                  : error_set(error, reason.code, "'build' needs Docker or Podman: %s",
                              reason.message);
}

static bool is_local(const char *name)
{
    return begins_with(name, "oci:") || begins_with(name, "oci-archive:") ||
           begins_with(name, "docker-archive:");
}

/* The name in the cache includes the version of the file. A file that has only just changed is not
 * remembered, because it could change again without getting another timestamp. */
[[nodiscard]]
static int fetch_local(struct image_job *job, struct error *error)
{
    const char *name = job->source->name, *path = strchr(name, ':') + 1;
    struct text key = {0};
    struct stat file = {0};
    int code = 0;
    if (*path != '/')
        text_append(&key, "%s/", job->source->directory);
    text_append(&key, "%.*s%s", (int)strcspn(path, ":"), path,
                begins_with(name, "oci:") ? "/index.json" : "");
    if (stat(text_get(&key), &file) < 0)
        code = error_set(error, -errno, "cannot read %s: %s", text_get(&key), strerror(errno));
    int64_t changed_ns = file.st_ctime * (int64_t)NS_PER_S + file.st_ctim.tv_nsec;
    bool is_settled =
        wall_now_ns() - changed_ns > (int64_t)(file.st_ctim.tv_nsec ? 10 * NS_PER_MS : NS_PER_S);
    text_append(&key, " %s %ju %jd", name, (uintmax_t)file.st_ino, (intmax_t)changed_ns);
    if (code == 0 && !image_cache_recall(key.data, job->digest)) {
        code = image_skopeo_copy(job, name, error);
        if (code == 0 && is_settled)
            image_cache_remember(key.data, job->digest);
    }
    text_free(&key);
    return code;
}

[[nodiscard]]
static int pull(struct image_job *job, struct error *error)
{
    const char *name = job->source->name;
    if (job->source->pulls_never)
        return error_set(error, -ENOENT,
                         "it is neither cached nor in a running engine, and 'pull' is never");
    if (begins_with(name, IMAGE_REGISTRY_PREFIX))
        return image_skopeo_copy(job, name, error);
    const char *tool = find_tool(&job->progress, error);
    if (!tool)
        return error->code;
    if (strcmp(tool, "skopeo") != 0)
        return image_engine_pull(job, tool, error);
    struct text reference = {0};
    text_append(&reference, IMAGE_REGISTRY_PREFIX "%s", name);
    int code = image_skopeo_copy(job, reference.data, error);
    text_free(&reference);
    return code;
}

[[nodiscard]]
static int fetch_named(struct image_job *job, struct error *error)
{
    const char *name = job->source->name, *pinned = strchr(name, '@');
    bool asks_engines = !job->source->pulls_always && !begins_with(name, IMAGE_REGISTRY_PREFIX);
    int code = 0;
    if (pinned && image_is_digest(++pinned) && access(image_cache_unpacked(pinned).text, F_OK) == 0)
        memcpy(job->digest, pinned, IMAGE_DIGEST_BYTES);
    for (const char *const *engine = engines; *engine && code == 0 && !job->digest[0]; engine++)
        if (asks_engines && is_allowed(*engine) && image_tool_is_installed(*engine))
            code = image_engine_look_up(job, *engine, error);
    if (code == 0 && !job->digest[0] &&
        (job->source->pulls_always || !image_cache_recall(name, job->digest)))
        code = pull(job, error);
    if (code == 0)
        image_cache_remember(name, job->digest);
    return code;
}

static void describe(const struct image_source *source, struct text *out)
{
    text_append(out, "%s\n%d\n%s\n%s\n%s\n%s", source->name, source->pulls_always,
                source->context || is_local(source->name) ? source->directory : "",
                source->context ?: "", source->dockerfile ?: "", source->target ?: "");
    for (size_t i = 0; i < source->argument_count; i++)
        text_append_quoted(out, source->arguments[i], strlen(source->arguments[i]));
}

[[nodiscard]]
static int resolve(struct image_job *job, struct error *error)
{
    int code = check_choice(error) ?: image_cache_open(error);
    if (code < 0)
        return code;
    if (job->source->context)
        return build(job, error);
    return is_local(job->source->name) ? fetch_local(job, error) : fetch_named(job, error);
}

int image_fetch(const struct image_source *source, const atomic_bool *stop,
                char digest[IMAGE_DIGEST_BYTES], struct error *error)
{
    struct image_job job = {source, .progress = {source->name, stop, monotonic_now_ns(), 0}};
    struct error cause = {0};
    struct text key = {0};
    describe(source, &key);
    job.description = key.data;
    resolved = resolved ?: json_object();
    const char *known = json_string_value(json_object_get(resolved, key.data));
    int code = known ? 0 : resolve(&job, &cause);
    if (code == 0) {
        memcpy(digest, known ?: job.digest, IMAGE_DIGEST_BYTES);
        json_object_set_new_nocheck(resolved, key.data, json_string(digest));
    } else {
        error_set(error, code, "image %s: %s", source->name, cause.message);
    }
    text_free(&key);
    return code;
}
