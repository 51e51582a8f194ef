#include "chaos/process/private_view.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <glob.h>
#include <libgen.h>
#include <limits.h>
#include <linux/capability.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "chaos/process/host_sockets.h"
#include "chaos/process/offline.h"
#include "chaos/process/outside_links.h"
#include "chaos/process/reach.h"
#include "chaos/process/real_mounts.h"
#include "chaos/process/tree_copy.h"
#include "chaos/process/view_layers.h"
#include "chaos/process/view_originals.h"
#include "chaos/process/view_results.h"
#include "chaos/process/write_limit.h"
#include "proxy/base/array.h"
#include "proxy/base/file_tree.h"
#include "proxy/base/kernel.h"
#include "proxy/base/subordinate.h"
#include "proxy/base/text_file.h"

enum { PROJECT_ENTRIES = 10000, PROJECT_BYTES = 8 << 20, OTHER_ENTRIES = 2000 };

/* These directories are private by now. Each comes after those that contain it. */
static struct covered_root {
    char *path;
    bool is_project, is_system_data;
} *covered;
static size_t covered_count;
static glob_t service_directories; /* such as /var/lib/redis, if the view covers them */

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

void private_view_free(struct private_view *view)
{
    for (size_t i = 0; i < view->count; i++) {
        free(view->roots[i].path);
        free(view->roots[i].copy);
        tree_snapshot_free(&view->roots[i].snapshot);
    }
    text_free(&view->removable);
    text_free(&view->targets);
    text_free(&view->volumes);
    text_free(&view->allowed);
    view->count = 0;
}

/* ---- the namespaces -------------------------------------------------------------------------- */

[[nodiscard]]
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

/* A root of its own would make a target a mount point, so it gets one only if no overlay has it. */
[[nodiscard]]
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
        if (nearest && !real_mounts_exist_below(nearest, view->results))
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

static bool may_hold_data(const char *path)
{
    struct stat status;
    return fnmatch("/@(.|..|dev|proc|run|sys)", path, FNM_EXTMATCH) != 0 &&
           lstat(path, &status) == 0 && S_ISDIR(status.st_mode);
}

static void add_system_roots(struct private_view *view)
{
    glob_t found = {0};
    glob("{/*,/dev/shm,/run/media}", GLOB_BRACE | GLOB_PERIOD, NULL, &found);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        const char *path = found.gl_pathv[i];
        if (!may_hold_data(path) || is_in_root(view, path))
            continue;
        add_root(view, path, false, 0);
        for (size_t k = 0; k < view->count; k++)
            view->roots[k].is_system_data |= strcmp(view->roots[k].path, path) == 0;
    }
    globfree(&found);
    glob("{/var/lib,/var/db,/var/opt,/var/local,/usr/local/var}/*", GLOB_BRACE | GLOB_ONLYDIR, NULL,
         &service_directories);
}

/* An ordinary user may own a directory such as /var/lib/store, but not its parents. */
static void list_writable_system_directories(struct text *list)
{
    glob_t found = {0};
    glob("{/etc,/opt,/srv,/usr,/usr/local,/var,/var/lib}/{*,*/*}",
         GLOB_BRACE | GLOB_ONLYDIR | GLOB_NOSORT, NULL, &found);
    for (size_t i = 0; i < found.gl_pathc; i++)
        if (!real_mounts_may_block(found.gl_pathv[i]) && access(found.gl_pathv[i], W_OK) == 0)
            text_append(list, "%s%c", found.gl_pathv[i], '\0');
    globfree(&found);
}

static struct view_layers_plan plan_layers(const struct private_view *view)
{
    struct view_layers_plan plan = {0};
    text_append(&plan.separate, "%s%c", view->results, '\0');
    text_append_bytes(&plan.writable, text_get(&view->targets), view->targets.length);
    for (size_t i = 0; i < view->count; i++) {
        const struct private_root *root = &view->roots[i];
        text_append(&plan.separate, "%s%c", root->path, '\0');
        text_append(&plan.writable, "%s%c", root->path, '\0');
        for (size_t k = 1; k < root->snapshot.count; k++)
            if (S_ISDIR(root->snapshot.entries[k].mode))
                text_append(&plan.writable, "%s/%s%c", root->path, root->snapshot.entries[k].path,
                            '\0');
    }
    if (view->guards_system_data && subordinate_is_in_namespace())
        list_writable_system_directories(&plan.writable);
    return plan;
}

/* Copies a project into the scratch directory. Returns a descriptor or -errno. */
[[nodiscard]]
static int copy_project(const struct private_view *view, size_t index)
{
    const char *path = view->roots[index].path;
    char name[TEXT_DECIMAL_MAX];
    text_format_decimal((int64_t)index, name);
    if (!path[1] || !tree_fits(path, view->results, tree_copy_max, &(struct tree_size){0}))
        return -EFBIG;
    /* The user could not delete the files that we give away in a user namespace. */
    int code = tree_copy(path, name, view->results, !subordinate_is_in_namespace());
    if (code < 0)
        return code;
    int fd = open(name, O_PATH | O_DIRECTORY | O_CLOEXEC);
    return fd < 0 ? -errno : fd;
}

