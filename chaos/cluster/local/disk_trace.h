/* Appends each power loss to the run's file power-losses.jsonl, so that a long run needs no more
 * memory than a short one. chaos/doc/DISKS.md describes the file, and chaos/report reads it. */
#ifndef SEVER_CHAOS_CLUSTER_LOCAL_DISK_TRACE_H
#define SEVER_CHAOS_CLUSTER_LOCAL_DISK_TRACE_H

#include "chaos/disk/trace.h"

/* Its times are monotonic, but those of the trace are wall-clock times. */
struct traced_loss {
    const char *node;
    uint64_t time_ns;   /* The node's processes were stopped then. */
    uint64_t before_ns; /* The disk still had all its data then. */
    uint64_t after_ns;  /* The disk was mounted again then, and the node was still down. */
    bool had_served;    /* The node had served since its previous power loss. */
    const struct disk_effect *effect;
    const struct disk_trace *trace;
};

[[nodiscard]]
int traced_loss_append(const struct traced_loss *loss, int directory_fd, struct error *error);

#endif
