#include "chaos/process/offline.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <sched.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>

#include "proxy/base/memory.h"
#include "proxy/base/text_file.h"

static char host_sockets[32] = "/proc/self/net/unix";

/* The open file stays with the network namespace in which it was opened. */
void offline_remember_host(void)
{
    int fd = open(host_sockets, O_RDONLY | O_CLOEXEC);
    if (fd >= 0)
        snprintf(host_sockets, sizeof(host_sockets), "/proc/self/fd/%d", fd);
}

/* A socket that has vanished in the meantime needs no cover. */
[[nodiscard]]
static int hide_if_socket(const char *path)
{
    struct stat status;
    if (stat(path, &status) < 0 || !S_ISSOCK(status.st_mode))
        return 0;
    return mount("/dev/null", path, NULL, MS_BIND, NULL) == 0 || errno == ENOENT ? 0 : -errno;
}

[[nodiscard]]
static int hide_bound_sockets(void)
{
    struct text table = {0};
    int code = text_file_read(host_sockets, SIZE_MAX / 2, &table, NULL);
    for (char *rest = table.data; code == 0 && rest;) {
        const char *path = strstr(strsep(&rest, "\n"), " /");
        if (path)
            code = hide_if_socket(path + 1);
    }
    text_free(&table);
    return code;
}

/* The kernel's table lacks the sockets of other network namespaces, such as the one of Docker that
 * is mounted into a container. The depth is limited, because containers have their roots here. */
[[nodiscard]]
static int hide_runtime_sockets(void)
{
    enum { DEPTH_MAX = 4 };
    char top[] = "/run", *roots[] = {top, NULL};
    FTS *walk = memory_must(fts_open(roots, FTS_PHYSICAL | FTS_NOCHDIR, NULL));
    int code = 0;
    for (FTSENT *entry; code == 0 && (entry = fts_read(walk));) {
        if (entry->fts_info == FTS_DEFAULT)
            code = hide_if_socket(entry->fts_path);
        else if (entry->fts_level == DEPTH_MAX)
            fts_set(walk, entry, FTS_SKIP);
    }
    fts_close(walk);
    return code;
}

int offline_enter(void)
{
    int code = hide_bound_sockets() ?: hide_runtime_sockets();
    if (code == 0 && unshare(CLONE_NEWNET) < 0)
        code = -errno;
    return code;
}
