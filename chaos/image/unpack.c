/* Turns what a tool has flattened into an entry of the cache. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "chaos/image/internal.h"
#include "proxy/base/plain.h"

#if defined(__x86_64__)
#define ARCHITECTURE "amd64"
#elif defined(__aarch64__)
#define ARCHITECTURE "arm64"
#else
#define ARCHITECTURE ""
#endif

int image_write_file(const char *path, const char *bytes, size_t length, struct error *error)
{
    FILE *file = fopen(path, "wxe");
    bool is_written = file && fwrite(bytes, 1, length, file) == length;
    if (file && fclose(file) == 0 && is_written)
        return 0;
    return error_set(error, -errno, "cannot write %.300s: %s", path, strerror(errno));
}

[[nodiscard]]
static int write_file(const char *entry, const char *name, const char *bytes, size_t length,
                      struct error *error)
{
    return image_write_file(image_path_join(entry, name).text, bytes, length, error);
}

/* The configuration is a file of its own, because a guest must not see by which name it came. */
[[nodiscard]]
static int describe(const struct image_found *found, const struct image_survey *survey,
                    const char *entry, struct error *error)
{
    char *name = plain_copy(found->job->source->name, PLAIN_LINE);
    json_t *summary = json_pack("{s:s, s:s, s:I}", "name", name, "digest", found->digest, "bytes",
                                (json_int_t)survey->bytes);
    char *about = memory_must(json_dumps(summary, 0));
    char *config = json_dumps(found->config, JSON_SORT_KEYS) ?: memory_copy_text("{}");
    int code = write_file(entry, "image.json", about, strlen(about), error);
    code = code ?: write_file(entry, "config.json", config, strlen(config), error);
    if (code == 0)
        code = write_file(entry, "owners", text_get(&survey->owners), survey->owners.length, error);
    json_decref(summary);
    free(config);
    free(about);
    free(name);
    return code;
}

[[nodiscard]]
static int fill(void *context, const char *work, struct error *error)
{
    struct image_found *found = context;
    struct image_path entry = image_path_join(work, "entry");
    struct image_path root = image_path_join(entry.text, "root");
    struct stat created;
    if (mkdir(entry.text, 0755) < 0 || stat(entry.text, &created) < 0)
        return error_set(error, -errno, "cannot create %.300s: %s", entry.text, strerror(errno));
    found->owners = json_object();
    int code = found->flatten(found, work, root.text, error);
    struct image_survey survey = {.listed = found->owners, .started_s = created.st_mtime};
    code = code ?: image_owners_survey(root.text, &survey, error);
    code = code ?: describe(found, &survey, entry.text, error);
    text_free(&survey.owners);
    json_decref(found->owners);
    json_decref(found->config);
    return code;
}

static bool differ(const char *a, const char *b)
{
    return *a && *b && strcmp(a, b) != 0;
}

int image_unpack(struct image_found *found, struct error *error)
{
    const char *os = found->os, *architecture = found->architecture;
    if (!image_is_digest(found->digest))
        return error_set(error, -EPROTO, "%s did not report a SHA-256 digest", found->tool);
    if (differ(os, "linux") || differ(architecture, ARCHITECTURE))
        return error_set(error, -ENOEXEC,
                         "it was built for %s/%s; use an image for linux/" ARCHITECTURE, os,
                         architecture);
    int code = image_cache_make(image_cache_unpacked(found->digest).text, fill, found,
                                &found->job->progress, error);
    if (code == 0)
        memcpy(found->job->digest, found->digest, IMAGE_DIGEST_BYTES);
    return code;
}
