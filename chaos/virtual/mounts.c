/* The new root is assembled in a tmpfs that covers /dev, because that directory always exists.
 * Every tmpfs is larger than the guest's memory. A node therefore never sees a full disk that the
 * experiment did not ask for; the guest runs out of memory instead, which the launcher detects. */
#include "chaos/virtual/mounts.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "chaos/virtual/layout.h"
#include "proxy/base/kernel.h"

#define HOST_FDS "/proc/self/fd"
#define TMPFS_OPTIONS "size=1024g,nr_inodes=1g"
enum { NAME_BYTES = 128, LOADER_CACHE_BYTES = 1 << 20 };

struct builder {
    struct error failure; /* the first one */
    unsigned overlays;
    char *const *hidden;
};

static void check(struct builder *builder, long result, const char *path)
{
    if (result < 0 && !builder->failure.code)
        error_set(&builder->failure, -errno, "the guest can't set up %s: %s", path,
                  strerror(errno));
}

static void mount_at(struct builder *builder, const char *type, const char *path,
                     unsigned long flags, const char *options)
{
    mkdir(path, 0755);
    check(builder, mount(type, path, type, flags | MS_NOATIME, options), path);
}

/* Puts a whiteout into the upper layer, if the lower one has the path, which begins with a slash.
 * An overlay shows the attributes of the upper directories, so these repeat the lower ones. */
static void hide(const char *lower, const char *upper, const char *path)
{
    char from[PATH_MAX], to[PATH_MAX];
    struct stat status;
    snprintf(from, sizeof(from), "%s%s", lower, path);
    if (access(from, F_OK) < 0)
        return;
    for (const char *end = path; (end = strchr(end + 1, '/'));) {
        snprintf(from, sizeof(from), "%s%.*s", lower, (int)(end - path), path);
        snprintf(to, sizeof(to), "%s%.*s", upper, (int)(end - path), path);
        if (stat(from, &status) == 0 && mkdir(to, status.st_mode) == 0)
            (void)!chown(to, status.st_uid, status.st_gid);
    }
    snprintf(to, sizeof(to), "%s%s", upper, path);
    mknod(to, S_IFCHR, 0);
}

static void mount_overlay(struct builder *builder, const char *host_path, const char *path)
{
    char lower[16], upper[16], work[16], options[NAME_BYTES];
    snprintf(lower, sizeof(lower), "lower%u", builder->overlays);
    snprintf(upper, sizeof(upper), "upper%u", builder->overlays);
    snprintf(work, sizeof(work), "work%u", builder->overlays++);
    snprintf(options, sizeof(options), "lowerdir=%s,upperdir=%s,workdir=%s,redirect_dir=on", lower,
             upper, work);
    mkdir(upper, 0755);
    mkdir(work, 0755);
    mount_at(builder, "hostfs", lower, MS_RDONLY, host_path);
    const char *top = path + strlen("root");
    for (char *const *name = builder->hidden; *name; name++)
        if (strncmp(*name, top, strlen(top)) == 0 && (*name)[strlen(top)] == '/')
            hide(lower, upper, *name + strlen(top));
    mount_at(builder, "overlay", path, 0, options);
}

/* A parent that the user may not enter stays an empty directory. */
static void mount_with_parents(struct builder *builder, enum guest_fd fd, const char *path)
{
    for (int up = (int)strlen(GUEST_PARENTS) / 2; up >= 0; up--) {
        char source[NAME_BYTES], target[NAME_BYTES];
        struct error before = builder->failure;
        snprintf(source, sizeof(source), HOST_FDS "/%d%.*s/.", fd, 3 * up, "/../../..");
        snprintf(target, sizeof(target), "root%.*s", (int)strlen(path) - 2 * up, path);
        mount_overlay(builder, source, target);
        if (up)
            builder->failure = before;
    }
}

static void write_file(struct builder *builder, const char *path, const char *text)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
    check(builder, fd < 0 ? fd : write(fd, text, strlen(text)), path);
    if (fd >= 0)
        close(fd);
}

/* These files differ between machines, and describe a network that the guest does not have. */
static void replace_host_files(struct builder *builder)
{
    mkdir("upper0", 0755);
    mkdir("upper0/etc", 0755);
    write_file(builder, "upper0/etc/hostname", "sever\n");
    write_file(builder, "upper0/etc/hosts", "127.0.0.1 localhost sever\n::1 localhost\n");
    write_file(builder, "upper0/etc/resolv.conf", "nameserver 127.0.0.1\n");
}

