#include "chaos/process/host_sockets.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/process/private_run.h"
#include "chaos/process/private_view.h"
#include "chaos/process/reach.h"
#include "chaos/process/real_mounts.h"
#include "chaos/process/view_layers.h"
#include "proxy/base/array.h"
#include "proxy/base/file_tree.h"
#include "proxy/base/kernel.h"
#include "proxy/base/text_file.h"

#define LINKS "/run/.sever"
enum { LINK_BYTES = 64, SEARCHED_ENTRIES_MAX = 500 };

/* ---- finding them ---------------------------------------------------------------------------- */

static void add_open_socket(void *context, const char *path, int fd)
{
    struct host_sockets *sockets = context;
    for (size_t i = 0; i < sockets->count; i++)
        if (strcmp(sockets->items[i].path, path) == 0)
            return;
    int kept = reach_allows_socket(path) ? fcntl(fd, F_DUPFD_CLOEXEC, 0) : -1;
    ARRAY_APPEND(sockets->items, sockets->count,
                 (struct host_socket){memory_copy_text(path), kept});
}

static void add_if_socket(struct host_sockets *sockets, const char *path)
{
    char real[PATH_MAX];
    struct stat status;
    if (stat(path, &status) < 0 || !S_ISSOCK(status.st_mode) || !realpath(path, real))
        return;
    int fd = open(real, O_PATH | O_CLOEXEC);
    if (fd >= 0)
        add_open_socket(sockets, real, fd);
    kernel_close(&fd);
}

static void add_from_snapshot(const struct private_root *root, struct host_sockets *sockets)
{
    for (size_t i = 0; i < root->snapshot.count; i++) {
        const struct tree_snapshot_entry *entry = &root->snapshot.entries[i];
        struct text path = {0};
        if (!S_ISSOCK(entry->mode))
            continue;
        text_append(&path, "%s/%s", root->path, entry->path);
        add_if_socket(sockets, text_get(&path));
        text_free(&path);
    }
}

struct search {
    struct host_sockets *sockets;
    char **directories; /* This is a queue, so that the upper levels come first. */
    size_t directory_count, entry_count;
};

static void search_directory(struct search *search, const char *directory)
{
    DIR *list = opendir(directory);
    struct text path = {0};
    if (!list)
        return;
    for (const struct dirent *entry;
         search->entry_count++ < SEARCHED_ENTRIES_MAX && (entry = readdir(list));) {
        text_clear(&path);
        text_append(&path, "%s/%s", directory[1] ? directory : "", entry->d_name);
        if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0 ||
            real_mounts_find(path.data))
            continue;
        if (entry->d_type == DT_SOCK || entry->d_type == DT_UNKNOWN)
            add_if_socket(search->sockets, path.data);
        if (entry->d_type == DT_DIR)
            ARRAY_APPEND(search->directories, search->directory_count, memory_copy_text(path.data));
    }
    closedir(list);
    text_free(&path);
}

/* Searches the first entries of a tree, without entering other mounts. */
static void add_from_tree(struct host_sockets *sockets, const char *top)
{
    struct search search = {.sockets = sockets};
    search_directory(&search, top);
    for (size_t i = 0; i < search.directory_count; i++) {
        if (search.entry_count < SEARCHED_ENTRIES_MAX)
            search_directory(&search, search.directories[i]);
        free(search.directories[i]);
    }
    free(search.directories);
}

/* A container gets another one's socket as a mount, or in a volume. Overlays are left out, because
 * a host may have hundreds of them as the roots of its containers. */
static void add_from_mounts(struct host_sockets *sockets)
{
    const struct real_mount *real;
    for (size_t i = 0; (real = real_mounts_at(i)); i++) {
        if (real->kind == REAL_MOUNT_FIXED || real_mounts_may_block(real->path))
            continue;
        add_if_socket(sockets, real->path);
        if (real->kind == REAL_MOUNT_LOCAL)
            add_from_tree(sockets, real->path);
    }
}

static void add_from_usual_places(struct host_sockets *sockets)
{
    glob_t found = {0};
    glob("{/tmp,/var/tmp,/var/lib/*}/{*,.s.*}", GLOB_BRACE | GLOB_NOSORT, NULL, &found);
    for (size_t i = 0; i < found.gl_pathc; i++)
        add_if_socket(sockets, found.gl_pathv[i]);
    globfree(&found);
    for (const char *const *directory = reach_lookup_directories; *directory; directory++)
        add_from_tree(sockets, *directory);
}

