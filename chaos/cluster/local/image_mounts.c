/* Mounts a node's layers and joins them into its root. Each job runs in a child process in the
 * node's mount namespace, allocates no memory, and exits at its first error.
 *
 * An image or a volume may contain any symbolic link. The child therefore takes hold of all that it
 * will mount, and changes its root before it creates a mount point. /proc comes last, because its
 * links lead out of that root. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <linux/mount.h> /* This conflicts with <sys/mount.h> in some versions of glibc. */
#include <linux/openat2.h>

#include "chaos/cluster/local/image_internal.h"
#include "chaos/cluster/local/name_server.h"
#include "chaos/disk/control.h"
#include "chaos/process/view_originals.h"
#include "proxy/base/kernel.h"
#include "proxy/base/kernel_file.h"
#include "proxy/base/platform.h"

enum { DETACH = 2, LINKS_MAX = 16, MOUNTS_MAX = EXPERIMENT_VOLUMES_MAX + 16 };

static struct error *failure; /* The parent shares this memory. */
static const struct volume *renewed;
static int descriptors; /* This is /proc/self/fd, which the node's /proc does not have. */

static int require(long result, const char *action, const char *path)
{
    if (result >= 0)
        return (int)result;
    error_set(failure, -errno, "can't %s %s: %s%s", action, path, strerror(errno),
              kernel_is_from(5, 13)
                  ? ""
                  : " (images need Linux 5.13" IF_VIRTUAL_TIME(", or --virtual") ")");
    _exit(1);
}

static __attribute__((format(printf, 2, 3))) char *format_path(char *path, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    int length = vsnprintf(path, PATH_MAX, format, arguments);
    va_end(arguments);
    errno = ENAMETOOLONG;
    require(length < PATH_MAX ? 0 : -1, "use", path);
    return path;
}

/* The result is valid until the end of the enclosing block. */
#define PATH(...) format_path((char[PATH_MAX]){0}, __VA_ARGS__)

int image_mounts_open_inside(const char *root, const char *path, int flags)
{
    struct open_how how = {.flags = (unsigned)flags | O_CLOEXEC, .resolve = RESOLVE_IN_ROOT};
    int top = open(root, O_PATH | O_CLOEXEC), fd;
    do /* A rename or a mount anywhere on the machine interrupts the lookup of "..". */
        fd = (int)syscall(SYS_openat2, top, path, &how, sizeof(how));
    while (fd < 0 && errno == EAGAIN);
    kernel_close(&top);
    return fd;
}

/* Creates a file or a directory at an absolute path, with its parents and the targets of dangling
 * links. Returns whether it is new. */
/* NOLINTNEXTLINE(misc-no-recursion): The depth is limited by LINKS_MAX. */
static bool create_through(const char *wanted, mode_t type, int links)
{
    char *path = PATH("%s", wanted), target[PATH_MAX];
    bool is_new = false;
    for (char *end = path; *end; *end = wanted[end - path]) {
        int parent = (int)(end - path) + 1;
        end = strchrnul(end + 1, '/');
        mode_t kind = *end ? S_IFDIR : type;
        *end = '\0';
        if (!(is_new = access(path, F_OK) < 0))
            continue;
        int length = (int)readlink(path, target, sizeof(target));
        if (length > 0 && links < LINKS_MAX)
            create_through(PATH("%.*s%.*s", target[0] == '/' ? 0 : parent, path, length, target),
                           kind, links + 1);
        else
            require(S_ISDIR(kind) ? mkdir(path, 0755) : mknod(path, kind | 0644, 0), "create",
                    path);
    }
    return is_new;
}

static bool create(const char *path, mode_t type)
{
    return create_through(path, type, 0);
}

static int open_path(const char *path, int flags)
{
    return require(open(path, flags), "open", path);
}

static void mount_new(const char *source, const char *path, const char *type, const char *options)
{
    create(path, S_IFDIR);
    require(syscall(SYS_mount, source, path, type, MS_NOSUID, options), "mount", path);
}

