/* Notices when a node in an image syncs data outside its volumes. Such a file survives a power
 * loss, but not the replacement of its container. */
#include "chaos/disk/fuse/server.h"

#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

/* overlayfs syncs files of its own in root/work. */
static bool is_in_root_layer(const struct disk *disk, const struct disk_file *file)
{
    const struct disk_file *below = NULL;
    while (file && file->name && file->parent != disk->root->number) {
        below = file;
        file = disk->files[file->parent];
    }
    return file && file->name && below && strcmp(file->name, "root") == 0 &&
           strcmp(below->name, "files") == 0;
}

static bool is_disposable(const char *path)
{
    static const char *const patterns[] = {"tmp/*",      "run/*",     "var/tmp/*",
                                           "var/run/*",  "var/log/*", "var/cache/*",
                                           "*/.cache/*", "*.pid",     "*.lock"};
    for (size_t i = 0; i < sizeof(patterns) / sizeof(patterns[0]); i++)
        if (fnmatch(patterns[i], path, 0) == 0)
            return true;
    return false;
}

void stray_note_sync(const struct disk *disk, const struct disk_file *file)
{
    char buffer[DISK_PATH_MAX];
    if (!file->links || !is_in_root_layer(disk, file))
        return;
    const char *path = disk_path(disk, file, buffer);
    if (is_disposable(path))
        return;
    snprintf(server_usage.stray_path, sizeof(server_usage.stray_path), "%s", path);
    server_usage.stray_ns = server_usage.synced_ns;
}
