/* Copies a node's files out of a stopped guest.
 *
 * The files cannot be read through the node's disk, because an operation that waits there for the
 * power loss keeps its file or its directory locked. The disk is unmounted instead. Its server then
 * writes everything back into the directory that the mount has covered, and ends. */
#include <errno.h>
#include <glob.h>
#include <stdio.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/mount.h>
#include <unistd.h>

#include "chaos/debug/agent.h"
#include "chaos/debug/export.h"
#include "chaos/disk/control.h"
#include "chaos/process/tree_copy.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/wait.h"

#define WRITE_BACK_NS (60 * NS_PER_S)

static int unmount_disk(const char *directory)
{
    char events[4096];
    uint64_t deadline_ns = monotonic_now_ns() + WRITE_BACK_NS;
    if (umount2(directory, MNT_FORCE | MNT_DETACH) < 0 || chdir(directory) < 0)
        return -errno;
    int watch = inotify_init1(IN_CLOEXEC);
    int code = watch < 0 || inotify_add_watch(watch, ".", IN_DELETE) < 0 ? -errno : 0;
    while (code == 0 && access(DISK_STORE, F_OK) == 0)
        if ((code = wait_input(watch, -1, deadline_ns)) == 0)
            code = read(watch, events, sizeof(events)) < 0 ? -errno : 0;
    kernel_close(&watch);
    return code;
}

/* Each layer has its files under their paths in the image. The volumes come first, because the
 * root has their mount points. */
static int copy_layers(void)
{
    glob_t layers = {0};
    int code = 0;
    glob("volume-*/files", 0, NULL, &layers);
    glob("root/files", GLOB_APPEND, NULL, &layers);
    for (size_t i = 0; code == 0 && i < layers.gl_pathc; i++)
        code = tree_merge(layers.gl_pathv[i], AGENT_OUT);
    globfree(&layers);
    if (code == 0 && access(".dir/files", F_OK) == 0)
        code = tree_merge(".dir/files", AGENT_OUT "/{dir}");
    return code;
}

int export_files_main(const char *directory, const char *kind)
{
    if (access(AGENT_OUT, F_OK) < 0) {
        fprintf(stderr, "sever: this command works only in a guest of sever debug\n");
        return 2;
    }
    int code = unmount_disk(directory);
    if (code == 0)
        code = strcmp(kind, "layered") == 0 ? copy_layers() : tree_merge(".", AGENT_OUT);
    if (code < 0)
        fprintf(stderr, "sever: cannot copy the node's files: %s\n",
                code == -EFBIG ? "they exceed 1 GiB or 200,000 files" : strerror(-code));
    return code < 0;
}
