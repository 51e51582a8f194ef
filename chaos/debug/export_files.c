/* Copies a node's files out of a stopped guest.
 *
 * The files cannot be read through the node's disk, because an operation that waits there for the
 * power loss keeps its file or its directory locked. The disk is unmounted instead. Its server then
 * writes everything back into the directory that the mount has covered, and ends. */
#include <errno.h>
#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/mount.h>
#include <unistd.h>

#include "chaos/debug/agent.h"
#include "chaos/debug/export.h"
#include "chaos/debug/export_layer.h"
#include "chaos/disk/control.h"
#include "chaos/process/tree_copy.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/wait.h"

#define WRITE_BACK_NS (60 * NS_PER_S)
#define STAGE "../image" /* This is the tmpfs of chaos/cluster/local/image_mounts.c. */

[[nodiscard]]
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

/* For a volume that is an overlay, the links N.upper and N.lower lead to its layers. The path of
 * the upper one is NODE/data/volume-N/files, followed by the volume's path in the container. */
[[nodiscard]]
static int complete_volume(const char *directory, const char *upper_link, struct text *removed)
{
    char upper[PATH_MAX] = "", lower[PATH_MAX];
    if (readlink(upper_link, upper, sizeof(upper) - 1) < 0)
        return -errno;
    if (access(upper, F_OK) < 0) /* The node's directory has been wiped. */
        return 0;
    snprintf(lower, sizeof(lower), "%.*slower", (int)(strlen(upper_link) - strlen("upper")),
             upper_link);
    const char *files = strstr(upper + strnlen(upper, strlen(directory)), "/files");
    if (!files)
        return -EINVAL;
    return export_layer_complete(
        &(struct export_layer){upper, lower, AGENT_OUT, files + strlen("/files")}, removed);
}

[[nodiscard]]
static int complete_layers(const char *directory)
{
    glob_t links = {0};
    struct text removed = {0};
    int code = 0;
    glob(STAGE "/*.upper", 0, NULL, &links);
    for (size_t i = 0; code == 0 && i < links.gl_pathc; i++)
        code = complete_volume(directory, links.gl_pathv[i], &removed);
    globfree(&links);
    if (code == 0 && access("root/files", F_OK) == 0)
        code = export_layer_complete(
            &(struct export_layer){"root/files", STAGE "/base", AGENT_OUT, ""}, &removed);
    FILE *list = code == 0 ? fopen(AGENT_OUT "/" EXPORT_REMOVED, "we") : NULL;
    if (list)
        fputs(text_get(&removed), list);
    if (code == 0 && (!list || fclose(list) != 0))
        code = -errno;
    text_free(&removed);
    return code;
}

/* Each layer has its files under their paths in the image. The volumes come first, because the
 * root has their mount points. */
[[nodiscard]]
static int copy_layers(const char *directory)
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
    return code ?: complete_layers(directory);
}

int export_files_main(const char *directory, const char *kind)
{
    if (access(AGENT_OUT, F_OK) < 0) {
        fprintf(stderr, "sever: this command works only in a guest of sever debug\n");
        return 2;
    }
    int code = unmount_disk(directory);
    if (code == 0)
        code = strcmp(kind, "layered") == 0 ? copy_layers(directory) : tree_merge(".", AGENT_OUT);
    if (code < 0)
        fprintf(stderr, "sever: cannot copy the node's files: %s\n",
                code == -EFBIG ? "they exceed 1 GiB or 200,000 files" : strerror(-code));
    return code < 0;
}
