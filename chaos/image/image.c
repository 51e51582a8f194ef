#include "chaos/image/image.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/vfs.h>

#include "chaos/image/cache.h"
#include "chaos/image/owners.h"
#include "chaos/image/tool.h"
#include "proxy/base/kernel.h"
#include "proxy/base/kernel_file.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/text_file.h"

enum { OWNERS_BYTES_MAX = 1 << 30, LONG_LIST_BYTES = 32 << 10 };

[[nodiscard]]
static int fill_layer(void *image, const char *work, struct error *error)
{
    return image_owners_make_layer(image, image_path_join(work, "entry").text, error);
}

[[nodiscard]]
static int fill_copy(void *context, const char *work, struct error *error)
{
    const struct image *image = context;
    struct image_path copy = image_path_join(work, "entry");
    struct image_progress progress = {.name = "cache", .start_ns = monotonic_now_ns()};
    struct image_tool tool = {"copying", .words = IMAGE_WORDS("cp", "-a", image->root, copy.text)};
    int code = image_tool_run(&progress, tool, error), fd = open(copy.text, O_PATH | O_CLOEXEC);
    if (code == 0 && (code = image_restore_owners(image, fd)) < 0)
        error_set(error, code, "cannot set the owners of an image's files: %s", strerror(-code));
    kernel_close(&fd);
    return code;
}

/* Replaces the image by a whole copy that has the owners. That saves each node from applying a long
 * list. It is also needed if the cache is on an overlay, as in a container, because the kernel
 * stacks only two. */
[[nodiscard]]
static int use_copy(const char *path, struct image *image, struct error *error)
{
    int code = image_cache_make(path, fill_copy, image, NULL, error);
    free(image->root);
    image->root = memory_copy_text(path);
    text_clear(&image->owners);
    return code;
}

/* The layer's owners on the disk depend on how this namespace maps IDs. */
[[nodiscard]]
static int add_owned_layer(const char *digest, struct image *image, struct text *layers,
                           struct error *error)
{
    char users[1024], groups[1024];
    struct text key = {0};
    struct statfs system;
    bool needs_copy = image->owners.length > LONG_LIST_BYTES ||
                      (statfs(image->root, &system) == 0 && system.f_type == OVERLAYFS_SUPER_MAGIC);
    text_append(&key, "%s %d\n%s\n%s", digest, needs_copy,
                kernel_file_read("/proc/self/uid_map", users, sizeof(users)),
                kernel_file_read("/proc/self/gid_map", groups, sizeof(groups)));
    struct image_path layer = image_cache_keyed("owned", text_get(&key));
    text_free(&key);
    if (needs_copy)
        return use_copy(layer.text, image, error);
    text_append(layers, "%s:", layer.text);
    return image_cache_make(layer.text, fill_layer, image, NULL, error);
}

json_t *image_load_configuration(const char *digest)
{
    struct image_path entry = image_cache_unpacked(digest);
    return json_load_file(image_path_join(entry.text, "config.json").text, 0, NULL);
}

int image_open(const char *digest, struct image *image, struct error *error)
{
    struct image_path entry = image_cache_unpacked(digest);
    struct text layers = {0};
    json_t *config = image_load_configuration(digest);
    *image = (struct image){.root = memory_copy_text(image_path_join(entry.text, "root").text),
                            .config = config};
    int code = text_file_read(image_path_join(entry.text, "owners").text, OWNERS_BYTES_MAX,
                              &image->owners, error);
    if (code < 0 || !image->config)
        code = error_set(error, -EIO, "the cached image %s is damaged; run 'sever images --clear'",
                         digest);
    if (code == 0 && image->owners.length && image_cache_is_writable())
        code = add_owned_layer(digest, image, &layers, error);
    text_append(&layers, "%s", image->root);
    image->layers = layers.data;
    if (code < 0)
        image_close(image);
    return code;
}

void image_close(struct image *image)
{
    free(image->root);
    free(image->layers);
    json_decref(image->config);
    text_free(&image->owners);
    *image = (struct image){0};
}
