/* Declares what the files of proxy/capture share. No other module includes this header. */
#ifndef SEVER_CAPTURE_INTERNAL_H
#define SEVER_CAPTURE_INTERNAL_H

#include "proxy/capture/capture.h"
#include "proxy/capture/ring.h"
#include "proxy/fault/ruleset.h"

enum {
    /* This limits the node names that are stored while any capture is open. Further nodes share the
     * last name. */
    CAPTURE_NAMES_MAX = 1024,
    CAPTURE_NO_NAME = UINT16_MAX,
};

/* Describes a packet in a ring. The name of the responsible fault or partition follows the struct,
 * and then the packet's bytes. */
struct capture_record {
    uint64_t left_ns, held_ns;
    uint32_t captured, length;
    uint16_t from, to; /* indices into the names, or CAPTURE_NO_NAME */
    /* An offloaded checksum covers the bytes from checksum_start on, and belongs at checksum_at. 0
     * means that it is already complete. */
    uint16_t checksum_start, checksum_at;
    uint8_t fate;        /* enum capture_fate */
    uint8_t cause;       /* enum fault_cause */
    uint8_t name_length; /* the length of the fault's or partition's name, or 0 */
    uint16_t more;       /* the number of other partitions that cut the link */
};

/* A feed carries records from one worker to the control thread. */
struct capture_feed {
    struct capture_ring ring;
    _Atomic uint64_t lost_sum;                /* packets that overflowed the ring */
    _Atomic uint64_t lost[CAPTURE_NAMES_MAX]; /* the same count for each interface name */
};

struct capture {
    struct captures *captures;
    enum capture_kind kind;
    char from[RULESET_NAME_MAX], to[RULESET_NAME_MAX];
    uint16_t from_name, to_name;
    bool both_ways;
    char filter[RULESET_MATCH_MAX];
    struct match_program *program; /* the filter, or NULL for all packets */
    uint32_t snaplen;
    struct capture_feed *feeds; /* one per worker */
    _Atomic bool armed;         /* The reader is waiting for wake_fd. */

    /* The control thread keeps the state of the file here. All times are monotonic. */
    uint64_t wall_offset_ns; /* the wall clock minus the monotonic clock */
    uint64_t begun_ns;
    uint64_t read_ns;     /* the time of the last read that returned data */
    uint64_t reported_ns; /* Loss was last reported at this time. */
    uint64_t reported_lost;
    uint64_t ended_ns; /* Packets after this time are excluded. */
    /* `begun` and `closed` are set when the first and the last block have been written. */
    bool begun, ended, closed;
    uint16_t first_names; /* the number of interfaces that are described at the start */
    /* This maps a name to its interface number plus 1, or to 0 if it has no interface yet. */
    uint16_t interface_of[CAPTURE_NAMES_MAX];
    uint16_t name_of[CAPTURE_NAMES_MAX];          /* the name of each interface */
    uint64_t written[CAPTURE_NAMES_MAX];          /* packets, by interface */
    uint64_t reported_lost_of[CAPTURE_NAMES_MAX]; /* by interface */
    /* statistics_next is the next interface whose final statistics must be written. */
    uint16_t interface_count, statistics_next;
};

struct captures {
    unsigned workers;
    uint64_t ring_bytes;
    int wake_fd;
    struct capture *list[CAPTURE_MAX];
    size_t count;
    size_t open; /* This includes captures that have left the list but are not closed yet. */
    char names[CAPTURE_NAMES_MAX][RULESET_NAME_MAX];
    uint16_t name_count;
};

/* Records which partitions cut a link. */
struct capture_cut {
    uint16_t partition; /* the first partition's index plus 1, or 0 */
    uint16_t more;
};

/* Holds the nodes that a capture selects under the set's plan. */
struct capture_selection {
    struct capture *capture;
    uint16_t from, to; /* plan slots, or FAULT_NO_NODE for an unknown name */
};

struct capture_set {
    struct captures *captures;
    const struct fault_plan *plan;
    const struct ruleset_fault *faults;
    const struct ruleset_partition *partitions;
    uint16_t name_of[RULESET_NODES_MAX]; /* by slot */
    struct capture_cut cuts[RULESET_NODES_MAX][RULESET_NODES_MAX];
    size_t count;
    struct capture_selection selections[CAPTURE_MAX];
};

/* Returns the index of this name, and adds the name if it is new. */
uint16_t captures_name(struct captures *captures, const char *name);

/* This is the buffer size for a packet's comment, such as "n1->n2 delivered after 80.012 ms". */
enum { CAPTURE_COMMENT_MAX = 512 };

#endif
