#include "chaos/run/directory.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pwd.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/image/results.h"
#include "chaos/process/results_name.h"
#include "chaos/process/view_results.h"
#include "proxy/base/file_tree.h"
#include "proxy/base/inherit.h"
#include "proxy/base/kernel.h"
#include "proxy/base/plain.h"
#include "proxy/base/safe_path.h"
#include "proxy/base/text.h"
#include "proxy/base/text_file.h"

#define ELSEWHERE "; use --out DIR to write elsewhere"
#define IGNORE_FILE ".gitignore"
#define IGNORE_TEXT "# Sever has created this file.\n*\n"

enum { FRESH_ATTEMPTS = 10000 };

/* Returns whether the directory has no entry except this one, which may be "". */
static bool has_only(const char *path, const char *name)
{
    DIR *directory = opendir(path);
    bool empty = directory != NULL;
    for (struct dirent *entry; directory && (entry = readdir(directory));)
        empty &= strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0 ||
                 strcmp(entry->d_name, name) == 0;
    if (directory)
        closedir(directory);
    return empty;
}

/* Returns a path to the open directory that stays valid if a parent is renamed. */
static const char *own_path(int fd, char buffer[64])
{
    snprintf(buffer, 64, "/proc/self/fd/%d/.", fd);
    return buffer;
}

