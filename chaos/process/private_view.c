#include "chaos/process/private_view.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <glob.h>
#include <libgen.h>
#include <limits.h>
#include <linux/capability.h>
#include <mntent.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "chaos/process/host_sockets.h"
#include "chaos/process/offline.h"
#include "chaos/process/outside_links.h"
#include "chaos/process/reach.h"
#include "chaos/process/tree_copy.h"
#include "chaos/process/write_limit.h"
#include "proxy/base/array.h"
#include "proxy/base/file_tree.h"
#include "proxy/base/kernel.h"
#include "proxy/base/subordinate.h"
#include "proxy/base/text_file.h"

enum { PROJECT_ENTRIES = 10000, PROJECT_BYTES = 8 << 20, OTHER_ENTRIES = 2000, NAME_BYTES = 160 };
enum { MOUNT_SET_ATTRIBUTES = 442, RECURSIVELY = 0x8000 }; /* Older headers lack these. */

/* These directories are private by now. Each comes after those that contain it. */
static struct covered_root {
    char *path;
    bool is_project, is_system_data;
    int upper; /* a descriptor of its overlay's upper layer, or -1 */
} * covered;
static size_t covered_count;

/* ---- preparing ------------------------------------------------------------------------------- */

/* The roots are sorted so that each comes after those that contain it. */
static void add_root(struct private_view *view, const char *given, bool is_project, size_t entries)
{
    char *path = given ? realpath(given, NULL) : NULL;
    bool is_needed = path && (is_project || path[1]) && view->count < PRIVATE_VIEW_ROOTS;
    for (size_t i = 0; is_needed && i < view->count; i++)
        is_needed = view->roots[i].is_project ? !file_tree_is_within(path, view->roots[i].path)
                                              : strcmp(path, view->roots[i].path) != 0;
    if (!is_needed) {
        free(path);
        return;
    }
    size_t at = view->count++;
    for (; at > 0 && strlen(view->roots[at - 1].path) > strlen(path); at--)
        view->roots[at] = view->roots[at - 1];
    view->roots[at] = (struct private_root){.path = path, .is_project = is_project};
    struct tree_snapshot_limits limits = {entries, is_project ? PROJECT_BYTES : 0, view->results};
    view->roots[at].snapshot = tree_snapshot_take(path, limits);
}

static int is_users_directory(const struct dirent *entry)
{
    static const char *const of_system[] = {"bin", "boot", "dev",  "etc", "nix", "proc",
                                            "run", "sbin", "snap", "sys", "usr", "var"};
    bool is_users =
        entry->d_type == DT_DIR && entry->d_name[0] != '.' && strncmp(entry->d_name, "lib", 3) != 0;
    for (size_t i = 0; i < sizeof(of_system) / sizeof(of_system[0]); i++)
        is_users &= strcmp(entry->d_name, of_system[i]) != 0;
    return is_users;
}

void private_view_prepare(struct private_view *view, const char *project, const char *work)
{
    struct dirent **tops = NULL;
    add_root(view, project, true, PROJECT_ENTRIES);
    add_root(view, work, work[1], PROJECT_ENTRIES);
    add_root(view, "/tmp", false, OTHER_ENTRIES);
    add_root(view, getenv("TMPDIR"), false, OTHER_ENTRIES);
    add_root(view, getenv("HOME"), false, OTHER_ENTRIES);
    if (view->replaces_sockets) /* Servers on localhost may keep their data there. */
        add_root(view, "/var/tmp", false, OTHER_ENTRIES);
    if (view->is_offline) {
        add_root(view, "/dev/shm", false, 0);
        add_root(view, getenv("XDG_RUNTIME_DIR"), false, 0);
    }
    for (int i = scandir("/", &tops, is_users_directory, NULL); i-- > 0;) {
        char path[NAME_MAX + 2];
        snprintf(path, sizeof(path), "/%s", tops[i]->d_name);
        add_root(view, path, false, 0);
        free(tops[i]);
    }
    free(tops);
}

