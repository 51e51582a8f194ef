/* Lets a node rename the directories with which a volume begins, as it can under Docker.
 *
 * Such a volume is an overlay, and overlayfs renames a directory of its lower layer only if it may
 * store a redirect. That needs a trusted extended attribute, which root and a guest can set, but
 * nobody in a user namespace. There, each directory at the top of the volume is replaced by a copy
 * before the node starts. A large one is not, because each run and each power loss would take much
 * longer. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "chaos/cluster/local/image_internal.h"
#include "chaos/process/tree_copy.h"
#include "proxy/base/file_tree.h"
#include "proxy/base/kernel.h"
#include "proxy/base/subordinate.h"

#define TEMPORARY ".sever-copy"
enum { ENTRIES_MAX = 5000, BYTES_MAX = 256 << 20 };

bool image_renames_can_redirect(void)
{
    int fd = memfd_create("probe", MFD_CLOEXEC);
    bool is_allowed = fd >= 0 && fsetxattr(fd, "trusted.overlay.redirect", "/", 1, 0) == 0;
    kernel_close(&fd);
    return is_allowed;
}

bool image_renames_need_copies(const struct node_image *image, const struct volume *volume)
{
    if (image->has_redirects || volume->owner != volume || volume->place == VOLUME_UNWRITTEN ||
        volume->wanted.is_tmpfs ||
        (volume->origin != VOLUME_FROM_HOST && volume->origin != VOLUME_FROM_IMAGE))
        return false;
    struct text files = {0};
    text_append(&files, "/proc/%d/root%s/files", (int)volume->init_pid, volume->layer.data);
    bool is_new = !image->has_root || access(files.data, F_OK) < 0;
    text_free(&files);
    return is_new;
}

/* We may be unable to read or remove the files of the host's other users. */
static bool can_copy(char *path, bool is_from_host)
{
    FTS *tree = memory_must(fts_open((char *[]){path, NULL}, FTS_PHYSICAL | FTS_NOCHDIR, NULL));
    uint64_t entries = 0, bytes = 0;
    bool fits = true;
    for (const FTSENT *entry; fits && (entry = fts_read(tree));) {
        const struct stat *status = entry->fts_statp;
        if (entry->fts_info == FTS_DP)
            continue;
        fits = !entry->fts_errno && ++entries <= ENTRIES_MAX &&
               (bytes += (uint64_t)status->st_size) <= BYTES_MAX &&
               !(is_from_host && (status->st_uid == SUBORDINATE_UNMAPPED_ID ||
                                  status->st_gid == SUBORDINATE_UNMAPPED_ID));
    }
    fts_close(tree);
    return fits;
}

/* Nobody renames a repository's own directory, or one that another volume covers. */
static bool may_be_renamed(const struct node_image *image, const struct volume *volume, int top,
                           const char *name)
{
    struct text path = {0};
    struct stat status;
    bool result = strcmp(name, ".") != 0 && strcmp(name, "..") != 0 && strcmp(name, ".git") != 0 &&
                  fstatat(top, name, &status, AT_SYMLINK_NOFOLLOW) == 0 && S_ISDIR(status.st_mode);
    text_append(&path, "%s/%s", volume->wanted.path, name);
    for (size_t i = 0; i < image->volume_count; i++)
        result &= strcmp(image->volumes[i].wanted.path, path.data) != 0;
    text_free(&path);
    return result;
}

[[nodiscard]]
static int remove_directory(int top, const char *name)
{
    return file_tree_empty(top, name) ?: unlinkat(top, name, AT_REMOVEDIR) < 0 ? -errno : 0;
}

/* overlayfs needs an extended attribute to replace a directory. tmpfs has none before Linux 6.6. */
static bool can_replace(const struct volume *volume)
{
    struct text layer = {0};
    text_append(&layer, "/proc/%d/root%s", (int)volume->init_pid, volume->layer.data);
    bool result = setxattr(layer.data, "user.overlay.opaque", "n", 1, 0) == 0;
    text_free(&layer);
    return result;
}

/* All changes go through the overlay, so the original stays as it is. */
[[nodiscard]]
static int replace_directory(struct volume *volume, int top, const char *name)
{
    struct text from = {0}, to = {0};
    text_append(&from, "/proc/self/fd/%d/%s", top, name);
    text_append(&to, "/proc/self/fd/%d/" TEMPORARY, top);
    bool is_copied = can_replace(volume) &&
                     can_copy(from.data, volume->origin == VOLUME_FROM_HOST) &&
                     tree_copy(from.data, to.data, "", true) == 0;
    text_free(&from);
    text_free(&to);
    if (is_copied)
        return remove_directory(top, name) ?: renameat(top, TEMPORARY, top, name) < 0 ? -errno : 0;
    (void)remove_directory(top, TEMPORARY);
    text_append(&volume->fixed, "%s%s/%s", volume->fixed.length ? ", " : "", volume->wanted.path,
                name);
    return 0;
}

int image_renames_copy(const struct node_image *image, struct volume *volume, struct error *error)
{
    struct text view = {0};
    struct dirent **entries = NULL;
    text_append(&view, "/proc/%d/root%s", (int)volume->init_pid, volume->view.data);
    int top = open(view.data, O_RDONLY | O_DIRECTORY | O_CLOEXEC), code = 0;
    int count = top < 0 ? 0 : scandirat(top, ".", &entries, NULL, alphasort);
    text_clear(&volume->fixed);
    for (int i = 0; i < count; i++) {
        const char *name = entries[i]->d_name;
        if (code == 0 && may_be_renamed(image, volume, top, name) &&
            (code = replace_directory(volume, top, name)) < 0)
            error_set(error, code, "cannot copy %s/%s: %s", volume->wanted.path, name,
                      file_tree_describe_error(code));
        free(entries[i]);
    }
    free(entries);
    kernel_close(&top);
    text_free(&view);
    return code;
}
