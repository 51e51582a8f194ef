/* A capture records the packets that cross a lab, each with its fate.
 *
 * Theory of operation. A capture selects a node, a link or the whole lab, with a filter in
 * libpcap's language. The packet plane records each packet once its fate is known. For each capture
 * that selects it, the worker copies its first bytes into its own bounded ring, without locking or
 * waiting. Packets that do not fit are counted, and the file reports that count. The control thread
 * reads the rings and writes pcapng, with each packet's fate as its comment:
 *
 *   n1->n2 delivered after 80.012 ms
 *   n1->n2 dropped: loss, by fault wan-loss
 *   n1->n2 dropped after 12.300 ms: cut by partition brain
 *   n1->n2 answered by severd
 *   n2->n1 severd's answer, by fault no-service
 *
 * The names for a packet's slots come from the set that its worker uses when it records the packet,
 * so a record keeps its meaning however late it is read.
 *
 * Each packet appears in the file once, because Wireshark would take a second copy for a
 * retransmission. Packets are ordered and timestamped by when they were delivered or dropped, and
 * the comment gives the time that they spent in severd. A capture of one node has one interface
 * with the node's name. Packets from the node are outbound, and packets for it are inbound, even if
 * they never arrived. A capture of a link or of the whole lab has one interface per sender, on
 * which packets are outbound. Replies that severd sends on behalf of a node (to ARP and neighbour
 * solicitations, or for a reject fault) cross no link and are not counted. They appear in captures
 * of the link from that node, after the packet that caused them, and are marked as severd's.
 *
 * A filter sees IP packets, so ARP and other protocols appear only in unfiltered captures. An
 * offloaded checksum is completed if the whole packet was captured. */
#ifndef SEVER_CAPTURE_CAPTURE_H
#define SEVER_CAPTURE_CAPTURE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proxy/base/error.h"
#include "proxy/fault/counters.h"
#include "proxy/fault/plan.h"
#include "proxy/match/match.h"

enum {
    CAPTURE_MAX = 8,                 /* simultaneous captures */
    CAPTURE_SNAPLEN_MIN = 14,        /* an Ethernet header */
    CAPTURE_SNAPLEN_DEFAULT = 65549, /* This is also the maximum, and fits any packet. */
    CAPTURE_READ_MIN = 1 << 17,      /* A buffer of this many bytes fits any packet. */
};

/* --- workers --- */

enum capture_fate {
    CAPTURE_DROPPED,
    CAPTURE_DELIVERED,
    CAPTURE_ANSWERED, /* severd answered this query for a node's address. */
    CAPTURE_RESPONSE, /* severd sent this reply to node `to` on behalf of node `from`. */
};

/* A packet whose fate is known. */
struct capture_packet {
    uint16_t from, to; /* plan slots; `to` is FAULT_NO_NODE if the destination is unknown */
    const unsigned char *bytes; /* the frame, including its Ethernet header */
    uint32_t length;
    uint32_t network;                         /* the offset of the network header */
    bool checksum_missing;                    /* The transport checksum is offloaded. */
    uint16_t checksum_start, checksum_offset; /* the checksum's position, as in virtio_net_hdr */
    uint64_t arrived_ns, left_ns; /* the monotonic times of arrival and of delivery or drop */
    enum capture_fate fate;
    enum fault_cause cause; /* the reason for a drop */
    uint16_t fault_slot;    /* the fault that dropped or replied, or UINT16_MAX */
};

/* The set of active captures is published to the workers like a plan. NULL is an empty set. */
struct capture_set;

/* Records the packet in every capture that selects it. A worker passes its own number, and may use
 * only the set that was last published to it. */
void capture_note(struct capture_set *set, unsigned worker, const struct capture_packet *packet);

/* --- control thread --- */

enum capture_kind { CAPTURE_LAB, CAPTURE_NODE, CAPTURE_LINK };

struct capture_spec {
    enum capture_kind kind;
    const char *from, *to; /* A node capture uses only `from`. */
    bool both_ways;        /* A link capture includes the reverse direction. */
    const char *filter;    /* an expression shorter than RULESET_MATCH_MAX, or "" for all packets */
    uint32_t snaplen;      /* CAPTURE_SNAPLEN_MIN to _DEFAULT */
};

struct captures; /* all captures of one severd */
struct capture;

/* Creates an empty list of captures. Each capture has one ring per worker, of ring_bytes rounded up
 * to a power of two. A size of 0 selects 4 MiB. */
[[nodiscard]]
int captures_create(unsigned workers, uint64_t ring_bytes, struct captures **captures,
                    struct error *error);
void captures_destroy(struct captures *captures); /* Accepts NULL. */
/* Returns a descriptor that becomes readable when an idle capture may have new data. It stays
 * readable until captures_wake_take is called. */
int captures_wake_fd(const struct captures *captures);
void captures_wake_take(struct captures *captures);
size_t captures_count(const struct captures *captures);
/* Ends all captures. The packets that are already in the rings can still be read. */
void captures_end(struct captures *captures);

/* Opens a capture with a copy of `spec`, which the next capture_set_create includes. Returns 0,
 * -EINVAL for an invalid filter (at the error location "filter"), -EBUSY if CAPTURE_MAX are
 * running, or -ENOMEM. */
[[nodiscard]]
int capture_open(struct captures *captures, const struct capture_spec *spec,
                 struct capture **capture, struct error *error);
/* Excludes the capture from the next capture_set_create. */
void capture_leave(struct capture *capture);
/* Frees the capture. No worker may still use a set that contains it. */
void capture_close(struct capture *capture);

/* Returns the set of all captures under this plan, or NULL if there are none. The ruleset's arrays
 * and the plan must outlive the set. */
struct capture_set *capture_set_create(struct captures *captures, const struct ruleset *ruleset,
                                       const struct fault_plan *plan);
void capture_set_destroy(struct capture_set *set); /* Accepts NULL. */

/* Writes the next complete blocks of the pcapng file into a buffer of at least CAPTURE_READ_MIN
 * bytes. Returns the number of bytes written, which is 0 if no data is ready. */
size_t capture_read(struct capture *capture, uint64_t now_ns, void *buffer, size_t size);
/* Returns the monotonic time at which capture_read will have data, or UINT64_MAX if the caller
 * should wait for the wake descriptor. */
uint64_t capture_due_ns(struct capture *capture);
/* Returns whether the capture has ended and has been read completely. */
bool capture_is_over(const struct capture *capture);

#endif