static int clone_mount(const char *path)
{
    return require(syscall(SYS_open_tree, AT_FDCWD, path, OPEN_TREE_CLONE | AT_RECURSIVE), "bind",
                   path);
}

static void attach(int tree, const char *path)
{
    struct stat status;
    require(fstat(tree, &status), "mount", path);
    create(path, S_ISDIR(status.st_mode) ? S_IFDIR : S_IFREG);
    mode_t type = status.st_mode;
    require(stat(path, &status), "mount", path);
    errno = S_ISDIR(type) ? ENOTDIR : EISDIR;
    require(S_ISDIR(type) == S_ISDIR(status.st_mode) ? 0 : -1,
            S_ISDIR(type) ? "mount a directory or a missing file at" : "mount a file at", path);
    require(syscall(SYS_move_mount, tree, "", AT_FDCWD, path,
                    MOVE_MOUNT_F_EMPTY_PATH | MOVE_MOUNT_T_SYMLINKS),
            "mount", path);
}

static void make_read_only(int tree, const char *path)
{
    struct mount_attr attributes = {.attr_set = MOUNT_ATTR_RDONLY};
    require(syscall(SYS_mount_setattr, tree, "", AT_EMPTY_PATH, &attributes, sizeof(attributes)),
            "protect", path);
}

static void enter(pid_t init_pid)
{
    int process = require(kernel_open_process(init_pid), "enter", "the node");
    unshare(CLONE_FS); /* A sanitizer's thread may share our root. */
    require(setns(process, CLONE_NEWNS | CLONE_NEWNET | CLONE_NEWUTS), "enter", "the node");
    close(process);
}

/* ---- layers ---------------------------------------------------------------------------------- */

/* An owner that the lab does not have is replaced by root. */
static void copy_attributes(int from, const char *path)
{
    struct stat status;
    require(fstat(from, &status), "copy", path);
    (void)!chown(path, status.st_uid, status.st_gid);
    require(chmod(path, status.st_mode & (S_ISDIR(status.st_mode) ? 03777 : 0777)), "copy", path);
}

static void write_file(const char *path, const char *text)
{
    create(path, S_IFREG);
    errno = -kernel_file_write(path, text);
    require(-errno, "write", path);
}

static void append_to_file(const char *path, const struct text *text)
{
    int fd = open_path(path, O_WRONLY | O_APPEND);
    require(write(fd, text_get(text), text->length), "write", path);
    close(fd);
}

static void copy_file(const char *source, const char *path)
{
    create(path, S_IFREG);
    int from = open_path(source, O_RDONLY), to = open_path(path, O_WRONLY);
    while (require(sendfile(to, from, NULL, INT32_MAX), "copy", source) > 0)
        continue;
    copy_attributes(from, path);
    close(from);
    close(to);
}

struct overlay {
    int lower;
    const char *layer, *path, *view;
    const struct image_results *hidden; /* This may be NULL. */
    bool is_on_disk, has_redirects;
};

/* A whiteout is a character device with the number 0. Returns -1 if the file system refuses it. */
static int hide(int lower, const char *upper, const char *path)
{
    for (const char *end = path; (end = strchr(end + 1, '/'));) {
        const char *parent = PATH("%.*s", (int)(end - path), path);
        int original = openat(lower, parent, O_PATH);
        if (original < 0) /* The user has removed it since the search. */
            return 0;
        if (create(PATH("%s/%s", upper, parent), S_IFDIR))
            copy_attributes(original, PATH("%s/%s", upper, parent));
        close(original);
    }
    return mknod(PATH("%s/%s", upper, path), S_IFCHR, 0);
}