/* A file system that has no locks is used without one. */
int directory_lock(int fd, const char *shown, struct error *error)
{
    if (fd < 0 || flock(fd, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK)
        return fd;
    close(fd);
    return error_set_at(error, -EEXIST, shown, "another sever command is using this directory");
}

[[nodiscard]]
static int make_searchable(const char *path, struct error *error)
{
    bool made = false;
    int fd = safe_path_make_directory(path, &made, error);
    if (fd >= 0 && made)
        inherit_allow_search(fd, ".");
    return fd;
}

/* Works like make_searchable, but also creates the missing parents. */
/* NOLINTNEXTLINE(misc-no-recursion): The path is shorter in each call. */
[[nodiscard]]
static int make_with_parents(const char *path, struct error *error)
{
    size_t length = strlen(path);
    while (length > 0 && path[length - 1] == '/')
        length--;
    const char *slash = memrchr(path, '/', length);
    int fd = make_searchable(path, &(struct error){0});
    if (fd >= 0)
        return fd;
    if (fd == -ENOENT && slash) {
        char *parent = memory_must(strndup(path, (size_t)(slash - path)));
        fd = make_with_parents(parent, &(struct error){0});
        kernel_close(&fd);
        free(parent);
    }
    return make_searchable(path, error);
}

[[nodiscard]]
static int make_given(const char *wanted, char **shown, struct error *error)
{
    char own[64];
    *shown = memory_copy_text(wanted);
    int fd = directory_lock(make_with_parents(wanted, error), wanted, error);
    if (fd != -ENOTDIR && (fd < 0 || has_only(own_path(fd, own), "")))
        return fd;
    kernel_close(&fd);
    return error_set_at(error, -EEXIST, wanted, "already exists: choose a new or empty directory");
}

/* Root yields to the user who has called sudo, and to the owner of the project. */
static bool yields_to(uid_t owner)
{
    struct stat project;
    if (geteuid() != 0)
        return owner == 0;
    return owner != 0 && (owner == strtoul(getenv("SUDO_UID") ?: "0", NULL, 10) ||
                          (stat(".", &project) == 0 && owner == project.st_uid));
}

struct directory_results directory_choose_results(void)
{
    struct directory_results results = {"./" RESULTS_NAME};
    struct stat status;
    if (lstat(results.path, &status) == 0 && S_ISDIR(status.st_mode) && yields_to(status.st_uid))
        snprintf(results.path, sizeof(results.path), "./" RESULTS_NAME_OF_USER "%u", geteuid());
    return results;
}

/* An existing file is left alone, and the run does not depend on this one. */
static void ignore_in_git(int results_fd)
{
    int fd = openat(results_fd, IGNORE_FILE, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
    if (fd >= 0 && dprintf(fd, IGNORE_TEXT) < 0)
        unlinkat(results_fd, IGNORE_FILE, 0);
    kernel_close(&fd);
}

/* We must own this directory. In a shared one, another user could have created it. */
[[nodiscard]]
static int open_results(const char *path, struct error *error)
{
    struct error cause = {0};
    if (mkdir(path, 0755) < 0 && errno != EEXIST)
        return error_set_at(error, -errno, path, "%s" ELSEWHERE, strerror(errno));
    int parent = safe_path_open_directory(AT_FDCWD, path, &cause);
    if (parent < 0)
        return error_set_at(error, parent, cause.place, "%s" ELSEWHERE, cause.message);
    ignore_in_git(parent);
    return parent;
}

/* Removes the directory unless it has more than Sever's own file for Git. */
static void remove_results(const char *path)
{
    char own[64];
    struct text content = {0};
    int fd = safe_path_open_directory(AT_FDCWD, path, &(struct error){0});
    if (fd >= 0 && has_only(own_path(fd, own), IGNORE_FILE))
        (void)text_file_read_beneath(fd, path, IGNORE_FILE, sizeof(IGNORE_TEXT), &content,
                                     &(struct error){0});
    bool was_ignored =
        strcmp(text_get(&content), IGNORE_TEXT) == 0 && unlinkat(fd, IGNORE_FILE, 0) == 0;
    if (rmdir(path) < 0 && was_ignored) /* Another run has just begun. */
        ignore_in_git(fd);
    kernel_close(&fd);
    text_free(&content);
}

[[nodiscard]]
static int make_fresh(const char *name, char **shown, struct error *error)
{
    const struct directory_results results = directory_choose_results();
    int parent = open_results(results.path, error);
    int code = parent < 0 ? parent : -EEXIST;
    for (int attempt = 1; attempt < FRESH_ATTEMPTS && code == -EEXIST; attempt++) {
        struct text path = {0};
        const size_t skipped = strlen(results.path) + 1;
        text_append(&path, "%s/%s", results.path, name);
        if (attempt > 1)
            text_append(&path, ".%d", attempt);
        const char *own = text_get(&path) + skipped;
        code =
            mkdirat(parent, own, 0755) < 0 ? -errno : safe_path_open_directory(parent, own, error);
        code = directory_lock(code, own, NULL);
        if (code >= 0 && inherit_allow_search(code, "."))
            inherit_allow_search(parent, "."); /* The same umask has closed it. */
        if (code >= 0)
            *shown = memory_copy_text(text_get(&path));
        else if (code != -EEXIST)
            error_set_at(error, code, text_get(&path), "%s" ELSEWHERE, strerror(-code));
        text_free(&path);
    }
    kernel_close(&parent);
    return code == -EEXIST
               ? error_set_at(error, code, results.path,
                              "has no unused name left for this run: remove old results")
               : code;
}

int directory_make(const char *wanted, const char *name, char **shown, char **absolute,
                   struct error *error)
{
    char own[64];
    int fd = wanted ? make_given(wanted, shown, error) : make_fresh(name, shown, error);
    if (fd < 0)
        return fd;
    char resolved[PATH_MAX];
    *absolute = realpath(own_path(fd, own), resolved) ? view_results_to_real(resolved) : NULL;
    if (*absolute) {
        image_results_note(*absolute);
        return fd;
    }
    close(fd);
    return error_set_at(error, -errno, *shown, "%s", strerror(errno));
}

int directory_set_aside(int fd, const char *name, struct error *error)
{
    struct dirent **entries = NULL;
    int count = scandirat(fd, ".", &entries, NULL, NULL);
    int aside = count < 0 || mkdirat(fd, name, 0755) < 0
                    ? -errno
                    : safe_path_open_directory(fd, name, error);
    int code = aside < 0 ? aside : 0;
    for (int i = 0; i < count; i++) {
        const char *entry = entries[i]->d_name;
        if (code == 0 && strcmp(entry, ".") != 0 && strcmp(entry, "..") != 0 &&
            renameat(fd, entry, aside, entry) < 0)
            code = -errno;
        free(entries[i]);
    }
    free(entries);
    if (code == 0)
        return aside;
    kernel_close(&aside);
    return error_set_at(error, code, name, "cannot move the run's files: %s", strerror(-code));
}

/* Removing the last directory in ./sever-results also removes that parent. */
void directory_discard(int fd, const char *absolute, bool keep)
{
    const char *slash = strrchr(absolute, '/');
    struct text parent = {0};
    (void)file_tree_empty(fd, ".");
    if (keep || rmdir(absolute) < 0)
        return;
    text_append(&parent, "%.*s", (int)(slash - absolute), absolute);
    slash = strrchr(text_get(&parent), '/');
    if (slash && results_name_matches(slash + 1))
        remove_results(text_get(&parent));
    text_free(&parent);
}

static bool is_closed_to(const char *path, const struct passwd *user)
{
    struct stat status;
    return stat(path, &status) == 0 &&
           !(status.st_mode & (status.st_uid == user->pw_uid   ? S_IXUSR
                               : status.st_gid == user->pw_gid ? S_IXGRP
                                                               : S_IXOTH));
}

void directory_print_if_closed(const char *absolute, const char *user)
{
    char buffer[4096];
    struct passwd entry, *found = NULL;
    if (geteuid() != 0 || getpwnam_r(user, &entry, buffer, sizeof(buffer), &found) || !found ||
        found->pw_uid == 0)
        return;
    bool closed = false;
    for (const char *end = absolute; *end && !closed;) {
        end = strchrnul(end + 1, '/');
        char *parent = memory_must(strndup(absolute, (size_t)(end - absolute)));
        char *shown = plain_copy(parent, PLAIN_LINE);
        if ((closed = is_closed_to(parent, found)))
            fprintf(stderr,
                    "sever: the nodes run as %s, who has no permission to enter %s: run sever in a "
                    "directory that everyone can enter, such as /tmp\n",
                    found->pw_name, shown);
        free(shown);
        free(parent);
    }
}

bool directory_holds(const char *directory, const char *name)
{
    struct text path = {0};
    text_append(&path, "%s/%s", directory, name);
    bool found = access(text_get(&path), F_OK) == 0;
    text_free(&path);
    return found;
}

int directory_of_file(const char *file, char **directory, struct error *error)
{
    char *path = realpath(file, NULL);
    if (!path)
        return error_set_at(error, -errno, file, "%s", strerror(errno));
    char *slash = strrchr(path, '/');
    slash[slash == path] = '\0';
    *directory = path;
    return 0;
}

void directory_append_slug(const char *text, struct text *out)
{
    size_t begin = out->length;
    bool gap = false;
    for (const char *at = text; *at; at++) {
        unsigned char byte = (unsigned char)*at;
        bool plain = byte < 128 && (isalnum(byte) || byte == '_' || byte == '.');
        if (plain && (out->length > begin || byte != '.')) { /* A name must not begin with a dot. */
            if (gap && out->length > begin)
                text_append(out, "-");
            text_append_bytes(out, at, 1);
            gap = false;
        } else {
            gap = true;
        }
    }
    if (out->length == begin)
        text_append(out, "experiment");
}