bool private_view_would_cover(const char *project, const char *path)
{
    const char *const roots[] = {project, "/var/tmp", getenv("TMPDIR"), getenv("HOME")};
    struct dirent top = {.d_type = DT_DIR};
    char root[PATH_MAX];
    for (size_t i = 0; i < sizeof(roots) / sizeof(roots[0]); i++)
        if (roots[i] && realpath(roots[i], root) && root[1] && file_tree_is_within(path, root))
            return true;
    snprintf(top.d_name, sizeof(top.d_name), "%.*s", (int)strcspn(path + 1, "/"), path + 1);
    return is_users_directory(&top);
}

void private_view_free(struct private_view *view)
{
    for (size_t i = 0; i < view->count; i++) {
        free(view->roots[i].path);
        free(view->roots[i].copy);
        tree_snapshot_free(&view->roots[i].snapshot);
    }
    text_free(&view->removable);
    text_free(&view->targets);
    text_free(&view->allowed);
    view->count = 0;
}

/* ---- the namespaces -------------------------------------------------------------------------- */

static int enter_user_namespace(bool needs_users)
{
    unsigned uid = geteuid(), gid = getegid();
    bool is_root = needs_users && subordinate_has_ranges();
    int code = is_root ? subordinate_enter_namespace() : unshare(CLONE_NEWUSER) < 0 ? -errno : 0;
    return code ?: subordinate_map_own_ids(uid, gid, is_root);
}

static bool enter_namespaces(bool needs_users)
{
    return (unshare(CLONE_NEWNS) == 0 ||
            (enter_user_namespace(needs_users) == 0 && unshare(CLONE_NEWNS) == 0)) &&
           mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) == 0;
}

static bool has_succeeded(pid_t child)
{
    int status = -1;
    return child > 0 && TEMP_FAILURE_RETRY(waitpid(child, &status, 0)) == child && status == 0;
}

/* A security module may allow a user namespace but no mounts in it. There is no way back from such
 * a namespace, so a child tries it first. */
static bool can_mount(bool needs_users)
{
    pid_t child = fork();
    if (child == 0)
        _exit(!enter_namespaces(needs_users));
    return has_succeeded(child);
}

/* The run must be no more privileged than the first one was. */
static void drop_capabilities(void)
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct none[_LINUX_CAPABILITY_U32S_3] = {0};
    syscall(SYS_capset, &header, none);
}

/* ---- covering the directories ---------------------------------------------------------------- */

static bool would_hide_mount(const struct private_view *view, const char *root)
{
    char buffer[2 * PATH_MAX];
    struct mntent entry;
    bool hides = false;
    FILE *table = setmntent("/proc/self/mounts", "re");
    while (table && getmntent_r(table, &entry, buffer, sizeof(buffer)))
        hides |= file_tree_is_within(entry.mnt_dir, root) && strcmp(entry.mnt_dir, root) != 0 &&
                 !file_tree_is_within(entry.mnt_dir, view->results);
    if (table)
        endmntent(table);
    return hides;
}

/* A root of its own would make a target a mount point, so it gets one only if no overlay has it. */
static int add_link_targets(struct private_view *view)
{
    for (size_t i = 0; i < view->count; i++)
        if (view->roots[i].is_project && view->roots[i].path[1])
            outside_links_find(view->roots[i].path, &view->targets);
    for (size_t at = 0; at < view->targets.length; at += strlen(view->targets.data + at) + 1) {
        const char *target = view->targets.data + at, *nearest = NULL;
        for (size_t i = 0; i < view->count; i++)
            if (file_tree_is_within(target, view->roots[i].path))
                nearest = view->roots[i].path;
        if (nearest && !would_hide_mount(view, nearest))
            continue;
        if (view->count == PRIVATE_VIEW_ROOTS)
            return -EMLINK;
        add_root(view, target, false, OTHER_ENTRIES);
    }
    return 0;
}

