#include "proxy/wire/lab_image.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <mntent.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "proxy/base/kernel.h"
#include "proxy/base/memory.h"
#include "proxy/base/procfs.h"
#include "proxy/base/text_file.h"
#include "proxy/wire/lab_entry.h"

/* A link beside the root leads to the entry point's directory in the node's /proc. */
#define LINK_SUFFIX ".process"
enum { FILE_MAX_BYTES = 16 << 20 };

/* Each limit is a list of its resource, its soft value and its hard value. */
static json_t *encode_limits(const struct lab_image *image)
{
    json_t *list = json_array();
    for (int i = 0; i < RLIM_NLIMITS; i++) {
        const struct rlimit *values = &image->limits[i].values;
        if (image->limits[i].is_set)
            json_array_append_new(list, json_pack("[i, I, I]", i, (json_int_t)values->rlim_cur,
                                                  (json_int_t)values->rlim_max));
    }
    return list;
}

static void decode_limits(const json_t *list, struct lab_image *image)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        int resource;
        json_int_t soft, hard;
        if (json_unpack(json_array_get(list, i), "[i, I, I]", &resource, &soft, &hard) == 0 &&
            resource >= 0 && resource < RLIM_NLIMITS)
            image->limits[resource] = (struct lab_image_limit){true, {(rlim_t)soft, (rlim_t)hard}};
    }
}

char *lab_image_encode(const struct lab_image *image)
{
    json_t *groups = json_array(), *environment = json_array();
    for (size_t i = 0; i < image->group_count; i++)
        json_array_append_new(groups, json_integer(image->groups[i]));
    for (char **word = image->environment; *word; word++)
        json_array_append_new(environment, json_string(*word));
    json_t *all = json_pack("{s:s, s:s, s:I, s:o, s:o, s:b}", "root", image->root, "directory",
                            image->directory, "user", (json_int_t)image->user, "groups", groups,
                            "environment", environment, "file_access", image->has_file_access);
    json_object_set_new(all, "limits", encode_limits(image));
    char *text = json_dumps(all, JSON_COMPACT);
    json_decref(all);
    return text ?: memory_copy_text("");
}

struct lab_image *lab_image_decode(const char *text)
{
    json_t *all = text ? json_loads(text, 0, NULL) : NULL, *groups, *environment;
    const char *root, *directory;
    json_int_t user;
    if (json_unpack(all, "{s:s, s:s, s:I, s:o, s:o}", "root", &root, "directory", &directory,
                    "user", &user, "groups", &groups, "environment", &environment) ||
        json_array_size(groups) > LAB_IMAGE_GROUPS_MAX) {
        json_decref(all);
        return NULL;
    }
    struct lab_image *image = memory_allocate_zeroed(1, sizeof(*image));
    snprintf(image->root, sizeof(image->root), "%s", root);
    snprintf(image->directory, sizeof(image->directory), "%s", directory);
    image->user = (uid_t)user;
    image->has_file_access = json_is_true(json_object_get(all, "file_access"));
    decode_limits(json_object_get(all, "limits"), image);
    image->group_count = json_array_size(groups);
    for (size_t i = 0; i < image->group_count; i++)
        image->groups[i] = (gid_t)json_integer_value(json_array_get(groups, i));
    image->environment = memory_allocate_zeroed(json_array_size(environment) + 1, sizeof(char *));
    for (size_t i = 0; i < json_array_size(environment); i++)
        image->environment[i] =
            memory_copy_text(json_string_value(json_array_get(environment, i)) ?: "");
    json_decref(all);
    return image;
}

struct lab_image *lab_image_find(pid_t pid)
{
    char path[PATH_MAX], line[2 * PATH_MAX];
    struct mntent entry;
    struct text content = {0};
    struct error ignored = {0};
    snprintf(path, sizeof(path), "/proc/%d/mounts", (int)pid);
    FILE *mounts = setmntent(path, "re");
    if (!mounts)
        return NULL;
    while (!content.length && getmntent_r(mounts, &entry, line, sizeof(line))) {
        snprintf(path, sizeof(path), "/proc/%d/root%s/" LAB_IMAGE_FILE, (int)pid, entry.mnt_dir);
        if (strcmp(entry.mnt_fsname, LAB_IMAGE_SOURCE) == 0)
            (void)text_file_read(path, FILE_MAX_BYTES, &content, &ignored);
    }
    endmntent(mounts);
    struct lab_image *image = lab_image_decode(content.data);
    text_free(&content);
    return image;
}

