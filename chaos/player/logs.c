/* How long the log of each node was when. Its lines may have no time, or that of a shifted clock;
 * the length when we looked tells when a line was there. */
#include <stdlib.h>

#include "chaos/player/nemesis_internal.h"
#include "proxy/base/monotonic.h"

static void add_mark(struct nemesis_log *log, uint64_t at_ns, uint64_t length)
{
    log->marks = memory_resize(log->marks, log->count + 1, sizeof(*log->marks));
    log->marks[log->count++] = (struct nemesis_log_mark){at_ns, length};
}

void nemesis_note_logs(struct nemesis *nemesis)
{
    for (size_t i = 0; i < nemesis->state.count; i++) {
        struct nemesis_log *log = &nemesis->logs[i];
        int64_t size = cluster_node_log_size(nemesis->setup.lab, i);
        if (size >= 0 && (log->count == 0 || log->marks[log->count - 1].length != (uint64_t)size))
            add_mark(log, monotonic_now_ns(), (uint64_t)size);
    }
}

void nemesis_free_logs(struct nemesis *nemesis)
{
    for (size_t i = 0; i < nemesis->state.count; i++)
        free(nemesis->logs[i].marks);
}

const struct nemesis_log *nemesis_logs(const struct nemesis *nemesis)
{
    return nemesis->logs;
}
