#include "chaos/process/real_mounts.h"

#include <errno.h>
#include <fnmatch.h>
#include <limits.h>
#include <mntent.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proxy/base/array.h"
#include "proxy/base/file_tree.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/wait.h"

#define RESPONSE_LIMIT_NS NS_PER_S

static struct real_mount *mounts;
static size_t mount_count;

static enum real_mount_kind classify(const char *type)
{
    static const char fixed_types[] =
        "@(squashfs|erofs|iso9660|proc|sysfs|cgroup*|devpts|mqueue|nsfs|bpf|debugfs|tracefs|"
        "securityfs|configfs|efivarfs|binfmt_misc)";
    static const char *const patterns[] = {[REAL_MOUNT_OVERLAY] = "overlay",
                                           [REAL_MOUNT_FIXED] = fixed_types,
                                           [REAL_MOUNT_REMOTE] =
                                               "@(nfs*|cifs|smb*|ceph|afs|9p|drvfs|fuse|fuse.*)",
                                           [REAL_MOUNT_AUTOMATIC] = "autofs"};
    for (size_t kind = 0; kind < sizeof(patterns) / sizeof(patterns[0]); kind++)
        if (patterns[kind] && fnmatch(patterns[kind], type, FNM_EXTMATCH) == 0)
            return (enum real_mount_kind)kind;
    return REAL_MOUNT_LOCAL;
}

static struct real_mount *find(const char *path)
{
    for (size_t i = 0; i < mount_count; i++)
        if (strcmp(mounts[i].path, path) == 0)
            return &mounts[i];
    return NULL;
}

/* A child that hangs may survive even SIGKILL, so it keeps no descriptor, and is not awaited. */
static bool responds(const char *path)
{
    pid_t child = fork();
    if (child == 0) {
        close(STDIN_FILENO);
        (void)kernel_close_from(STDOUT_FILENO);
        _exit(statfs(path, &(struct statfs){0}) < 0 || stat(path, &(struct stat){0}) < 0);
    }
    if (child < 0)
        return false;
    int status = -1, fd = kernel_open_process(child);
    if (fd >= 0 && wait_input(fd, -1, monotonic_now_ns() + RESPONSE_LIMIT_NS) == 0)
        TEMP_FAILURE_RETRY(waitpid(child, &status, 0));
    else
        kill(child, SIGKILL);
    kernel_close(&fd);
    return status == 0;
}

int real_mounts_read(bool tests_remote)
{
    char buffer[2 * PATH_MAX];
    struct mntent entry;
    FILE *table = setmntent("/proc/self/mounts", "re");
    if (!table)
        return -errno;
    while (mount_count)
        free(mounts[--mount_count].path);
    while (getmntent_r(table, &entry, buffer, sizeof(buffer))) {
        if (!find(entry.mnt_dir))
            ARRAY_APPEND(mounts, mount_count,
                         (struct real_mount){.path = memory_copy_text(entry.mnt_dir)});
        find(entry.mnt_dir)->kind = classify(entry.mnt_type);
    }
    endmntent(table);
    for (size_t i = 0; i < mount_count; i++) {
        struct real_mount *mount = &mounts[i];
        if (mount->kind == REAL_MOUNT_REMOTE)
            mount->may_block = !tests_remote || !responds(mount->path);
        else
            mount->may_block = mount->kind == REAL_MOUNT_AUTOMATIC;
    }
    return 0;
}

const struct real_mount *real_mounts_at(size_t index)
{
    return index < mount_count ? &mounts[index] : NULL;
}

const struct real_mount *real_mounts_find(const char *path)
{
    return find(path);
}

static bool is_below(const char *path, const char *directory)
{
    return file_tree_is_within(path, directory) && path[strlen(directory)];
}

bool real_mounts_exist_below(const char *path, const char *except)
{
    for (size_t i = 0; i < mount_count; i++) {
        const char *point = mounts[i].path;
        if (is_below(point, path) && !(except && file_tree_is_within(point, except)))
            return true;
    }
    return false;
}

bool real_mounts_exist_between(const char *outer, const char *inner)
{
    for (size_t i = 0; i < mount_count; i++)
        if (is_below(mounts[i].path, outer) && is_below(inner, mounts[i].path))
            return true;
    return false;
}

bool real_mounts_may_block(const char *path)
{
    for (size_t i = 0; i < mount_count; i++)
        if (mounts[i].may_block && file_tree_is_within(path, mounts[i].path))
            return true;
    return false;
}