/* Every program maps this list of libraries, so its size must not change with each new package. */
static void pad_loader_cache(struct builder *builder)
{
    static const char path[] = "/etc/ld.so.cache";
    struct stat file;
    int from = open(path, O_RDONLY | O_CLOEXEC);
    if (from >= 0 && fstat(from, &file) == 0 && file.st_size < LOADER_CACHE_BYTES) {
        int to = open("upper0/etc/ld.so.cache", O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
        check(builder, sendfile(to, from, NULL, LOADER_CACHE_BYTES), path);
        check(builder, ftruncate(to, LOADER_CACHE_BYTES), path);
        kernel_close(&to);
    }
    kernel_close(&from);
}

static void mount_own_files(struct builder *builder)
{
    static const char *const files[] = {GUEST_OWN_FILES};
    char source[NAME_BYTES], target[NAME_BYTES];
    mkdir("root" GUEST_BIN, 0755);
    mkdir("root" GUEST_TOP "/lib", 0755);
    for (int i = 0; i < GUEST_OWN_COUNT; i++) {
        struct stat file;
        snprintf(source, sizeof(source), HOST_FDS "/%d", GUEST_FD_OWN + i);
        snprintf(target, sizeof(target), "root" GUEST_TOP "/%s", files[i]);
        if (stat(source, &file) < 0 || !S_ISREG(file.st_mode))
            continue;
        write_file(builder, target, "");
        check(builder, mount(source, target, NULL, MS_BIND, NULL), target);
    }
    snprintf(source, sizeof(source), HOST_FDS "/%d", GUEST_FD_PATH);
    mount_overlay(builder, source, "root" GUEST_PATH);
}

static void mount_bundled_libraries(struct builder *builder)
{
    char source[NAME_BYTES];
    struct stat file;
    snprintf(source, sizeof(source), HOST_FDS "/%d", GUEST_FD_BUNDLED);
    if (stat(source, &file) < 0 || !S_ISDIR(file.st_mode))
        return;
    mkdir("root" GUEST_TOP "/lib/sever", 0755);
    mount_overlay(builder, source, "root" GUEST_TOP "/lib/sever/" GUEST_BUNDLED);
}

/* Images get no overlay here, because the nodes need both levels that the kernel allows. */
static void mount_images(struct builder *builder)
{
    char source[NAME_BYTES];
    struct stat file;
    snprintf(source, sizeof(source), HOST_FDS "/%d", GUEST_FD_IMAGES);
    if (stat(source, &file) == 0 && S_ISDIR(file.st_mode))
        mount_at(builder, "hostfs", "root" GUEST_IMAGES, MS_RDONLY, source);
}

static void mount_system(struct builder *builder)
{
    static const char *const links[][2] = {{"/proc/self/fd", "root/dev/fd"},
                                           {"fd/0", "root/dev/stdin"},
                                           {"fd/1", "root/dev/stdout"},
                                           {"fd/2", "root/dev/stderr"}};
    mount_at(builder, "proc", "root/proc", 0, NULL);
    mount_at(builder, "sysfs", "root/sys", 0, NULL);
    mount_at(builder, "devtmpfs", "root/dev", 0, NULL);
    mount_at(builder, "devpts", "root/dev/pts", 0, NULL);
    mount_at(builder, "tmpfs", "root/dev/shm", 0, TMPFS_OPTIONS);
    for (size_t i = 0; i < sizeof(links) / sizeof(links[0]); i++)
        check(builder, symlink(links[i][0], links[i][1]), links[i][1]);
}

int mounts_open_host(void)
{
    if (mount("hostfs", "/dev", "hostfs", MS_NOATIME, HOST_FDS) < 0)
        return -1;
    int fd = open("/dev", O_PATH | O_CLOEXEC);
    umount2("/dev", MNT_DETACH);
    return fd;
}

int mounts_build_root(char *const *hidden, struct error *error)
{
    struct builder builder = {.hidden = hidden};
    mode_t mask = umask(0);
    mount_at(&builder, "tmpfs", "/dev", 0, TMPFS_OPTIONS);
    check(&builder, chdir("/dev"), "/dev");
    replace_host_files(&builder);
    pad_loader_cache(&builder);
    /* Each Java program lists this directory, in which those of the host come and go. */
    mkdir("upper0/tmp", 01777);
    mkdir("upper0/tmp/hsperfdata_root", 0755);
    mount_overlay(&builder, "/", "root");
    mount_at(&builder, "tmpfs", "root/tmp/hsperfdata_root", 0, "mode=755");
    mount_at(&builder, "tmpfs", "root" GUEST_TOP, 0, TMPFS_OPTIONS ",mode=755");
    mkdir("root" GUEST_OUT, 0755);
    mkdir("root" GUEST_HOME, 01777);
    mkdir("root" GUEST_TMP, 01777);
    mount_with_parents(&builder, GUEST_FD_PROJECT, GUEST_PROJECT);
    mount_with_parents(&builder, GUEST_FD_WORK, GUEST_WORK);
    mount_own_files(&builder);
    mount_bundled_libraries(&builder);
    mount_images(&builder);
    mount_system(&builder);
    if (chdir("root") < 0 || syscall(SYS_pivot_root, ".", ".") < 0 || umount2(".", MNT_DETACH) < 0)
        check(&builder, -1, "its root");
    umask(mask);
    *error = builder.failure;
    return error->code;
}