/* The options name descriptors, because a path could contain a comma or a colon. */
static long try_overlay(const struct overlay *overlay)
{
    const char *upper = PATH("%s/files%s", overlay->layer, overlay->path);
    const char *work = PATH("%s/work", overlay->layer);
    if (create(upper, S_IFDIR)) {
        for (size_t i = 0; overlay->hidden && i < overlay->hidden->count; i++)
            if (hide(overlay->lower, upper, overlay->hidden->paths[i]) < 0)
                return -1;
        copy_attributes(overlay->lower, upper);
    }
    create(work, S_IFDIR);
    create(overlay->view, S_IFDIR);
    require(fchdir(descriptors), "mount", overlay->view);
    return syscall(SYS_mount, "overlay", overlay->view, "overlay", MS_NODEV | MS_NOATIME,
                   PATH("lowerdir=%d,upperdir=%d,workdir=%d,%s,index=off,xino=off", overlay->lower,
                        open_path(upper, O_PATH), open_path(work, O_PATH),
                        overlay->has_redirects ? "redirect_dir=on,metacopy=off" : "userxattr"));
}

/* Some file systems, such as overlayfs itself, cannot hold a writable layer. It is then kept in
 * memory, unless that would take it away from the node's disk. */
static void mount_overlay(struct overlay overlay)
{
    long result = try_overlay(&overlay);
    if (result < 0 && !overlay.is_on_disk) {
        mount_new("tmpfs", overlay.layer, "tmpfs", NULL);
        result = try_overlay(&overlay);
    }
    require(result, "mount an overlay for", overlay.path[0] ? overlay.path : "/");
}

/* The base is the image with the right owners. Restoring them takes time, so nodes share it. */
static void mount_base(const struct node_image *image, const char *base)
{
    if (!image->image.owners.length) {
        attach(clone_mount(image->image.root), base);
        return;
    }
    if (image->twin) {
        enter(image->twin->init_pid);
        int tree = clone_mount(PATH("%s/base", image->twin->stage.data));
        enter(image->init_pid);
        attach(tree, base);
        return;
    }
    create(PATH("%s/files", base), S_IFDIR);
    create(PATH("%s/work", base), S_IFDIR);
    require(chdir(base), "enter", base);
    const char *options = PATH("lowerdir=%s,upperdir=files,workdir=work", image->image.layers);
    if (syscall(SYS_mount, "overlay", base, "overlay", 0, PATH("%s,metacopy=on", options)) < 0)
        require(syscall(SYS_mount, "overlay", base, "overlay", 0, PATH("%s,userxattr", options)),
                "mount an overlay of", image->image.root);
    errno = -image_restore_owners(&image->image, open_path(base, O_RDONLY));
    require(-errno, "restore the owners in", image->image.root);
}

static void create_stage(const struct node_image *image, const char *base)
{
    const char *stage = image->stage.data;
    char name[HOST_NAME_MAX + 1] = "";
    mount_new(LAB_IMAGE_SOURCE, stage, "tmpfs", "mode=700");
    create(image->process.root, S_IFDIR);
    write_file(PATH("%s/" LAB_IMAGE_FILE, stage), image->encoded_process);
    gethostname(name, sizeof(name));
    write_file(PATH("%s/etc/hostname", stage), PATH("%s\n", name));
    copy_file("/etc/hosts", PATH("%s/etc/hosts", stage));
    append_to_file(PATH("%s/etc/hosts", stage), &image->wanted->hosts);
    create(PATH("%s/etc/resolv.conf", stage), S_IFREG);
    if (image->has_name_server)
        write_file(PATH("%s/etc/resolv.conf", stage), "nameserver " NAME_SERVER_ADDRESS "\n");
    else if (access("/etc/resolv.conf", R_OK) == 0)
        copy_file("/etc/resolv.conf", PATH("%s/etc/resolv.conf", stage));
    /* Docker lets every user of a container bind to any port. */
    (void)kernel_file_write("/proc/sys/net/ipv4/ip_unprivileged_port_start", "0");
    mount_base(image, base);
}

/* `sever debug --export` needs both layers after the overlay has gone
 * (chaos/debug/export_files.c). */