static bool is_in_root(const struct private_view *view, const char *path)
{
    for (size_t i = 0; i < view->count; i++)
        if (file_tree_is_within(path, view->roots[i].path))
            return true;
    return false;
}

/* Each directory gets its own overlay, because its parent often has mounts or another owner. */
static void add_system_data(struct private_view *view)
{
    glob_t found = {0};
    glob("{/var/lib,/var/db,/var/opt,/var/local,/usr/local/var}/*/", GLOB_BRACE, NULL, &found);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        char path[PATH_MAX];
        if (!realpath(found.gl_pathv[i], path) || access(path, W_OK) < 0)
            continue;
        if (is_in_root(view, path) || would_hide_mount(view, path))
            continue;
        add_root(view, path, false, 0);
        for (size_t k = 0; k < view->count; k++)
            view->roots[k].is_system_data |= strcmp(view->roots[k].path, path) == 0;
    }
    globfree(&found);
}

static bool may_be_unmapped(const struct stat *status)
{
    enum { OVERFLOW_ID = 65534 };
    return status->st_uid == OVERFLOW_ID || status->st_gid == OVERFLOW_ID;
}

/* Creates a directory and its ancestors in the upper layer, with the access that we have to them.
 * Unless `is_needed` is set, it begins at the last one whose owner is unmapped. */
static void copy_up(int lower, int upper, const char *path, bool is_needed)
{
    struct stat status;
    if (faccessat(upper, path, F_OK, 0) == 0 || faccessat(lower, path, X_OK, 0) < 0 ||
        fstatat(lower, path, &status, AT_SYMLINK_NOFOLLOW) < 0 || !S_ISDIR(status.st_mode))
        return;
    is_needed |= may_be_unmapped(&status);
    char *copy = memory_copy_text(path);
    copy_up(lower, upper, dirname(copy), is_needed);
    free(copy);
    mode_t denied = faccessat(lower, path, W_OK, 0) < 0 ? S_IWUSR : 0;
    if (is_needed && mkdirat(upper, path, 0700) == 0)
        fchmodat(upper, path, status.st_mode & ALLPERMS & ~denied, 0);
}

static void copy_up_within(const char *root, int lower, int upper, const char *path)
{
    if (file_tree_is_within(path, root) && path[strlen(root)])
        copy_up(lower, upper, path + strlen(root) + 1, false);
}

/* An overlay cannot copy up a directory whose owner has no ID in our user namespace, so every write
 * below it would fail with EOVERFLOW. */