/* The kernel's table lacks the servers of other network namespaces, and the directory to which a
 * socket's path is relative. */
[[nodiscard]]
static int add_bound_sockets(struct host_sockets *sockets)
{
    struct text table = {0};
    int code = text_file_read("/proc/self/net/unix", SIZE_MAX / 2, &table, NULL);
    for (char *rest = table.data; code == 0 && rest;) {
        const char *line = strsep(&rest, "\n");
        char path[ADDRESS_TEXT_MAX];
        if (sscanf(line, "%*s %*s %*s %*s %*s %*s %*s %127[^\n]", path) == 1 && *path == '/')
            add_if_socket(sockets, path);
    }
    text_free(&table);
    return code;
}

int host_sockets_find(const struct private_view *view, struct host_sockets *sockets)
{
    char *allowed = memory_copy_text(text_get(&view->allowed));
    for (char *rest = allowed, *line; (line = strsep(&rest, "\n"));)
        if (*line == '/')
            add_if_socket(sockets, line);
    free(allowed);
    for (size_t i = 0; i < view->count; i++)
        add_from_snapshot(&view->roots[i], sockets);
    add_from_mounts(sockets);
    add_from_usual_places(sockets);
    return add_bound_sockets(sockets);
}

void host_sockets_free(struct host_sockets *sockets)
{
    for (size_t i = 0; i < sockets->count; i++) {
        free(sockets->items[i].path);
        kernel_close(&sockets->items[i].fd);
    }
    free(sockets->items);
    *sockets = (struct host_sockets){0};
}

/* ---- replacing them -------------------------------------------------------------------------- */

static bool is_in_private_run(const char *path)
{
    struct stat run, parent;
    char *directory = memory_must(strndup(path, (size_t)(basename(path) - path)));
    bool is_inside =
        stat("/run", &run) == 0 && stat(directory, &parent) == 0 && run.st_dev == parent.st_dev;
    free(directory);
    return is_inside;
}

/* A copy of the project has no sockets. */
static bool is_missing_from_project(const char *path)
{
    return private_view_covers(path) && lstat(path, &(struct stat){0}) < 0 && errno == ENOENT;
}

[[nodiscard]]
static int place_link(const char *link, const char *path)
{
    if (is_in_private_run(path) || is_missing_from_project(path) || private_view_hide(path))
        return symlink(link, path) < 0 ? -errno : 0;
    int fd = open(link, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    int code = fd < 0 ? -errno : private_run_bind(fd, path);
    kernel_close(&fd);
    return code;
}

[[nodiscard]]
static int replace_socket(const struct host_socket *socket, size_t number)
{
    char link[LINK_BYTES], target[LINK_BYTES];
    snprintf(link, sizeof(link), LINKS "/%zu", number);
    snprintf(target, sizeof(target), LINKS "/%zu.sock", number);
    if (mknod(target, S_IFSOCK, 0) < 0 || chmod(target, 0666) < 0 || symlink(target, link) < 0)
        return -errno;
    int code = socket->fd < 0 ? 0 : private_run_bind(socket->fd, target);
    code = code ?: place_link(link, socket->path);
    if (code == 0)
        reach_watch_socket(socket->path, link);
    /* The cluster cannot reach a socket that has vanished, or that even we cannot look up. */
    return code == -ENOENT || code == -EACCES ? 0 : code;
}

int host_sockets_cover_run(const struct private_view *view, struct host_sockets *sockets)
{
    return private_run_enter(view, add_open_socket, sockets);
}

int host_sockets_replace(const struct private_view *view, struct host_sockets *sockets)
{
    const struct text *exposed = view_layers_list_exposed();
    int code = 0;
    for (size_t at = 0; at < exposed->length; at += strlen(exposed->data + at) + 1)
        add_from_tree(sockets, exposed->data + at);
    if (mkdir(LINKS, 0755) < 0 && errno != EEXIST)
        return -errno;
    if (mount("tmpfs", LINKS, "tmpfs", MS_STRICTATIME, "mode=755") < 0)
        return -errno;
    for (size_t i = 0; code == 0 && i < sockets->count; i++)
        if (!file_tree_is_within(sockets->items[i].path, view->results))
            code = replace_socket(&sockets->items[i], i);
    return code;
}
