#include "chaos/process/view_originals.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/vfs.h>

#include "chaos/process/view_layers.h"
#include "proxy/base/array.h"
#include "proxy/base/kernel.h"

static struct original {
    char *path;
    int fd;
    unsigned long restrictions; /* A remount has to repeat these flags. */
    struct text mount_point;
} *originals;
static size_t original_count;

void view_originals_open(const struct text *paths)
{
    for (size_t at = 0; at < paths->length; at += strlen(paths->data + at) + 1) {
        struct original original = {.fd = open(paths->data + at, O_PATH | O_DIRECTORY | O_CLOEXEC)};
        struct statfs status = {0};
        if (original.fd >= 0 && fstatfs(original.fd, &status) == 0 &&
            status.f_type == OVERLAYFS_SUPER_MAGIC)
            original.path = realpath(paths->data + at, NULL);
        original.restrictions = (unsigned long)status.f_flags & (MS_NOSUID | MS_NODEV | MS_NOEXEC);
        if (original.path)
            ARRAY_APPEND(originals, original_count, original);
        else
            kernel_close(&original.fd);
    }
}

int view_originals_mount(const char *scratch)
{
    for (size_t i = 0; i < original_count; i++) {
        struct original *original = &originals[i];
        text_append(&original->mount_point, "%s/%zu", scratch, i);
        const char *point = text_get(&original->mount_point);
        unsigned long flags = MS_REMOUNT | MS_BIND | MS_RDONLY | original->restrictions;
        int code = mkdir(point, 0755) < 0 ? -errno : view_layers_bind(original->fd, point, 0);
        kernel_close(&original->fd);
        if (code < 0)
            return code;
        if (mount(NULL, point, NULL, flags, NULL) < 0)
            return -errno;
    }
    return 0;
}

const char *view_originals_find(const char *path)
{
    for (size_t i = 0; i < original_count; i++)
        if (strcmp(originals[i].path, path) == 0)
            return text_get(&originals[i].mount_point);
    return path;
}
