/* Decides whether a link that was steadily busy before a fault has stayed silent afterwards.
 *
 * Traffic has no failures that outage.h could count, but the same measure applies: a pause is
 * normal up to twice the longest usual one. Only data counts, unlike handshakes and keep-alives.
 * Silence is only a warning by default. A strict audit first keeps the load going, and a control
 * run then shows how long the link pauses without faults.
 *
 * tests/unit/chaos/run/test_silent_links.c measures how often these rules are wrong. */
#ifndef SEVER_CHAOS_CHECK_LIVENESS_SILENCE_H
#define SEVER_CHAOS_CHECK_LIVENESS_SILENCE_H

#include "chaos/experiment/node_set.h"
#include "proxy/base/monotonic.h"

#define SILENCE_SAMPLE_NS (200 * NS_PER_MS)
/* A circuit breaker or a backoff gets this long, unless the user has written a deadline. */
#define SILENCE_PATIENCE_NS (90 * NS_PER_S)
enum { SILENCE_KINDS_MAX = 16 };

/* One direction between two nodes. It begins zeroed, and the caller frees `samples`. */
struct silence_link {
    struct silence_sample {
        uint64_t at_ns, total;
        uint64_t after_ns; /* The new data came after this time. */
    } *samples;            /* The counter had grown at each of these times. */
    size_t count, capacity;
    uint64_t polled_ns; /* when the counter was last read */
    /* These are the kinds of requests that it has carried most recently. Responses have none. */
    struct silence_kind {
        uint32_t verb, request; /* They stand for words such as "POST" and "POST /orders". */
        uint64_t first_ns, last_ns, repetitions;
    } kinds[SILENCE_KINDS_MAX];
};

static inline bool silence_is_from_client(const struct silence_link *link)
{
    return link->kinds->last_ns != 0;
}

enum silence_state { SILENCE_BUSY, SILENCE_UNDECIDED, SILENCE_SILENT };

/* Records the link's counter. Call it about every SILENCE_SAMPLE_NS. */
void silence_note(struct silence_link *link, uint64_t at_ns, uint64_t total);
/* Records the kind of a request in the link's latest data. */
void silence_note_kind(struct silence_link *link, uint32_t verb, uint32_t request);
/* Returns the number of samples up to and including this time. */
size_t silence_count_until(const struct silence_link *link, uint64_t at_ns);
/* Returns the longest pause that is normal for a link that was steadily busy at this time, or 0 if
 * it was not. */
uint64_t silence_find_pause_ns(const struct silence_link *link, uint64_t at_ns);
/* Returns whether the link had been used by then, but so briefly that it is worth waiting for. */
bool silence_is_too_early(const struct silence_link *link, uint64_t at_ns);
enum silence_state silence_judge(const struct silence_link *link, uint64_t pause_ns,
                                 uint64_t healed_ns, uint64_t now_ns);

/* Returns whether the link has carried more than one exchange since the faults. */
bool silence_has_resumed(const struct silence_link *link, uint64_t healed_ns, uint64_t now_ns);

struct silence_network {
    struct silence_link *links; /* The link from a to b has the index a * node_count + b. */
    size_t node_count;
    uint64_t end_ns;     /* the time of the last sample under the load */
    node_set with_ports; /* The load may be what gives these nodes their work. */
};

static inline struct silence_link *silence_link_at(const struct silence_network *network,
                                                   size_t from, size_t to)
{
    return &network->links[from * network->node_count + to];
}

/* Returns the nodes that have received a request. */
node_set silence_find_servers(const struct silence_network *network);
/* Returns whether either node has sent the other any data after this time. */
bool silence_have_talked(const struct silence_network *network, size_t one, size_t other,
                         uint64_t since_ns);

/* Describes a link that was busy at `busy_ns`, but is not at `now_ns`. */
struct silence_loss {
    size_t from, to;
    uint64_t busy_ns, healed_ns, now_ns;
    uint64_t pause_ns;        /* its longest normal pause */
    bool is_overdue;          /* The wait for it is over. */
    bool needs_same_requests; /* A peer takes its work over only if it gets the same requests. */
};

/* Returns whether links between peers now do the link's work. `peers[i]` has the nodes that can
 * stand in for node i, including itself. A database is no peer of its cache. */
bool silence_has_moved(const struct silence_network *network, const node_set *peers,
                       const struct silence_loss *loss);
/* Returns the servers to which the link's client now sends the same requests instead. */
node_set silence_find_successors(const struct silence_network *network,
                                 const struct silence_loss *loss);
/* Returns whether the link's client has nothing to do, because its own clients have moved on. */
bool silence_is_relieved(const struct silence_network *network, const struct silence_loss *loss);

#endif