/* Sets `copy` unless layers are to cover the project. A copy is better than layers around mounts,
 * because all of its directories can be removed. */
[[nodiscard]]
static int copy_project_if_needed(const struct private_view *view, size_t index, int original,
                                  int *copy)
{
    const char *path = view->roots[index].path;
    bool has_mounts = real_mounts_exist_below(path, view->results);
    bool allows_layers = path[1] && view_layers_can_replace();
    if (allows_layers && !has_mounts && view_layers_can_overlay(original))
        return 0;
    int fd = copy_project(view, index);
    if (fd == -EFBIG && allows_layers && has_mounts)
        return 0;
    if (fd < 0)
        return fd;
    *copy = fd;
    return 0;
}

/* `fd` is the private version of the root. */
static void restore(struct private_view *view, const struct private_root *root, int fd)
{
    bool is_restored = tree_snapshot_restore(&root->snapshot, fd);
    view->is_inexact |= root->is_project && !is_restored;
}

static bool snapshots_miss_change(const struct private_view *view)
{
    for (size_t i = 0; i < view->count; i++) {
        const struct private_root *root = &view->roots[i];
        if (root->is_project &&
            tree_snapshot_misses_change(&root->snapshot, root->path, view->results))
            return true;
    }
    return false;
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
    if (view->is_closed)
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
        (void)view_layers_bind(fd, text_get(&path), 0);
        text_free(&path);
        close(fd);
    }
}

/* A snapshot lists nothing in the system's directories or in a mount. */
static void share_unlisted_sockets(const struct private_root *root, int original)
{
    struct text table = {0};
    size_t length = strlen(root->path);
    (void)text_file_read("/proc/self/net/unix", SIZE_MAX / 2, &table, NULL);
    for (char *rest = table.data; rest;) {
        const char *path = strchr(strsep(&rest, "\n"), '/');
        struct stat real;
        if (!path || !file_tree_is_within(path, root->path) || !path[length])
            continue;
        int fd = openat(original, path + length + 1, O_PATH | O_NOFOLLOW | O_CLOEXEC);
        bool is_socket = fd >= 0 && fstat(fd, &real) == 0 && S_ISSOCK(real.st_mode);
        if (is_socket) {
            mknod(path, S_IFSOCK | 0600, 0); /* A copy lacks the mount point. */
            (void)view_layers_bind(fd, path, 0);
        }
        kernel_close(&fd);
    }
    text_free(&table);
}

[[nodiscard]]
static int cover_root(struct private_view *view, const struct view_layers_plan *plan,
                      const struct private_root *root, int original, int copy)
{
    int code = copy >= 0 ? view_layers_bind(copy, root->path, 0)
                         : view_layers_cover(plan, original, root->path);
    if (code < 0)
        return code;
    int fd = open(root->path, O_PATH | O_DIRECTORY | O_CLOEXEC);
    restore(view, root, fd);
    kernel_close(&fd);
    ARRAY_APPEND(covered, covered_count,
                 (struct covered_root){memory_copy_text(root->path), root->is_project,
                                       root->is_system_data});
    if (view->is_offline)
        return 0;
    share_channels(view, root, original);
    bool has_mounts = copy < 0 && real_mounts_exist_below(root->path, view->results);
    if (!view->is_closed && (root->is_system_data || has_mounts))
        share_unlisted_sockets(root, original);
    return 0;
}

/* Everything is opened and copied first, because each mount hides the paths below it. */
[[nodiscard]]
static int cover_roots(struct private_view *view, const char **failed)
{
    int copies[PRIVATE_VIEW_ROOTS], originals[PRIVATE_VIEW_ROOTS], code = 0;
    struct view_layers_plan plan = plan_layers(view);
    size_t count = view->count;
    for (size_t i = 0; i < count; i++) {
        originals[i] = open(view->roots[i].path, O_PATH | O_DIRECTORY | O_CLOEXEC);
        copies[i] = -1;
        if (originals[i] < 0 && (errno == EMFILE || view->roots[i].is_project))
            code = -errno;
        if (code == 0 && view->roots[i].is_project)
            code = copy_project_if_needed(view, i, originals[i], &copies[i]);
    }
    for (size_t i = 0; i < count; i++) {
        const struct private_root *root = &view->roots[i];
        /* A root may be gone, or newer than the snapshot of the one that contains it. */
        bool exists = root->is_project || (originals[i] >= 0 && access(root->path, F_OK) == 0);
        if (code == 0 && exists) {
            code = cover_root(view, &plan, root, originals[i], copies[i]);
            *failed = code < 0 ? root->path : *failed;
        }
        kernel_close(&copies[i]);
        kernel_close(&originals[i]);
    }
    text_free(&plan.separate);
    text_free(&plan.writable);
    return code;
}

