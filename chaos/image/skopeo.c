/* Gets images without an engine. skopeo copies an image into an OCI layout, and umoci applies its
 * layers. umoci verifies their digests, and resolves every path within the image's root. */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "chaos/image/internal.h"
#include "proxy/base/json_text.h"

const char *image_skopeo_find_missing(void)
{
    bool has_umoci = image_tool_is_installed("umoci");
    if (image_tool_is_installed("skopeo"))
        return has_umoci ? NULL : "umoci";
    return has_umoci ? "skopeo" : "skopeo and umoci";
}

static bool is_in_registry(const char *reference)
{
    return strncmp(reference, IMAGE_REGISTRY_PREFIX, strlen(IMAGE_REGISTRY_PREFIX)) == 0;
}

/* A plain `skopeo inspect` would report the digest too. But it first lists all tags of the
 * repository, which can take minutes, and only skopeo 1.5.1 and later can be told not to. */
[[nodiscard]]
static int find_digest(struct image_job *job, const char *reference, struct text *digest,
                       struct error *error)
{
    struct image_path manifest = image_cache_temporary();
    struct image_tool read = {"inspecting", IMAGE_WORDS("skopeo", "inspect", "--raw", reference),
                              job->source->directory, .output_path = manifest.text};
    struct image_tool hash = {"inspecting", IMAGE_WORDS("skopeo", "manifest-digest", manifest.text),
                              .output = digest};
    int code =
        image_tool_run(&job->progress, read, error) ?: image_tool_run(&job->progress, hash, error);
    unlink(manifest.text);
    return code;
}

/* A local image cannot be named by its digest, so it could be cached under its predecessor's. */
[[nodiscard]]
static int check_unchanged(const struct image_found *found, struct error *error)
{
    struct text digest = {0};
    int code = find_digest(found->job, found->reference, &digest, error);
    if (code == 0 && strcmp(text_get(&digest), found->digest) != 0)
        code = error_set(error, -EAGAIN, "it has changed while it was being copied; try again");
    text_free(&digest);
    return code;
}

/* umoci notes owners in extended attributes, but without privileges it skips read-only files. */
[[nodiscard]]
static int read_owners(struct image_found *found, const char *work, const char *digest,
                       struct error *error)
{
    if (!image_is_digest(digest))
        return error_set(error, -EPROTO, "one of its layers has no SHA-256 digest");
    struct image_path blob = image_path_join("layout/blobs/sha256", strchr(digest, ':') + 1);
    int count = image_owners_read_archive(image_path_join(work, blob.text).text, found->owners,
                                          &found->job->progress, error);
    return count < 0 ? count : 0;
}

[[nodiscard]]
static int flatten(struct image_found *found, const char *work, const char *root,
                   struct error *error)
{
    const char *directory = found->job->source->directory;
    struct text layout = {0};
    json_t *manifest = NULL;
    text_append(&layout, "oci:%s/layout:image", work);
    const struct image_tool steps[] = {
        {"copying",
         IMAGE_WORDS("skopeo", "copy", "--remove-signatures", "--dest-compress-format=gzip",
                     "--dest-compress-level=1", found->reference, layout.data),
         .directory = directory},
        {"unpacking",
         IMAGE_WORDS("umoci", "raw", "unpack", "--rootless", "--image", "layout:image", root),
         .directory = work},
        {"unpacking", IMAGE_WORDS("skopeo", "inspect", "--raw", layout.data), .json = &manifest},
    };
    int code = 0;
    for (size_t i = 0; code == 0 && i < sizeof(steps) / sizeof(steps[0]); i++)
        code = image_tool_run(&found->job->progress, steps[i], error);
    const json_t *layers = json_object_get(manifest, "layers");
    for (size_t i = 0; code == 0 && i < json_array_size(layers); i++)
        code = read_owners(found, work, json_text_at(json_array_get(layers, i), "digest"), error);
    json_decref(manifest);
    found->config = json_incref(json_object_get(found->details, "config"));
    text_free(&layout);
    return code < 0 || is_in_registry(found->reference) ? code : check_unchanged(found, error);
}

/* skopeo refuses NAME:TAG@DIGEST, in which the engines ignore the tag. */
static void pin(const char *reference, const char *digest, struct text *out)
{
    const char *name = strrchr(reference, '/');
    text_clear(out);
    text_append(out, "%.*s@%s", (int)(name + strcspn(name, ":@") - reference), reference, digest);
}

/* The configuration comes from the original, because the OCI format has no health check. */
[[nodiscard]]
static int unpack(struct image_job *job, const char *reference, const char *digest,
                  struct error *error)
{
    json_t *details = NULL;
    struct image_tool inspect = {"inspecting",
                                 IMAGE_WORDS("skopeo", "inspect", "--config", "--raw", reference),
                                 job->source->directory, .json = &details};
    int code = image_tool_run(&job->progress, inspect, error);
    struct image_found found = {job,
                                "skopeo",
                                reference,
                                digest,
                                details,
                                json_text_at(details, "os"),
                                json_text_at(details, "architecture"),
                                .flatten = flatten};
    code = code ?: image_unpack(&found, error);
    json_decref(details);
    return code;
}

int image_skopeo_copy(struct image_job *job, const char *reference, struct error *error)
{
    const char *missing = image_skopeo_find_missing(), *pinned = strchr(reference, '@');
    if (missing)
        return error_set(error, -ENOENT, "install %s to read this kind of image", missing);
    struct text exact = {0}, digest = {0};
    text_append(&exact, "%s", reference);
    if (is_in_registry(reference) && pinned)
        pin(reference, pinned + 1, &exact);
    int code = find_digest(job, exact.data, &digest, error);
    if (is_in_registry(reference))
        pin(reference, text_get(&digest), &exact);
    code = code ?: unpack(job, exact.data, text_get(&digest), error);
    text_free(&digest);
    text_free(&exact);
    return code;
}
