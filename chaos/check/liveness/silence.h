/* Decides whether a link that was steadily busy before a fault has stayed silent afterwards.
 *
 * Traffic has no failures that outage.h could count, so each link is measured by its own pace. Only
 * data counts, and handshakes and keep-alives do not. Silence alone is never a violation: the
 * caller first keeps the load going, and then asks whether the link stays busy without faults. */
#ifndef SEVER_CHAOS_CHECK_LIVENESS_SILENCE_H
#define SEVER_CHAOS_CHECK_LIVENESS_SILENCE_H

#include "chaos/experiment/node_set.h"
#include "proxy/base/monotonic.h"

#define SILENCE_SAMPLE_NS (200 * NS_PER_MS)
/* A circuit breaker or a backoff gets this long, unless the user has written a deadline. */
#define SILENCE_PATIENCE_NS (90 * NS_PER_S)

/* One direction between two nodes. It begins zeroed, and the caller frees `samples`. */
struct silence_link {
    struct silence_sample {
        uint64_t at_ns, total;
    } * samples; /* The counter had grown at each of these times. */
    size_t count, capacity;
};

enum silence_state { SILENCE_BUSY, SILENCE_UNDECIDED, SILENCE_SILENT };

/* Records the link's counter. Call it about every SILENCE_SAMPLE_NS. */
void silence_note(struct silence_link *link, uint64_t at_ns, uint64_t total);
/* Returns the longest pause that is normal for a link that was steadily busy at this time, or 0 if
 * it was not. */
uint64_t silence_find_pause_ns(const struct silence_link *link, uint64_t at_ns);
/* Returns whether the link had been used by then, but too briefly to show its pace. */
bool silence_is_too_early(const struct silence_link *link, uint64_t at_ns);
enum silence_state silence_judge(const struct silence_link *link, uint64_t pause_ns,
                                 uint64_t healed_ns, uint64_t now_ns);

struct silence_network {
    struct silence_link *links; /* The link from a to b has the index a * node_count + b. */
    size_t node_count;
    uint64_t begin_ns, end_ns; /* the times of the first and the last sample under the load */
};

/* Returns whether other links now do the work of one that was busy at `busy_ns`. `peers[i]` has the
 * nodes that can stand in for node i, including itself. A database is no peer of its cache. */
bool silence_has_moved(const struct silence_network *network, const node_set *peers, size_t index,
                       uint64_t busy_ns, uint64_t now_ns);
/* Returns the nodes to which this one steadily sends data now, but had sent none by `busy_ns`. */
node_set silence_find_new_partners(const struct silence_network *network, size_t node,
                                   uint64_t busy_ns, uint64_t now_ns);

#endif
