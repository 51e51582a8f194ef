/* Notices when the disk with the run's directory is full. The nodes keep their data there, so what
 * they then do says nothing about them. */
#ifndef SEVER_CHAOS_RUN_HOST_DISK_H
#define SEVER_CHAOS_RUN_HOST_DISK_H

#include "chaos/report/report.h"

struct host_disk { /* It starts zeroed. */
    uint64_t next_look_ns;
    bool was_full;
};

/* Marks the test as broken if the disk is full. `exit` is NULL unless a node has just exited. */
void host_disk_look(struct host_disk *disk, struct report *report, const struct nemesis_exit *exit);
/* Does the same a few times a second, however often it is called. */
void host_disk_watch(struct host_disk *disk, struct report *report, uint64_t now_ns);

#endif