static void note_layers(const struct volume *volume, int lower, const char *upper)
{
    char path[PATH_MAX] = "";
    if (readlinkat(descriptors, PATH("%d", lower), path, sizeof(path) - 1) > 0 &&
        symlink(path, PATH("%s.lower", volume->view.data)) == 0)
        (void)!symlink(upper, PATH("%s.upper", volume->view.data));
}

static void mount_volume(const struct node_image *image, const struct volume *volume,
                         const char *base)
{
    const struct experiment_volume *wanted = &volume->wanted;
    const char *files = PATH("%s/files%s", volume->layer.data, wanted->path);
    int lower = volume->origin == VOLUME_FROM_HOST
                    ? open_path(view_originals_find(wanted->copy), O_PATH)
                    : image_mounts_open_inside(base, wanted->path, O_PATH);
    syscall(SYS_umount2, volume->view.data, DETACH);
    if (wanted->is_tmpfs) {
        mount_new("tmpfs", volume->view.data, "tmpfs", NULL);
        return;
    }
    if (volume->origin == VOLUME_FROM_HOST || volume->origin == VOLUME_FROM_IMAGE) {
        mount_overlay((struct overlay){
            lower, volume->layer.data, wanted->path, volume->view.data, &volume->hidden,
            .is_on_disk = volume->place == VOLUME_ON_DISK && image->has_disk,
            .has_redirects = image->has_redirects});
        if (volume->place == VOLUME_ON_DISK)
            note_layers(volume, lower, files);
        return;
    }
    bool is_new = create(files, volume->origin == VOLUME_FILE ? S_IFREG : S_IFDIR);
    if (is_new && wanted->content)
        write_file(files, wanted->content);
    else if (is_new && volume->origin == VOLUME_FILE)
        copy_file(wanted->copy, files);
    else if (is_new && volume->origin == VOLUME_EMPTY_IN_IMAGE)
        copy_attributes(lower, files);
    attach(clone_mount(files), volume->view.data);
}

/* The layer for {dir} takes over the node's `files`, which are all that its directory has yet. */
static void create_own_directory(const struct node_image *image)
{
    _Alignas(struct dirent64) char entries[2 * EXPERIMENT_FILES_MAX * sizeof(struct dirent64)];
    const char *own = PATH("%s/.dir/files", image->data);
    int data = open_path(image->data, O_RDONLY);
    ssize_t size = getdents64(data, entries, sizeof(entries));
    if (!create(own, S_IFDIR))
        return;
    for (ssize_t at = 0; at < size;) {
        const struct dirent64 *entry = (const void *)(entries + at);
        const char *path = PATH("%s/%s", own, entry->d_name);
        at += entry->d_reclen;
        if (access(path, F_OK) < 0)
            require(renameat(data, entry->d_name, AT_FDCWD, path), "create", path);
        (void)!chown(path, image->process.user, image->process.groups[0]);
    }
}

static void create_layers(const struct node_image *image)
{
    const char *base = PATH("%s/base", image->stage.data);
    if (!image->has_root)
        create_stage(image, base);
    if (image->shows_directory)
        create_own_directory(image);
    syscall(SYS_umount2, image->process.root, DETACH);
    mount_overlay((struct overlay){open_path(base, O_PATH), PATH("%s/root", image->data), "",
                                   PATH("%s/next", image->stage.data),
                                   .is_on_disk = image->has_disk});
    for (size_t i = 0; i < image->volume_count; i++) {
        const struct volume *volume = &image->volumes[i];
        bool is_own = volume->place == VOLUME_ON_DISK;
        if (volume->owner != volume || (!is_own && image->has_root))
            continue;
        bool is_new = !image->has_root || access(PATH("%s/files", volume->layer.data), F_OK) < 0;
        mount_volume(image, volume, base);
        if (volume->recipient && is_new)
            (void)!chown(volume->view.data, volume->recipient->user, volume->recipient->groups[0]);
    }
}