/* `sockets` is NULL unless the view closes the process. After an error, `failed` may be set to the
 * directory that has caused it. */
[[nodiscard]]
static int cover(struct private_view *view, struct host_sockets *sockets, const char **failed)
{
    int code = real_mounts_read(view->is_closed);
    if (code == 0 && sockets)
        code = host_sockets_find(view, sockets);
    code = code ?: view_layers_begin(view->is_closed) ?: add_link_targets(view);
    if (code < 0)
        return code;
    if (view->guards_system_data)
        add_system_roots(view);
    if (view->count == PRIVATE_VIEW_ROOTS)
        return -EMLINK;
    int results = open(view->results, O_PATH | O_DIRECTORY | O_CLOEXEC);
    int cache = view->cache ? open(view->cache, O_PATH | O_DIRECTORY | O_CLOEXEC) : -1;
    view_originals_open(&view->volumes);
    code = cover_roots(view, failed);
    if (cache >= 0)
        (void)view_layers_bind(cache, view->cache, MS_REC);
    if (code == 0)
        code = view->moves_results ? view_results_mount_aside(results, view->results)
                                   : view_layers_bind(results, view->results, MS_REC);
    kernel_close(&results);
    kernel_close(&cache);
    if (code == 0 && sockets && (code = host_sockets_cover_run(view, sockets)) < 0)
        *failed = "/run";
    if (code == 0 && view->guards_system_data && (code = view_layers_cover_top()) < 0)
        *failed = "the root directory";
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
[[nodiscard]]
static int move_to_copies(struct private_view *view, const char *scratch, const char *commands)
{
    for (size_t i = 0; i < view->count; i++) {
        struct private_root *root = &view->roots[i];
        struct text copy = {0};
        if (!root->is_project)
            continue;
        int fd = copy_project(view, i);
        if (fd < 0)
            return fd;
        restore(view, root, fd);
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
    if (closes && view->count)
        view->guards_system_data = true;
    char *work = realpath(".", NULL);
    bool mounts = can_mount(view->needs_users);
    struct host_sockets sockets = {0};
    int code = !work || (mounts && !enter_namespaces(view->needs_users)) ||
                       mkdir(scratch, 0755) < 0 || chdir(scratch) < 0
                   ? -errno
                   : 0;
    if (code == 0 && closes && !mounts)
        code = -EPERM;
    const char *failed = "the project";
    view->is_inexact |= snapshots_miss_change(view);
    if (code == 0)
        code = mounts ? cover(view, closes ? &sockets : NULL, &failed)
                      : move_to_copies(view, scratch, commands);
    /* The results may lie in the project, where the user's tools would find the staged copies. */
    if (code == 0 && mounts && mount("tmpfs", scratch, "tmpfs", 0, "mode=755") < 0)
        code = -errno;
    if (code == 0 && view->volumes.length)
        code = view_originals_mount(scratch);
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
    if (code < 0)
        return error_set(error, code, "%s cannot be covered, so nothing was started: %s", failed,
                         strerror(-code));
    return 0;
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
[[nodiscard]]
static int open_private_parent(const char *path)
{
    const char *root = private_view_find_root(path);
    const char *layer = view_layers_find(path);
    if (layer && (!root || file_tree_is_within(layer, root)))
        root = layer;
    if (!root || !path[strlen(root)])
        return -1;
    char *relative = memory_copy_text(path + strlen(root) + 1);
    int top = open(root, O_PATH | O_DIRECTORY | O_CLOEXEC);
    int parent = file_tree_open(top, dirname(relative), O_DIRECTORY);
    kernel_close(&top);
    free(relative);
    return parent;
}

bool private_view_hide(const char *path)
{
    int parent = open_private_parent(path);
    bool is_hidden = parent >= 0 && unlinkat(parent, strrchr(path, '/') + 1, 0) == 0;
    kernel_close(&parent);
    return is_hidden;
}

bool private_view_hide_tree(const char *path)
{
    if (private_view_hide(path))
        return true;
    const char *name = strrchr(path, '/') + 1;
    int parent = open_private_parent(path);
    bool is_hidden = parent >= 0 && file_tree_empty(parent, name) == 0 &&
                     unlinkat(parent, name, AT_REMOVEDIR) == 0;
    kernel_close(&parent);
    return is_hidden;
}

struct change_visitor {
    void (*visit)(void *context, const char *path);
    void *context;
};

/* Elsewhere in the system's directories, a launcher has probably installed software. */
static void visit_if_data(void *argument, const char *path)
{
    const struct change_visitor *visitor = argument;
    bool counts = private_view_find_root(path) != NULL;
    for (size_t i = 0; i < service_directories.gl_pathc; i++)
        counts |= file_tree_is_within(path, service_directories.gl_pathv[i]);
    if (counts)
        visitor->visit(visitor->context, path);
}

void private_view_each_change(void (*visit)(void *context, const char *path), void *context)
{
    view_layers_each_change(visit_if_data, &(struct change_visitor){visit, context});
}
