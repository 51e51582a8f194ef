/* Recovers what a killed server has left in DISK_STORE.
 *
 * Each directory there is a store (store.h). Any other entry is a file of a disk without a journal
 * (host.c), which is the only kind in earlier releases. Such a disk changes imported files in
 * place, but has the names of new files only in its memory. */
#include "chaos/disk/fuse/store.h"

#include <dirent.h>
#include <errno.h>
#include <ftw.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "chaos/disk/fuse/server.h"
#include "proxy/base/file_tree.h"
#include "proxy/base/kernel_file.h"

#define UNNAMED "unnamed"
enum { LOCK_TIMEOUT_MS = 3000, LOCK_PAUSE_MS = 20, WALK_DESCRIPTORS = 16 };

static struct hash_table named_inodes; /* These files have a name in the user's directory. */

/* If only sever was killed, its server may still be writing back. The descriptor stays open. */
static bool lock_directory(void)
{
    int fd = open(".", O_RDONLY | O_DIRECTORY);
    for (int waited_ms = 0; waited_ms < LOCK_TIMEOUT_MS; waited_ms += LOCK_PAUSE_MS) {
        if (fd < 0 || !flock(fd, LOCK_EX | LOCK_NB) || errno != EWOULDBLOCK)
            return true;
        poll(NULL, 0, LOCK_PAUSE_MS);
    }
    close(fd);
    return false;
}

/* A disk without a journal takes no lock, and some file systems have none. */
static bool has_other_server(void)
{
    bool is_found = false;
    DIR *processes = opendir("/proc");
    for (const struct dirent *entry; processes && !is_found && (entry = readdir(processes));) {
        char path[64], name[32];
        long pid = strtol(entry->d_name, NULL, 10);
        if (pid <= 0 || pid == getpid())
            continue;
        snprintf(path, sizeof(path), "/proc/%ld/comm", pid);
        if (!strstr(kernel_file_read(path, name, sizeof(name)), "sever-disk"))
            continue;
        snprintf(path, sizeof(path), "/proc/%ld/cwd/.", pid);
        is_found = host_is_same_file(AT_FDCWD, ".", AT_FDCWD, path);
    }
    if (processes)
        closedir(processes);
    return is_found;
}

static int note_named(const char *path, const struct stat *status, int type, struct FTW *walk)
{
    if (walk->level == 1 && store_reserves_name(path + walk->base))
        return FTW_SKIP_SUBTREE;
    if (type != FTW_NS)
        hash_table_add(&named_inodes, (int64_t)status->st_ino, 1);
    return FTW_CONTINUE;
}

struct recovery {
    size_t store_count, file_count, unnamed_count;
};

[[nodiscard]]
static int recover_file(struct recovery *recovery, int parent, const char *name,
                        const struct stat *status)
{
    if (!recovery->file_count++)
        nftw(".", note_named, WALK_DESCRIPTORS, FTW_PHYS | FTW_MOUNT | FTW_ACTIONRETVAL);
    if (status->st_nlink == 1 || !hash_table_count(&named_inodes, (int64_t)status->st_ino)) {
        int code = conflicts_keep(parent, name, UNNAMED, name);
        if (code < 0)
            return code;
        recovery->unnamed_count++;
    }
    return unlinkat(parent, name, 0) ? host_report("remove a file in", DISK_STORE) : 0;
}

[[nodiscard]]
static int recover_entry(struct recovery *recovery, int parent, const char *name)
{
    struct stat status;
    if (fstatat(parent, name, &status, AT_SYMLINK_NOFOLLOW))
        return host_report("read", DISK_STORE);
    if (!S_ISDIR(status.st_mode))
        return recover_file(recovery, parent, name, &status);
    if (strstr(name, STORE_FINISHED)) {
        (void)file_tree_empty(parent, name);
        unlinkat(parent, name, AT_REMOVEDIR);
        return 0;
    }
    /* A journal decides the owners and modes of files, so that of another user is not trusted. */
    if (status.st_uid != geteuid()) {
        host_warn(DISK_STORE "/%s has the files of another user's session. Start Sever once as "
                             "that user to recover them",
                  name);
        return -EPERM;
    }
    recovery->store_count++;
    return merge_store(name);
}

[[nodiscard]]
static int recover_entries(int parent)
{
    struct recovery recovery = {0};
    struct dirent **entries = NULL;
    int count = scandirat(parent, ".", &entries, NULL, alphasort);
    int code = count < 0 ? host_report("read", DISK_STORE) : 0;
    for (int i = 0; i < count; i++) {
        const char *name = entries[i]->d_name;
        if (code == 0 && strcmp(name, ".") != 0 && strcmp(name, "..") != 0)
            code = recover_entry(&recovery, parent, name);
        free(entries[i]);
    }
    free(entries);
    hash_table_free(&named_inodes);
    if (code == 0 && recovery.store_count)
        host_warn("an earlier session did not finish, and Sever has recovered what the node had "
                  "synced");
    if (code == 0 && recovery.file_count)
        host_warn("an earlier session was killed without a journal. Sever has recovered the synced "
                  "data, but files that the node had renamed or deleted have their old names");
    if (recovery.unnamed_count)
        host_warn("the recovered files without a known name (%zu) are in " DISK_CONFLICTS
                  "/" UNNAMED ", numbered in the order of their creation. If the node needs them, "
                  "stop Sever and move them into place",
                  recovery.unnamed_count);
    return code;
}

int recover_directory(void)
{
    if (!lock_directory() || (access(DISK_STORE, F_OK) == 0 && has_other_server())) {
        host_warn("another session of Sever uses this directory. End it first, and do not "
                  "remove " DISK_STORE ", which has its data");
        return -EBUSY;
    }
    int parent = file_tree_open(AT_FDCWD, DISK_STORE, O_DIRECTORY);
    if (parent == -ENOENT)
        return 0;
    if (parent < 0) {
        errno = -parent;
        return host_report("open", DISK_STORE);
    }
    int code = recover_entries(parent);
    close(parent);
    if (code == 0 && rmdir(DISK_STORE))
        code = host_report("remove the recovered", DISK_STORE);
    return code;
}
