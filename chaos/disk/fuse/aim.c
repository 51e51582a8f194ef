/* Stops the disk at the operation that a fault is aimed at.
 *
 * A sync stops before it has any effect. A write or a rename is carried out, because a power loss
 * decides whether it survives. Every later change waits, but the program keeps running, so it can
 * still acknowledge data that is not durable. */
#include "chaos/disk/fuse/server.h"

#include <linux/fuse.h>
#include <stdio.h>

#include "proxy/base/monotonic.h"
#include "proxy/base/random.h"

static struct disk_aim aim;
static struct random_stream stream;
static uint64_t any_sync_ns; /* From then on, an aim at a rare sync takes any other too. */

enum disk_operation aim_classify(const struct fuse_in_header *header)
{
    const void *body = header + 1;
    switch (header->opcode) {
    case FUSE_IOCTL:
        return ((const struct fuse_ioctl_in *)body)->cmd == DISK_IOCTL_SYNC ? DISK_SYNC
                                                                            : DISK_NO_OPERATION;
    case FUSE_FSYNC:
    case FUSE_FSYNCDIR:
        return DISK_SYNC;
    case FUSE_RENAME:
    case FUSE_RENAME2:
    case FUSE_LINK:
    case FUSE_UNLINK:
    case FUSE_RMDIR:
        return DISK_RENAME;
    case FUSE_SETATTR:
        return ((const struct fuse_setattr_in *)body)->valid & FATTR_SIZE ? DISK_WRITE
                                                                          : DISK_NO_OPERATION;
    case FUSE_WRITE:
    case FUSE_FALLOCATE:
    case FUSE_MKNOD:
    case FUSE_MKDIR:
    case FUSE_SYMLINK:
        return DISK_WRITE;
    default:
        return DISK_NO_OPERATION;
    }
}

void aim_set(const struct disk_aim *wanted)
{
    aim = *wanted;
    stream = (struct random_stream){.key = aim.rare_seed};
    any_sync_ns = monotonic_now_ns() + aim.within_ns / 4 * 3;
    server_usage.progress = (struct disk_progress){0};
    for (size_t i = 0; i < SYNC_CLASSES_MAX; i++)
        server_usage.syncs.classes[i].passed = 0;
}

const char *aim_count_sync(const struct disk *disk, const struct fuse_in_header *header)
{
    static char latest[DISK_PATTERN_MAX];
    char path[DISK_PATH_MAX];
    if (aim_classify(header) == DISK_SYNC) {
        sync_class_advance(latest, disk_path(disk, disk->files[header->nodeid], path));
        sync_class_find(&server_usage.syncs, latest)->seen++;
    }
    return latest;
}

static bool chooses(const char *sync_class)
{
    struct disk_progress *progress = &server_usage.progress;
    struct sync_count *count = sync_class_find(&server_usage.syncs, sync_class);
    progress->is_rare = sync_class_is_chosen(&server_usage.syncs, count, random_next(&stream));
    if (!progress->is_rare && (monotonic_now_ns() < any_sync_ns || random_next(&stream) & 1)) {
        count->passed++;
        progress->skipped++;
        return false;
    }
    count->hits++;
    progress->skipped = count->passed;
    snprintf(progress->sync_class, sizeof(progress->sync_class), "%s", sync_class);
    return true;
}

bool aim_holds(const struct fuse_in_header *header, const char *sync_class)
{
    enum disk_operation operation = aim_classify(header);
    /* Killing the program closes its files, which must not start their write-back. */
    if (server_usage.progress.has_stopped)
        return operation || header->opcode == FUSE_RELEASE;
    if (!operation || operation != aim.during)
        return false;
    if (operation == DISK_SYNC)
        sync_class_list(server_usage.progress.passed, sync_class);
    if (!(aim.rare_seed ? chooses(sync_class) : sync_class_matches(aim.sync_class, sync_class)))
        return false;
    if (aim.skip) {
        aim.skip--;
        return false;
    }
    server_usage.progress.has_stopped = true;
    return operation == DISK_SYNC;
}