/* ---- the root -------------------------------------------------------------------------------- */

struct binding {
    int tree;
    bool is_read_only;
    bool is_ours; /* It keeps its path on the host, which every user must be able to reach. */
    const char *path;
};

static int create_devices(const char *top)
{
    static const char *const devices[] = {"null", "zero", "full", "random", "urandom", "tty"};
    static const char *const links[][2] = {{"/proc/self/fd", "fd"},
                                           {"/proc/self/fd/0", "stdin"},
                                           {"/proc/self/fd/1", "stdout"},
                                           {"/proc/self/fd/2", "stderr"},
                                           {"pts/ptmx", "ptmx"}};
    mount_new("tmpfs", top, "tmpfs", "mode=755");
    mount_new("shm", PATH("%s/shm", top), "tmpfs", NULL);
    mount_new("devpts", PATH("%s/pts", top), "devpts", "ptmxmode=666,mode=620");
    for (size_t i = 0; i < sizeof(devices) / sizeof(devices[0]); i++) {
        /* This protects the owner and mode of the host's device, which can still be written. */
        int device = clone_mount(PATH("/dev/%s", devices[i]));
        make_read_only(device, devices[i]);
        attach(device, PATH("%s/%s", top, devices[i]));
    }
    for (size_t i = 0; i < sizeof(links) / sizeof(links[0]); i++)
        require(symlink(links[i][0], PATH("%s/%s", top, links[i][1])), "create", links[i][1]);
    int tree = clone_mount(top);
    syscall(SYS_umount2, top, DETACH);
    return tree;
}

static bool has_volume_at(const struct node_image *image, const char *path)
{
    for (size_t i = 0; i < image->volume_count; i++)
        if (strcmp(image->volumes[i].wanted.path, path) == 0)
            return true;
    return false;
}

static size_t list_bindings(const struct node_image *image, struct binding *list)
{
    static const char *const names[] = {"/etc/hostname", "/etc/hosts", "/etc/resolv.conf"};
    const char *stage = image->stage.data;
    size_t count = 0;
    list[count++] = (struct binding){create_devices(PATH("%s/dev", stage)), .path = "/dev"};
    list[count++] = (struct binding){clone_mount("/sys"), .path = "/sys"};
    for (size_t i = 0; i < image->volume_count; i++) {
        const struct volume *volume = &image->volumes[i];
        enter(volume->owner->init_pid);
        list[count++] =
            (struct binding){clone_mount(volume->owner->view.data), .path = volume->wanted.path,
                             .is_read_only = volume->wanted.is_read_only};
    }
    enter(image->init_pid);
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
        if (!has_volume_at(image, names[i]))
            list[count++] =
                (struct binding){clone_mount(PATH("%s%s", stage, names[i])), .path = names[i]};
    if (image->shows_directory)
        list[count++] = (struct binding){clone_mount(PATH("%s/.dir/files", image->data)),
                                         .path = image->data, .is_ours = true};
    for (size_t i = 0; i < 2; i++)
        if (image->clock_files[i])
            list[count++] =
                (struct binding){clone_mount(image->clock_files[i]), .path = image->clock_files[i],
                                 .is_read_only = true, .is_ours = true};
    return count;
}

static void allow_search(const char *path)
{
    for (const char *end = path; (end = strchr(end + 1, '/'));) {
        const char *parent = PATH("%.*s", (int)(end - path), path);
        struct stat status;
        if (stat(parent, &status) == 0 && (status.st_mode & 0111) != 0111)
            chmod(parent, status.st_mode | 0111);
    }
}

/* Programs outside the container log to /proc/1/fd/1 too. For them, the real directory describes
 * the node init, whose links lead to the host's files. Without `stat`, ps does not list it. */
