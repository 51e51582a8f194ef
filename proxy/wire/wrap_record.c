/* Writes and reads the records of running `sever wrap` commands. The header explains the design. */
#include "proxy/wire/wrap_record.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#define PREFIX "sever-wrap."
enum { PREFIX_MAX = 48 };

/* After su, XDG_RUNTIME_DIR may still name the directory of the previous user. */
static const char *records_directory(void)
{
    const char *path = getenv("XDG_RUNTIME_DIR");
    struct stat status;
    bool is_own = path && path[0] == '/' && stat(path, &status) == 0 && status.st_uid == geteuid();
    return is_own ? path : "/tmp";
}

static void format_prefix(char prefix[PREFIX_MAX])
{
    struct stat network;
    if (stat("/proc/self/ns/net", &network) < 0)
        network.st_ino = 0;
    snprintf(prefix, PREFIX_MAX, PREFIX "%llu.", (unsigned long long)network.st_ino);
}

static bool is_served_by_this_user(const struct sockaddr_un *address)
{
    struct ucred peer;
    socklen_t length = sizeof(peer);
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0)
        return false;
    bool is_own = connect(fd, (const struct sockaddr *)address, sizeof(*address)) == 0 &&
                  getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &length) == 0 &&
                  peer.uid == geteuid();
    close(fd);
    return is_own;
}

static bool is_private_file(const struct stat *status)
{
    return S_ISREG(status->st_mode) && status->st_uid == geteuid() &&
           (status->st_mode & (S_IRWXG | S_IRWXO)) == 0;
}

/* Returns whether the file is a record of this user whose writer is running, and removes it if it
 * is stale. An empty record is left alone, because its writer may be about to lock it. */
static bool read_record(int directory_fd, const char *name, struct sockaddr_un *address)
{
    struct stat status;
    bool is_live = false;
    int fd = openat(directory_fd, name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    if (fd < 0)
        return false;
    *address = (struct sockaddr_un){.sun_family = AF_UNIX};
    if (fstat(fd, &status) == 0 && is_private_file(&status) && status.st_size > 0) {
        if (flock(fd, LOCK_SH | LOCK_NB) == 0)
            unlinkat(directory_fd, name, 0);
        else
            is_live = read(fd, address->sun_path, sizeof(address->sun_path) - 1) == status.st_size;
    }
    close(fd);
    return is_live;
}

/* Also removes the stale records. If `urls` is NULL, the count includes the wraps whose sockets are
 * not open. */
static size_t scan(struct text *urls)
{
    char prefix[PREFIX_MAX];
    size_t count = 0;
    DIR *directory = opendir(records_directory());
    if (!directory)
        return 0;
    format_prefix(prefix);
    for (const struct dirent *entry; (entry = readdir(directory));) {
        struct sockaddr_un address;
        if (strncmp(entry->d_name, PREFIX, strlen(PREFIX)) != 0 ||
            !read_record(dirfd(directory), entry->d_name, &address) ||
            strncmp(entry->d_name, prefix, strlen(prefix)) != 0 ||
            (urls && !is_served_by_this_user(&address)))
            continue;
        count++;
        if (!urls)
            continue;
        text_append(urls, "unix:%s", address.sun_path);
        text_append_bytes(urls, "", 1);
    }
    closedir(directory);
    return count;
}

size_t wrap_record_find(struct text *urls)
{
    return scan(urls);
}

bool wrap_record_exists(void)
{
    return scan(NULL) > 0;
}

bool wrap_record_exists_for_root(void)
{
    char prefix[PREFIX_MAX];
    struct stat status;
    bool found = false;
    DIR *directory = geteuid() == 0 ? NULL : opendir("/tmp");
    if (!directory)
        return false;
    format_prefix(prefix);
    for (const struct dirent *entry; !found && (entry = readdir(directory));)
        found = strncmp(entry->d_name, prefix, strlen(prefix)) == 0 &&
                fstatat(dirfd(directory), entry->d_name, &status, AT_SYMLINK_NOFOLLOW) == 0 &&
                status.st_uid == 0;
    closedir(directory);
    return found;
}

int wrap_record_create(const char *socket_path, struct wrap_record *record, struct error *error)
{
    char prefix[PREFIX_MAX];
    scan(NULL);
    format_prefix(prefix);
    *record = (struct wrap_record){0};
    text_append(&record->path, "%s/%sXXXXXX", records_directory(), prefix);
    record->fd = mkostemp(record->path.data, O_CLOEXEC);
    if (record->fd >= 0 && flock(record->fd, LOCK_EX) == 0 &&
        dprintf(record->fd, "%s", socket_path) > 0)
        return 0;
    int code = error_set(error, -errno, "a file can't be written in %.200s: %s",
                         records_directory(), strerror(errno));
    if (record->fd < 0)
        text_free(&record->path);
    wrap_record_remove(record);
    return code;
}

void wrap_record_remove(struct wrap_record *record)
{
    if (record->path.length) {
        unlink(text_get(&record->path));
        close(record->fd);
    }
    text_free(&record->path);
}
