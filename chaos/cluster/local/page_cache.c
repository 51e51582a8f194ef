#include "chaos/cluster/local/page_cache.h"

#include <fcntl.h>
#include <ftw.h>

#include "chaos/cluster/local/internal.h"
#include "proxy/base/kernel.h"

#define INTERVAL_NS (100 * NS_PER_MS)
enum { OPEN_DIRECTORIES_MAX = 16, REST_TO_WORK_RATIO = 10 };

static int evict_file(const char *path, const struct stat *status, int type, struct FTW *place)
{
    (void)place;
    if (type == FTW_F && S_ISREG(status->st_mode) && status->st_size > 0) {
        int fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
        kernel_close(&fd);
    }
    return 0;
}

void page_cache_evict(struct cluster_disk *disk)
{
    /* An eviction would wait forever for the page of a write that the disk is holding. */
    if (disk->fault.kind != DISK_READ_ERROR || !disk->path.length || disk->is_aimed)
        return;
    uint64_t began_ns = monotonic_now_ns();
    if (began_ns < disk->next_eviction_ns)
        return;
    nftw(disk->path.data, evict_file, OPEN_DIRECTORIES_MAX, FTW_PHYS | FTW_MOUNT);
    disk->next_eviction_ns =
        began_ns + INTERVAL_NS + REST_TO_WORK_RATIO * (monotonic_now_ns() - began_ns);
}