static void replace_first_process(void)
{
    static const char *const names[] = {"cgroup", "cmdline",   "comm",   "cwd", "environ", "fd",
                                        "limits", "mountinfo", "mounts", "net", "ns",      "root"};
    mount_new("tmpfs", "/proc/1", "tmpfs", "mode=555");
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
        require(symlink(PATH("../%d/%s", IMAGES_MAIN_PID, names[i]), PATH("/proc/1/%s", names[i])),
                "fill", "/proc/1");
}

/* The finished root is moved into place, so that no program starts in an incomplete one. */
static void create_root(const struct node_image *image)
{
    struct binding list[MOUNTS_MAX];
    size_t count = list_bindings(image, list);
    int proc = clone_mount("/proc"), place = open_path(image->process.root, O_PATH);
    int data = open_path(image->data, O_RDONLY);
    int root = open_path(PATH("%s/next", image->stage.data), O_PATH);
    require(fchdir(root) ?: chroot("."), "enter", "its root");
    for (size_t i = 0; i < count; i++) {
        attach(list[i].tree, list[i].path);
        if (list[i].is_ours)
            allow_search(list[i].path);
    }
    create(image->process.directory, S_IFDIR);
    (void)!symlink("/proc/mounts", "/etc/mtab");
    attach(proc, "/proc");
    replace_first_process();
    for (size_t i = 0; i < count; i++)
        if (list[i].is_read_only)
            make_read_only(list[i].tree, list[i].path);
    if (image->wanted->is_read_only)
        make_read_only(root, "/");
    if (image->has_disk)
        require(ioctl(data, DISK_IOCTL_SYNC), "sync", image->data);
    require(syscall(SYS_move_mount, root, "", place, "",
                    MOVE_MOUNT_F_EMPTY_PATH | MOVE_MOUNT_T_EMPTY_PATH),
            "mount", "its root");
}

static void renew_volume(const struct node_image *image)
{
    enter(renewed->owner->init_pid);
    int tree = clone_mount(renewed->owner->view.data);
    enter(image->init_pid);
    require(chdir(image->process.root) ?: chroot("."), "enter", "its root");
    if (renewed->wanted.is_read_only)
        make_read_only(tree, renewed->wanted.path);
    syscall(SYS_umount2, renewed->wanted.path, DETACH);
    attach(tree, renewed->wanted.path);
}

static void create_working_directory(const struct node_image *image)
{
    require(chdir(image->process.root) ?: chroot("."), "enter", "its root");
    create(image->process.directory, S_IFDIR);
}

/* ---- the child ------------------------------------------------------------------------------- */

[[nodiscard]]
static int run(void (*job)(const struct node_image *image), const struct node_image *image,
               struct error *error)
{
    int status = 0;
    failure =
        mmap(NULL, sizeof(*failure), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (failure == MAP_FAILED)
        return error_set(error, -errno, "can't map memory: %s", strerror(errno));
    pid_t child = fork();
    if (child == 0) {
        (void)kernel_close_from(STDERR_FILENO + 1);
        umask(022);
        descriptors = open_path("/proc/self/fd", O_PATH);
        enter(image->init_pid);
        job(image);
        _exit(0);
    }
    if (child < 0 || TEMP_FAILURE_RETRY(waitpid(child, &status, 0)) < 0 || !WIFEXITED(status))
        error_set(failure, -EIO, "the process that mounts it has failed");
    int code = failure->code ? error_set(error, -EIO, "%s", failure->message) : 0;
    munmap(failure, sizeof(*failure));
    return code;
}

int image_mounts_create_layers(const struct node_image *image, struct error *error)
{
    return run(create_layers, image, error);
}

int image_mounts_create_root(const struct node_image *image, struct error *error)
{
    return run(create_root, image, error);
}

int image_mounts_renew(const struct node_image *image, const struct volume *volume,
                       struct error *error)
{
    renewed = volume;
    return run(renew_volume, image, error);
}

int image_mounts_create_working_directory(const struct node_image *image, struct error *error)
{
    return run(create_working_directory, image, error);
}
