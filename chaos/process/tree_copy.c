#include "chaos/process/tree_copy.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <limits.h>
#include <stdbool.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proxy/base/kernel.h"
#include "proxy/base/text.h"

enum { ENTRIES_MAX = 200000, BYTES_MAX = 1 << 30 };

const struct tree_size tree_copy_max = {ENTRIES_MAX, BYTES_MAX};

bool tree_fits(const char *path, const char *skipped, struct tree_size limit,
               struct tree_size *size)
{
    FTS *walk =
        fts_open((char *[]){(char *)(uintptr_t)path, NULL}, FTS_PHYSICAL | FTS_NOCHDIR, NULL);
    bool fits = walk != NULL;
    *size = (struct tree_size){0};
    for (FTSENT *entry; fits && (entry = fts_read(walk));) {
        if (entry->fts_info == FTS_DP)
            continue;
        if (strcmp(entry->fts_path, skipped) == 0)
            fts_set(walk, entry, FTS_SKIP);
        size->entries++;
        if (entry->fts_info == FTS_F)
            size->bytes += (uint64_t)entry->fts_statp->st_size;
        fits = size->entries <= limit.entries && size->bytes <= limit.bytes;
    }
    if (walk)
        fts_close(walk);
    return fits;
}

[[nodiscard]]
static int copy_file(const char *from, const char *to, mode_t mode)
{
    int source = open(from, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (source < 0)
        return errno == EACCES || errno == ENOENT ? 0 : -errno;
    int target = open(to, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    ssize_t length = -1;
    while (target >= 0 && (length = sendfile(target, source, NULL, BYTES_MAX)) > 0)
        continue;
    int code = length < 0 || fchmod(target, mode & ACCESSPERMS) < 0 ? -errno : 0;
    kernel_close(&source);
    kernel_close(&target);
    return code;
}

[[nodiscard]]
static int copy_link(const char *from, const char *to)
{
    char target[PATH_MAX] = "";
    return readlink(from, target, sizeof(target) - 1) < 0 || symlink(target, to) < 0 ? -errno : 0;
}

/* The owner may write to every directory of the copy, so that the copy can be removed. */
[[nodiscard]]
static int copy_entry(const FTSENT *entry, const char *to, bool keeps_owner)
{
    const struct stat *status = entry->fts_statp;
    int code = 0;
    if (entry->fts_info == FTS_D)
        code = mkdir(to, 0700) || chmod(to, (status->st_mode & ALLPERMS) | S_IRWXU) ? -errno : 0;
    else if (entry->fts_info == FTS_F)
        code = copy_file(entry->fts_path, to, status->st_mode);
    else
        code = copy_link(entry->fts_path, to);
    if (keeps_owner && geteuid() == 0 && lchown(to, status->st_uid, status->st_gid) < 0 &&
        errno == ENOSPC)
        code = -ENOSPC; /* Otherwise the copy merely belongs to the caller. */
    utimensat(AT_FDCWD, to, (struct timespec[]){status->st_atim, status->st_mtim},
              AT_SYMLINK_NOFOLLOW);
    return code;
}

/* Returns whether `to` exists. Only a directory can then get the contents of another one. */
static bool keep_existing(FTS *walk, FTSENT *entry, const char *to)
{
    struct stat status;
    if (lstat(to, &status) < 0)
        return false;
    if (!S_ISDIR(status.st_mode))
        fts_set(walk, entry, FTS_SKIP);
    else if (entry->fts_level == FTS_ROOTLEVEL)
        chmod(to, (entry->fts_statp->st_mode & ACCESSPERMS) | S_IRWXU);
    return true;
}

[[nodiscard]]
static int copy_tree(const char *from, const char *to, const char *skipped, bool keeps_owners,
                     bool merges)
{
    FTS *walk =
        fts_open((char *[]){(char *)(uintptr_t)from, NULL}, FTS_PHYSICAL | FTS_NOCHDIR, NULL);
    struct text path = {0};
    uint64_t entries = 0, bytes = 0;
    int code = walk ? 0 : -errno;
    for (FTSENT *entry; code == 0 && (entry = fts_read(walk));) {
        if (entry->fts_info != FTS_D && entry->fts_info != FTS_F && entry->fts_info != FTS_SL)
            continue;
        if (strcmp(entry->fts_path, skipped) == 0)
            fts_set(walk, entry, FTS_SKIP);
        text_clear(&path);
        text_append(&path, "%s%s", to, entry->fts_path + strlen(from));
        if (merges && keep_existing(walk, entry, text_get(&path)))
            continue;
        bytes += (uint64_t)entry->fts_statp->st_size;
        code = ++entries > ENTRIES_MAX || bytes > BYTES_MAX
                   ? -EFBIG
                   : copy_entry(entry, text_get(&path), keeps_owners);
    }
    if (walk)
        fts_close(walk);
    text_free(&path);
    return code;
}

int tree_copy(const char *from, const char *to, const char *skipped, bool keeps_owners)
{
    return copy_tree(from, to, skipped, keeps_owners, false);
}

int tree_merge(const char *from, const char *to)
{
    return copy_tree(from, to, "", true, true);
}