static void copy_up_unmapped(const struct private_view *view, const struct private_root *root,
                             int lower, const char *upper_path)
{
    int upper = open(upper_path, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (upper < 0)
        return;
    for (size_t i = 0; i < root->snapshot.count; i++)
        if (S_ISDIR(root->snapshot.entries[i].mode))
            copy_up(lower, upper, root->snapshot.entries[i].path, false);
    for (size_t i = 0; i < view->count; i++)
        copy_up_within(root->path, lower, upper, view->roots[i].path);
    for (size_t at = 0; at < view->targets.length; at += strlen(view->targets.data + at) + 1)
        copy_up_within(root->path, lower, upper, view->targets.data + at);
    close(upper);
}

/* Without extended attributes, an overlay cannot replace a directory. In a user namespace it needs
 * those of users, which tmpfs has only since Linux 6.6. Returns NULL if there are none. */
static const char *choose_options(void)
{
    if (setxattr("layers", "trusted.sever", "1", 1, 0) == 0)
        return ",redirect_dir=on";
    return setxattr("layers", "user.sever", "1", 1, 0) == 0 ? ",userxattr" : NULL;
}

/* The working directory is the scratch directory. The changes go to a file system in memory. */
static bool mount_overlay(const struct private_view *view, const struct private_root *root,
                          const char *target, const char *extra)
{
    char upper[NAME_BYTES / 4], work[NAME_BYTES / 4], options[NAME_BYTES];
    struct stat status;
    int lower = open(root->path, O_PATH | O_DIRECTORY | O_CLOEXEC);
    snprintf(upper, sizeof(upper), "layers/upper%.8s", target);
    snprintf(work, sizeof(work), "layers/work%.8s", target);
    bool is_ready = lower >= 0 && fstat(lower, &status) == 0 && mkdir(upper, 0700) == 0 &&
                    mkdir(work, 0700) == 0 && chmod(upper, status.st_mode & ALLPERMS) == 0 &&
                    (chown(upper, status.st_uid, status.st_gid) == 0 || errno == EINVAL) &&
                    mkdir(target, 0700) == 0;
    if (is_ready && subordinate_is_in_namespace())
        copy_up_unmapped(view, root, lower, upper);
    snprintf(options, sizeof(options), "lowerdir=/proc/self/fd/%d,upperdir=%s,workdir=%s%s", lower,
             upper, work, extra);
    bool is_mounted = is_ready && mount("overlay", target, "overlay", 0, options) == 0;
    if (!is_mounted)
        rmdir(target);
    kernel_close(&lower);
    return is_mounted;
}

/* Makes the private version of a root in the scratch directory. Returns a descriptor or -errno. */
static int stage(struct private_view *view, size_t index, bool has_layers)
{
    const struct private_root *root = &view->roots[index];
    char name[TEXT_DECIMAL_MAX];
    text_format_decimal((int64_t)index, name);
    if (!root->path[1])
        return -EFBIG;
    const char *extra = has_layers ? choose_options() : NULL;
    if (!has_layers || (!extra && root->is_project) || would_hide_mount(view, root->path) ||
        !mount_overlay(view, root, name, extra ?: "")) {
        /* The user could not delete the files that we give away in a user namespace. */
        bool keeps_owners = !subordinate_is_in_namespace();
        int code =
            root->is_project ? tree_copy(root->path, name, view->results, keeps_owners) : -ENOTSUP;
        if (code < 0)
            return code;
    }
    int fd = open(name, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return -errno;
    bool is_restored = tree_snapshot_restore(&root->snapshot, fd);
    view->is_inexact |=
        root->is_project &&
        (!is_restored || tree_snapshot_misses_change(&root->snapshot, root->path, view->results));
    return fd;
}

static int bind_at(int fd, const char *path, unsigned long flags)
{
    char source[NAME_BYTES];
    snprintf(source, sizeof(source), "/proc/self/fd/%d", fd);
    return mount(source, path, NULL, MS_BIND | flags, NULL) < 0 ? -errno : 0;
}

static bool is_bound(const struct private_root *root, const char *name)
{
    struct text table = {0}, line = {0};
    text_append(&line, " %s/%s\n", root->path, name);
    bool is = text_file_read("/proc/self/net/unix", SIZE_MAX / 2, &table, NULL) < 0 ||
              strstr(text_get(&table), line.data);
    text_free(&table);
    text_free(&line);
    return is;
}

void private_view_allow_removal(struct private_view *view, char *const *paths, size_t count)
{
    for (size_t i = 0; i < count; i++)
        text_append(&view->removable, "/%s/%c", paths[i], '\0');
}

void private_view_close(struct private_view *view, char *const *allowed, size_t count)
{
    view->is_closed = true;
    for (size_t i = 0; i < count; i++)
        text_append(&view->allowed, "%s\n", allowed[i]);
}

static bool must_be_removable(const struct private_view *view, const char *path)
{
    const struct text *list = &view->removable;
    struct text enclosed = {0};
    bool is_listed = false;
    text_append(&enclosed, "/%s/", path);
    for (size_t at = 0; at < list->length; at += strlen(list->data + at) + 1)
        is_listed |= strstr(text_get(&enclosed), list->data + at) != NULL;
    text_free(&enclosed);
    return is_listed;
}

/* A socket or a FIFO holds no data, and works only if it is the original one. */
static void share_channels(const struct private_view *view, const struct private_root *root,
                           int original_fd)
{
    if (view->is_closed && !reach_only_warns())
        return;
    for (size_t i = 0; i < root->snapshot.count; i++) {
        const struct tree_snapshot_entry *entry = &root->snapshot.entries[i];
        bool is_channel =
            (S_ISSOCK(entry->mode) && (!view->replaces_sockets || is_bound(root, entry->path))) ||
            S_ISFIFO(entry->mode);
        if (!is_channel || (root->is_project && must_be_removable(view, entry->path)))
            continue;
        int fd = file_tree_open(original_fd, entry->path, 0);
        if (fd < 0)
            continue;
        struct text path = {0};
        text_append(&path, "%s/%s", root->path, entry->path);
        mknod(text_get(&path), S_IFIFO | 0600, 0); /* A copy lacks the mount point. */
        bind_at(fd, text_get(&path), 0);
        text_free(&path);
        close(fd);
    }
}

/* A run needs its temporary directory, so that one stays writable. */
static void make_read_only(const char *path)
{
    const uint64_t attributes[4] = {MS_RDONLY};
    if (strcmp(path, "/tmp") == 0 || strcmp(path, getenv("TMPDIR") ?: "") == 0 ||
        mount(path, path, NULL, MS_BIND | MS_REC, NULL) < 0)
        return;
    if (syscall(MOUNT_SET_ATTRIBUTES, (long)AT_FDCWD, path, (long)RECURSIVELY, attributes,
                sizeof(attributes)) < 0)
        mount(NULL, path, NULL, MS_REMOUNT | MS_BIND | MS_RDONLY, NULL);
}

/* The private roots are mounted on top afterwards, so they stay writable. */
static void make_all_read_only(void)
{
    static const char *const transient[] = {"/dev", "/proc", "/run", "/sys"};
    glob_t found = {0};
    glob("{/*,/run/media}", GLOB_BRACE, NULL, &found);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        struct stat status;
        bool may_hold_data = lstat(found.gl_pathv[i], &status) == 0 && !S_ISLNK(status.st_mode);
        for (size_t k = 0; k < sizeof(transient) / sizeof(transient[0]); k++)
            may_hold_data &= strcmp(found.gl_pathv[i], transient[k]) != 0;
        if (may_hold_data)
            make_read_only(found.gl_pathv[i]);
    }
    globfree(&found);
}

static void note_covered(const struct private_root *root, size_t index)
{
    char upper[NAME_BYTES];
    snprintf(upper, sizeof(upper), "layers/upper%zu", index);
    ARRAY_APPEND(covered, covered_count,
                 (struct covered_root){memory_copy_text(root->path), root->is_project,
                                       root->is_system_data,
                                       open(upper, O_PATH | O_DIRECTORY | O_CLOEXEC)});
}

/* Everything is opened first, because each mount hides the paths below it. */
static int cover(struct private_view *view)
{
    int staged[PRIVATE_VIEW_ROOTS], originals[PRIVATE_VIEW_ROOTS], code = 0;
    int results = open(view->results, O_PATH | O_DIRECTORY | O_CLOEXEC);
    int cache = view->cache ? open(view->cache, O_PATH | O_DIRECTORY | O_CLOEXEC) : -1;
    bool has_layers = mkdir("layers", 0700) == 0 && mount("tmpfs", "layers", "tmpfs", 0, NULL) == 0;
    if (view->guards_system_data)
        add_system_data(view);
    size_t count = view->count;
    for (size_t i = 0; i < count; i++) {
        originals[i] = open(view->roots[i].path, O_PATH | O_DIRECTORY | O_CLOEXEC);
        staged[i] = stage(view, i, has_layers);
    }
    if (view->is_offline)
        make_all_read_only();
    for (size_t i = 0; i < count; i++) {
        int bound = staged[i] < 0 ? staged[i] : bind_at(staged[i], view->roots[i].path, 0);
        if (bound == 0)
            note_covered(&view->roots[i], i);
        else if (view->roots[i].is_project)
            code = bound;
        else
            make_read_only(view->roots[i].path);
        if (bound == 0 && !view->is_offline)
            share_channels(view, &view->roots[i], originals[i]);
        kernel_close(&staged[i]);
        kernel_close(&originals[i]);
    }
    if (cache >= 0)
        bind_at(cache, view->cache, MS_REC);
    code = code ?: bind_at(results, view->results, MS_REC);
    kernel_close(&results);
    kernel_close(&cache);
    return code;
}

/* ---- working in a copy ----------------------------------------------------------------------- */

static bool environment_mentions(const char *path)
{
    static const char *const harmless[] = {"PWD=", "OLDPWD=", "PATH=", "_="};
    for (char **variable = environ; *variable; variable++) {
        bool counts = strstr(*variable, path) != NULL;
        for (size_t i = 0; i < sizeof(harmless) / sizeof(harmless[0]); i++)
            counts &= strncmp(*variable, harmless[i], strlen(harmless[i])) != 0;
        if (counts)
            return true;
    }
    return false;
}

static const char *unless_it_has_project(const struct private_view *view, const char *directory)
{
    for (size_t i = 0; i < view->count; i++)
        if (view->roots[i].is_project && (file_tree_is_within(view->roots[i].path, directory) ||
                                          file_tree_is_within(directory, view->roots[i].path)))
            return NULL;
    return directory;
}

/* A program that uses the project's own path sees its present state, and fails if it writes. */
static int move_to_copies(struct private_view *view, const char *scratch, const char *commands)
{
    for (size_t i = 0; i < view->count; i++) {
        struct private_root *root = &view->roots[i];
        struct text copy = {0};
        if (!root->is_project)
            continue;
        int fd = stage(view, i, false);
        if (fd < 0)
            return fd;
        close(fd);
        text_append(&copy, "%s/%zu", scratch, i);
        root->copy = copy.data;
        view->is_inexact |= strstr(commands, root->path) || environment_mentions(root->path) ||
                            tree_snapshot_mentions(&root->snapshot, root->path);
    }
    const char *const writable[] = {view->results, view->cache, "/proc",
                                    unless_it_has_project(view, "/dev"),
                                    unless_it_has_project(view, "/tmp")};
    setenv("TMPDIR", scratch, 1);
    return write_limit_apply(writable, sizeof(writable) / sizeof(writable[0]));
}

char *private_view_locate(const struct private_view *view, const char *path)
{
    char *real = realpath(path, NULL);
    struct text moved = {0};
    for (size_t i = 0; real && !moved.length && i < view->count; i++)
        if (view->roots[i].copy && file_tree_is_within(real, view->roots[i].path))
            text_append(&moved, "%s%s", view->roots[i].copy, real + strlen(view->roots[i].path));
    free(real);
    return moved.data;
}

int private_view_enter(struct private_view *view, const char *scratch, const char *commands,
                       struct error *error)
{
    bool closes = view->is_closed && !reach_is_closed(); /* An outer view may have done so. */
    if (closes && reach_close(text_get(&view->allowed), error) < 0)
        return error->code;
    if (closes && view->count && !reach_only_warns()) /* Only overlays hide later sockets. */
        view->guards_system_data = true;
    char *work = realpath(".", NULL);
    bool mounts = can_mount(view->needs_users);
    struct host_sockets sockets = {0};
    int code = !work || (mounts && !enter_namespaces(view->needs_users)) ||
                       mkdir(scratch, 0755) < 0 || chdir(scratch) < 0
                   ? -errno
                   : 0;
    if (code == 0 && closes)
        code = mounts ? host_sockets_find(view, &sockets) : -EPERM;
    if (code == 0)
        code = mounts ? add_link_targets(view) ?: cover(view)
                      : move_to_copies(view, scratch, commands);
    /* The results may lie in the project, where the user's tools would find the staged copies. */
    if (code == 0 && mounts && mount("tmpfs", scratch, "tmpfs", 0, "mode=755") < 0)
        code = -errno;
    if (code == 0 && closes)
        code = host_sockets_replace(view, &sockets);
    host_sockets_free(&sockets);
    if (code == 0 && mounts && view->is_offline)
        code = offline_enter();
    if (mounts && geteuid() != 0)
        drop_capabilities();
    char *moved = code == 0 ? private_view_locate(view, work) : NULL;
    if (code == 0 && work && chdir(moved ?: work) < 0)
        code = -errno;
    if (moved)
        setenv("PWD", moved, 1);
    free(moved);
    free(work);
    if (code == -EFBIG)
        return error_set(error, code,
                         "no overlay can cover the project, which is too large to copy");
    if (code == -EMLINK)
        return error_set(error, code,
                         "the project's symbolic links lead to too many directories outside it to "
                         "protect them all: remove the links that the test does not need");
    if (code < 0 && !mounts && closes)
        return error_set(error, code,
                         "this cluster needs namespaces, which this machine does not "
                         "allow: sever doctor explains how to enable them");
    if (code < 0 && !mounts)
        return error_set(error, code,
                         "the project cannot be protected without mount namespaces or Landlock: %s",
                         strerror(-code));
    return code < 0 ? error_set(error, code, "the project cannot be covered: %s", strerror(-code))
                    : 0;
}

bool private_view_keeps_paths(struct private_view *view, const char *scratch)
{
    pid_t child = fork();
    if (child == 0)
        _exit(!can_mount(view->needs_users) ||
              private_view_enter(view, scratch, "", &(struct error){0}) < 0);
    return has_succeeded(child);
}

bool private_view_covers(const char *path)
{
    for (size_t i = 0; i < covered_count; i++)
        if (covered[i].is_project && file_tree_is_within(path, covered[i].path))
            return true;
    return false;
}

const char *private_view_find_root(const char *path)
{
    for (size_t i = covered_count; i-- > 0;)
        if (!covered[i].is_system_data && file_tree_is_within(path, covered[i].path))
            return covered[i].path;
    return NULL;
}

/* No symbolic link or mount is followed, so nothing outside the view can be deleted. */
bool private_view_hide(const char *path)
{
    const char *root = private_view_find_root(path);
    if (!root || !path[strlen(root)])
        return false;
    char *relative = memory_copy_text(path + strlen(root) + 1);
    int top = open(root, O_PATH | O_DIRECTORY | O_CLOEXEC);
    int parent = file_tree_open(top, dirname(relative), O_DIRECTORY);
    bool is_hidden = parent >= 0 && unlinkat(parent, strrchr(path, '/') + 1, 0) == 0;
    kernel_close(&parent);
    kernel_close(&top);
    free(relative);
    return is_hidden;
}

void private_view_each_change(void (*visit)(void *context, const char *path), void *context)
{
    for (size_t i = 0; i < covered_count; i++) {
        char upper[NAME_BYTES], path[PATH_MAX], *roots[] = {upper, NULL};
        if (covered[i].upper < 0)
            continue;
        int length = snprintf(upper, sizeof(upper), "/proc/self/fd/%d/.", covered[i].upper);
        FTS *walk = memory_must(fts_open(roots, FTS_PHYSICAL | FTS_NOCHDIR, NULL));
        for (const FTSENT *entry; (entry = fts_read(walk));) {
            snprintf(path, sizeof(path), "%s%s", covered[i].path, entry->fts_path + length);
            if (entry->fts_info == FTS_F)
                visit(context, path);
        }
        fts_close(walk);
    }
}
