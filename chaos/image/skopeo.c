/* Gets images without an engine. skopeo copies an image into an OCI layout, and umoci applies its
 * layers. umoci verifies their digests, and resolves every path within the image's root. */
#include <errno.h>
#include <string.h>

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

static int inspect(struct image_job *job, const char *reference, json_t **details,
                   struct error *error)
{
    struct image_tool tool = {"inspecting",
                              IMAGE_WORDS("skopeo", "inspect", "--no-tags", reference),
                              job->source->directory, .json = details};
    return image_tool_run(&job->progress, tool, error);
}

/* A local image cannot be named by its digest, so it could be cached under its predecessor's. */
static int check_unchanged(const struct image_found *found, struct error *error)
{
    json_t *details = NULL;
    int code = inspect(found->job, found->reference, &details, error);
    if (code == 0 && strcmp(json_text_at(details, "Digest"), found->digest) != 0)
        code = error_set(error, -EAGAIN, "it has changed while it was being copied; try again");
    json_decref(details);
    return code;
}

/* umoci notes owners in extended attributes, but without privileges it skips read-only files. */
static int read_owners(struct image_found *found, const char *work, const char *digest,
                       struct error *error)
{
    if (!image_is_digest(digest))
        return error_set(error, -EPROTO, "one of its layers has no SHA-256 digest");
    struct image_path blob = image_path_join("layout/blobs/sha256", strchr(digest, ':') + 1);
    struct text listing = {0};
    struct image_tool list = {"unpacking",
                              IMAGE_WORDS("tar", "-tf", blob.text, IMAGE_LISTING_OPTIONS), work,
                              .output = &listing};
    int code = image_tool_run(&found->job->progress, list, error);
    code = code ?: image_owners_read_listing(listing.data, found->owners, error);
    text_free(&listing);
    return code;
}

static int flatten(struct image_found *found, const char *work, const char *root,
                   struct error *error)
{
    const char *directory = found->job->source->directory;
    struct text layout = {0};
    json_t *original = NULL, *manifest = NULL;
    text_append(&layout, "oci:%s/layout:image", work);
    /* The configuration comes from the original, because the OCI format has no health check. */
    const struct image_tool steps[] = {
        {"inspecting", IMAGE_WORDS("skopeo", "inspect", "--config", "--raw", found->reference),
         directory, .json = &original},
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
    found->config = json_incref(json_object_get(original, "config"));
    json_decref(original);
    text_free(&layout);
    return code < 0 || is_in_registry(found->reference) ? code : check_unchanged(found, error);
}

/* skopeo refuses NAME:TAG@DIGEST, in which the engines ignore the tag. */
static void drop_tag(char *reference)
{
    char *tag = strchr(strrchr(reference, '/'), ':'), *digest = strchr(reference, '@');
    if (tag && digest && tag < digest)
        memmove(tag, digest, strlen(digest) + 1);
}

int image_skopeo_copy(struct image_job *job, const char *reference, struct error *error)
{
    const char *missing = image_skopeo_find_missing();
    if (missing)
        return error_set(error, -ENOENT, "install %s to read this kind of image", missing);
    struct text exact = {0};
    json_t *details = NULL;
    text_append(&exact, "%s", reference);
    if (is_in_registry(reference))
        drop_tag(exact.data);
    int code = inspect(job, exact.data, &details, error);
    const char *digest = json_text_at(details, "Digest");
    if (is_in_registry(reference)) {
        text_clear(&exact);
        text_append(&exact, IMAGE_REGISTRY_PREFIX "%s@%s", json_text_at(details, "Name"), digest);
    }
    struct image_found found = {job, "skopeo", exact.data, digest, details, .flatten = flatten};
    code = code ?: image_unpack(&found, error);
    json_decref(details);
    text_free(&exact);
    return code;
}
