/* Theory of operation. The directory itself is locked with flock, so no lock file remains and no
 * lock outlives its process. A killed severd leaves its temporary directory behind. The user's next
 * severd removes unlocked directories that have the expected name and mode. (A directory that the
 * user specified has another mode, because its pages must stay.) Directories younger than
 * ORPHAN_AGE_S are kept, because another severd may be about to lock them. */
#include "proxy/daemon/directory.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proxy/base/monotonic.h"
#include "proxy/base/safe_path.h"

#define TEMPORARY_PREFIX "severd-"
#define TEMPORARY_NAME TEMPORARY_PREFIX "XXXXXX"
#define PAGE_SUFFIX ".clock"
enum { ORPHAN_AGE_S = 60, TEMPORARY_MODE = 0711 };

[[nodiscard]]
static int fail(const char *path, struct error *error)
{
    return error_set_at(error, -errno, "--run-dir", "%s: %s", path, strerror(errno));
}

/* --- directories that a killed severd left behind --- */

static bool ends_with(const char *text, const char *end)
{
    size_t length = strlen(text), end_length = strlen(end);
    return length >= end_length && strcmp(text + length - end_length, end) == 0;
}

static bool is_orphan(int fd)
{
    struct stat status;
    return fstat(fd, &status) == 0 && status.st_uid == geteuid() &&
           (status.st_mode & 07777) == TEMPORARY_MODE &&
           status.st_mtime + ORPHAN_AGE_S < wall_now_ns() / (int64_t)NS_PER_S &&
           flock(fd, LOCK_EX | LOCK_NB) == 0;
}

/* Removes the clock pages in the directory `fd`, and closes `fd`. */
static void remove_pages(int fd)
{
    DIR *pages = fdopendir(fd);
    if (!pages) {
        close(fd);
        return;
    }
    for (struct dirent *page; (page = readdir(pages));) {
        if (ends_with(page->d_name, PAGE_SUFFIX))
            unlinkat(dirfd(pages), page->d_name, 0);
    }
    closedir(pages);
}

static void remove_orphan(int parent, const char *name)
{
    int fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0)
        return;
    if (!is_orphan(fd)) {
        close(fd);
        return;
    }
    remove_pages(fd);
    unlinkat(parent, name, AT_REMOVEDIR); /* A directory that has other files is kept. */
}

static void remove_orphans(const char *path)
{
    DIR *parent = opendir(path);
    if (!parent)
        return;
    for (struct dirent *entry; (entry = readdir(parent));) {
        if (strncmp(entry->d_name, TEMPORARY_PREFIX, strlen(TEMPORARY_PREFIX)) == 0 &&
            strlen(entry->d_name) == strlen(TEMPORARY_NAME))
            remove_orphan(dirfd(parent), entry->d_name);
    }
    closedir(parent);
}

/* --- this process's directory --- */

static bool make_below(struct directory *directory, const char *parent)
{
    remove_orphans(parent);
    snprintf(directory->path, sizeof(directory->path), "%s/" TEMPORARY_NAME, parent);
    directory->made = mkdtemp(directory->path) != NULL;
    return directory->made;
}

/* A container whose files are read-only still has /dev/shm. */
[[nodiscard]]
static int make_temporary(struct directory *directory, struct error *error)
{
    if (make_below(directory, "/tmp") || (errno == EROFS && make_below(directory, "/dev/shm")))
        return 0;
    return fail(directory->path, error);
}

[[nodiscard]]
static int make_given(struct directory *directory, const char *given, struct error *error)
{
    char own[64];
    struct error reason = {0};
    int directory_fd = safe_path_make_directory(given, &directory->made, &reason);
    if (directory_fd < 0)
        return error_set_at(error, directory_fd, "--run-dir", "%s: %s", given, reason.message);
    snprintf(own, sizeof(own), "/proc/self/fd/%d/.", directory_fd);
    bool usable = realpath(own, directory->path) && access(directory->path, W_OK | X_OK) == 0;
    int result = usable ? 0 : fail(given, error);
    close(directory_fd);
    return result;
}

[[nodiscard]]
static int lock(struct directory *directory, struct error *error)
{
    struct error reason = {0};
    directory->lock_fd = safe_path_open_directory(AT_FDCWD, directory->path, &reason);
    if (directory->lock_fd < 0)
        return error_set_at(error, reason.code, "--run-dir", "%s: %s", directory->path,
                            reason.message);
    if (flock(directory->lock_fd, LOCK_EX | LOCK_NB) == 0)
        return 0;
    if (errno != EWOULDBLOCK)
        return fail(directory->path, error);
    directory->made = false; /* The other severd uses the directory, so it must not be removed. */
    return error_set_at(error, -EBUSY, "--run-dir", "another severd is using %s", directory->path);
}

int directory_open(struct directory *directory, const char *given, struct error *error)
{
    *directory = (struct directory){.lock_fd = -1};
    int result = given ? make_given(directory, given, error) : make_temporary(directory, error);
    if (!result)
        result = lock(directory, error);
    if (!result && !given && fchmod(directory->lock_fd, TEMPORARY_MODE))
        result = fail(directory->path, error);
    if (result)
        directory_close(directory);
    return result;
}

void directory_close(struct directory *directory)
{
    if (directory->made)
        rmdir(directory->path);
    if (directory->lock_fd >= 0)
        close(directory->lock_fd);
    directory->made = false;
    directory->lock_fd = -1;
}
