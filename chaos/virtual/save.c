#include "chaos/virtual/save.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proxy/base/kernel.h"
#include "proxy/base/memory.h"

[[nodiscard]]
static int copy_data(int from, int to, off_t size)
{
    for (off_t at = 0; (at = lseek(from, at, SEEK_DATA)) >= 0;) {
        size_t length = (size_t)(lseek(from, at, SEEK_HOLE) - at);
        ssize_t sent = lseek(to, at, SEEK_SET) < 0 ? -1 : sendfile(to, from, &at, length);
        if (sent <= 0)
            return sent < 0 ? -errno : -EIO;
    }
    return errno != ENXIO || ftruncate(to, size) < 0 ? -errno : 0;
}

[[nodiscard]]
static int copy_file(const FTSENT *entry, int directory_fd, const char *name)
{
    int from = open(entry->fts_path, O_RDONLY | O_CLOEXEC);
    int to = openat(directory_fd, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC,
                    (entry->fts_statp->st_mode & 0755) | 0600);
    int code = from < 0 || to < 0 ? -errno : copy_data(from, to, entry->fts_statp->st_size);
    kernel_close(&from);
    kernel_close(&to);
    return code;
}

[[nodiscard]]
static int copy_entry(const FTSENT *entry, int directory_fd, const char *name)
{
    char target[PATH_MAX] = "";
    switch (entry->fts_info) {
    case FTS_F:
        return copy_file(entry, directory_fd, name);
    case FTS_D:
        return mkdirat(directory_fd, name, (entry->fts_statp->st_mode & 0755) | 0700) ? -errno : 0;
    case FTS_SL:
        if (readlink(entry->fts_path, target, sizeof(target) - 1) < 0)
            return -errno;
        return symlinkat(target, directory_fd, name) < 0 ? -errno : 0;
    default:
        return 0;
    }
}

int guest_save_files(const char *source, int directory_fd, struct error *error)
{
    char *roots[] = {memory_copy_text(source), NULL};
    FTS *tree = memory_must(fts_open(roots, FTS_PHYSICAL | FTS_NOCHDIR | FTS_XDEV, NULL));
    int code = 0;
    for (const FTSENT *entry; code == 0 && (entry = fts_read(tree));) {
        const char *name = entry->fts_path + strlen(source) + 1;
        if (entry->fts_level > 0 && (code = copy_entry(entry, directory_fd, name)) < 0)
            error_set(error, code, "can't save %s in the run's directory: %s", name,
                      strerror(-code));
    }
    fts_close(tree);
    free(roots[0]);
    return code;
}
