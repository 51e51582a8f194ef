/* Keeps the files that have no place in the user's directory. Nothing here replaces a file. */
#include "chaos/disk/fuse/store.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "chaos/disk/fuse/server.h"
#include "proxy/base/file_tree.h"
#include "proxy/base/kernel.h"

/* If another file has the name, a number is appended to it. */
[[nodiscard]]
static int link_without_replacing(int directory, const char *name, int parent, const char *wanted)
{
    struct text target = {0};
    int code = 0;
    text_append(&target, "%s", wanted);
    for (unsigned attempt = 2; linkat(directory, name, parent, target.data, 0); attempt++) {
        code = errno == EEXIST ? 0 : -errno;
        if (code < 0 || host_is_same_file(directory, name, parent, target.data))
            break;
        text_clear(&target);
        text_append(&target, "%.240s.%u", wanted, attempt);
    }
    text_free(&target);
    return code;
}

int conflicts_keep(int directory, const char *name, const char *group, const char *path)
{
    struct text whole = {0};
    text_append(&whole, DISK_CONFLICTS "/%s/%s", group, path);
    char *rest = whole.data;
    int parent = file_tree_open(AT_FDCWD, ".", O_DIRECTORY);
    while (parent >= 0 && strchr(rest, '/')) {
        const char *component = strsep(&rest, "/");
        bool exists = !mkdirat(parent, component, 0700) || errno == EEXIST;
        int child = exists ? file_tree_open(parent, component, O_DIRECTORY) : -errno;
        close(parent);
        parent = child;
    }
    int code = parent < 0 ? parent : link_without_replacing(directory, name, parent, rest);
    kernel_close(&parent);
    text_free(&whole);
    errno = -code;
    return code < 0 ? host_report("keep a copy of", path) : 0;
}
