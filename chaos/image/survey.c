/* Writes the list that owners.h describes. */
#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#include "chaos/image/owners.h"

/* A guest shows every directory of the host as readable by all. */
static mode_t readable_mode(mode_t mode)
{
    return mode | (S_ISDIR(mode) ? 0755 : 0400);
}

[[nodiscard]]
static int record_file(const FTSENT *entry, const char *name, struct image_survey *survey)
{
    mode_t mode = entry->fts_statp->st_mode;
    uint32_t ids[2] = {0};
    if (readable_mode(mode) != mode && chmod(entry->fts_path, readable_mode(mode) & 07777) < 0)
        return -errno;
    const json_t *listed = json_object_get(survey->listed, name);
    for (size_t i = 0; i < 2; i++)
        ids[i] = (uint32_t)json_integer_value(json_array_get(listed, i));
    if (*name && (ids[0] || ids[1] || readable_mode(mode) != mode || mode & (S_ISUID | S_ISGID))) {
        text_append(&survey->owners, "%u %u %o %s", ids[0], ids[1], mode, name);
        text_append_bytes(&survey->owners, "", 1);
    }
    if (S_ISREG(mode))
        survey->bytes += (uint64_t)entry->fts_statp->st_size / entry->fts_statp->st_nlink;
    return 0;
}

/* This needs a second pass, because hard links share what it removes. */
[[nodiscard]]
static int normalize_file(const FTSENT *entry, const struct image_survey *survey)
{
    static const struct timespec epoch[2] = {{.tv_sec = 1}, {.tv_sec = 1}};
    const struct stat *status = entry->fts_statp;
    const char *path = entry->fts_path;
    if (status->st_mtime >= survey->started_s && status->st_mtime <= status->st_ctime &&
        utimensat(AT_FDCWD, path, epoch, AT_SYMLINK_NOFOLLOW) < 0)
        return -errno;
    lremovexattr(path, "user.rootlesscontainers"); /* umoci adds it. */
    lremovexattr(path, "security.capability");     /* Only root would have unpacked it. */
    if (status->st_mode & (S_ISUID | S_ISGID) && chmod(path, status->st_mode & 01777) < 0)
        return -errno;
    return 0;
}

static int compare_names(const FTSENT **a, const FTSENT **b)
{
    return strcmp((*a)->fts_name, (*b)->fts_name);
}

int image_owners_survey(const char *root, struct image_survey *survey, struct error *error)
{
    char *roots[] = {memory_copy_text(root), NULL};
    int code = 0;
    for (int pass = 0; pass < 2; pass++) {
        FTS *tree = memory_must(fts_open(roots, FTS_PHYSICAL | FTS_NOCHDIR, compare_names));
        for (const FTSENT *entry; code == 0 && (entry = fts_read(tree));) {
            const char *name = entry->fts_path + strlen(root) + (entry->fts_level > 0);
            if (entry->fts_errno)
                code = -entry->fts_errno;
            else if (entry->fts_level == 0 && !S_ISDIR(entry->fts_statp->st_mode))
                code = -ENOTDIR;
            else if (entry->fts_info != FTS_DP)
                code = pass == 0 ? record_file(entry, name, survey) : normalize_file(entry, survey);
            if (code < 0)
                error_set(error, code, "cannot unpack /%.300s: %s", name, strerror(-code));
        }
        fts_close(tree);
    }
    free(roots[0]);
    return code;
}
