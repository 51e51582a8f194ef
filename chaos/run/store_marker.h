/* Notices when somebody deletes the keys of a store's clients, as a test suite does with FLUSHALL.
 *
 * It writes one key, the marker, and reads it often. A store that does not keep its data loses an
 * old key only when a node starts again. If the marker vanishes at another time, it was deleted. */
#ifndef SEVER_CHAOS_RUN_STORE_MARKER_H
#define SEVER_CHAOS_RUN_STORE_MARKER_H

#include <pthread.h>

#include "chaos/driver/threads.h"
#include "chaos/nemesis/record.h"

struct store_marker {
    uint64_t seen_ns; /* when the marker was last known to exist, or 0 if it has to be written */
    struct store_marker_loss {
        uint64_t seen_ns, missed_ns;
    } *losses; /* The caller frees them. */
    size_t loss_count;
    const struct driver_setup *setup; /* This is NULL unless the thread runs. */
    pthread_t thread;
    _Atomic bool stops;
};

/* A thread watches the marker, which starts zeroed. It sends one last request before it stops. */
void store_marker_start(struct store_marker *marker, const struct driver_setup *setup);
void store_marker_stop(struct store_marker *marker);
bool store_marker_was_deleted(const struct store_marker *marker,
                              const struct nemesis_record *records, size_t count);

#endif
