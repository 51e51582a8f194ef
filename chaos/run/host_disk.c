#include "chaos/run/host_disk.h"

#include <errno.h>
#include <string.h>
#include <sys/statvfs.h>

#include "chaos/run/node_logs.h"
#include "proxy/base/monotonic.h"

#define LOOK_INTERVAL_NS (250 * NS_PER_MS)
/* A node that allocates a large file at once fails earlier, and then says why. */
enum { FULL_BYTES = 64 << 10, SCARCE_BYTES = 1 << 30 };

static bool fills_disks(const struct experiment *experiment)
{
    for (size_t i = 0; i < experiment->step_count; i++)
        if (experiment->steps[i].disk.kind == DISK_FULL)
            return true;
    return experiment->nemesis.is_random && experiment->nemesis.kinds >> NEMESIS_DISK_FULL & 1;
}

static bool blames_space(const struct report *report, const struct nemesis_exit *exit)
{
    struct text log = {0};
    if (exit && !exit->excused && !fills_disks(report->experiment))
        node_logs_append_tail(report, exit->node, exit->at_ns, &log);
    bool blames = strcasestr(text_get(&log), strerror(ENOSPC));
    text_free(&log);
    return blames;
}

void host_disk_look(struct host_disk *disk, struct report *report, const struct nemesis_exit *exit)
{
    const struct experiment_cluster *cluster = &report->experiment->cluster;
    struct statvfs state;
    struct error error = {0};
    if (disk->was_full || cluster_type_of(cluster->network)->adopts_nodes ||
        fstatvfs(report->directory_fd, &state) < 0 || state.f_blocks == 0)
        return;
    uint64_t free_bytes = (uint64_t)state.f_bavail * state.f_frsize;
    disk->was_full = free_bytes < FULL_BYTES || (state.f_files && !state.f_favail) ||
                     (free_bytes < SCARCE_BYTES && blames_space(report, exit));
    if (!disk->was_full)
        return;
    error_set(&error, -ENOSPC,
              "the disk with the results was full during the run: free some space, or choose "
              "another disk with --out");
    report_set_broken_test(report, TEST_HOST, &error);
}

void host_disk_watch(struct host_disk *disk, struct report *report, uint64_t now_ns)
{
    if (now_ns < disk->next_look_ns)
        return;
    disk->next_look_ns = now_ns + LOOK_INTERVAL_NS;
    host_disk_look(disk, report, NULL);
}