/* The root is shared, so that a volume that is mounted again in the node reaches the container. */
int lab_image_create_container(const struct lab_image *image)
{
    char link[PATH_MAX + 16], proc[PATH_MAX + 16], self[32] = "/proc/";
    snprintf(link, sizeof(link), "%s" LINK_SUFFIX, image->root);
    snprintf(proc, sizeof(proc), "%s/proc", image->root);
    unlink(link);
    if (setsid() < 0 || readlink("/proc/self", self + strlen(self), 16) < 0 ||
        mount(NULL, image->root, NULL, MS_REC | MS_SHARED, NULL) || unshare(CLONE_NEWNS) ||
        mount(NULL, image->root, NULL, MS_REC | MS_SLAVE, NULL))
        return -errno;
    int result = procfs_mount();
    if (result <= 0)
        return result;
    umount2(proc, MNT_DETACH | UMOUNT_NOFOLLOW);
    return mount("/proc", proc, NULL, MS_BIND | MS_REC, NULL) || symlink(self, link) ? -errno : 0;
}

int lab_image_join_container(const struct lab_image *image)
{
    char path[PATH_MAX + 16];
    snprintf(path, sizeof(path), "%s" LINK_SUFFIX "/ns", image->root);
    int directory = open(path, O_PATH | O_CLOEXEC), code = 0;
    if (directory < 0)
        return 0;
    int pids = openat(directory, "pid", O_RDONLY | O_CLOEXEC);
    int mounts = openat(directory, "mnt", O_RDONLY | O_CLOEXEC);
    if (pids >= 0 && mounts >= 0 && (setns(pids, CLONE_NEWPID) || setns(mounts, CLONE_NEWNS)))
        code = -errno;
    kernel_close(&mounts);
    kernel_close(&pids);
    close(directory);
    return code;
}

[[nodiscard]]
static int apply_limits(const struct lab_image *image)
{
    for (unsigned i = 0; i < RLIM_NLIMITS; i++) {
        struct rlimit own, wanted = image->limits[i].values;
        if (!image->limits[i].is_set || setrlimit(i, &wanted) == 0)
            continue;
        if (getrlimit(i, &own) < 0)
            return -errno;
        own.rlim_cur = wanted.rlim_cur < own.rlim_max ? wanted.rlim_cur : own.rlim_max;
        if (setrlimit(i, &own) < 0)
            return -errno;
    }
    return 0;
}

/* A user namespace without subordinate IDs forbids setgroups. The C library's functions would try
 * to reach threads that do not exist after a raw clone. */
int lab_image_enter(const struct lab_image *image)
{
    if (chroot(image->root) || chdir(image->directory))
        return -errno;
    umask(022);
    int code = apply_limits(image);
    if (code == 0 && image->has_file_access)
        code = lab_entry_keep_file_access();
    if (code < 0)
        return code;
    if ((syscall(SYS_setgroups, image->group_count, image->groups) && errno != EPERM) ||
        syscall(SYS_setgid, image->groups[0]) || syscall(SYS_setuid, image->user))
        return errno == EINVAL ? -EUSERS : -errno;
    return 0;
}

const char *lab_image_describe_error(int code)
{
    if (code == ENOENT)
        return "the node's image lacks this program or its interpreter";
    return code == EUSERS ? "the image's user or group does not exist in the lab" : strerror(code);
}

void lab_image_hand_over(const struct lab_image *image, int fd)
{
    struct stat status;
    if (fstat(fd, &status) == 0 && S_ISFIFO(status.st_mode))
        (void)!fchown(fd, image->user, (gid_t)-1);
}
