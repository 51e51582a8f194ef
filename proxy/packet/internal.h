/* Declares what the files of the packet plane share. No other module includes this header. */
#ifndef SEVER_PACKET_INTERNAL_H
#define SEVER_PACKET_INTERNAL_H

#include "proxy/base/answer_limit.h"
#include "proxy/base/log.h"
#include "proxy/fault/pipeline.h"
#include "proxy/packet/frame.h"
#include "proxy/packet/packet.h"
#include "proxy/packet/segment.h"

enum {
    PACKET_BATCH = 64,
    PACKET_HEADERS_MAX = 256, /* Limits the headers of a GSO packet that is split. */
    PACKET_MAC_BUCKETS = 4 * RULESET_NODES_MAX, /* a power of two */
};

/* A frame as it has arrived. */
struct packet_view {
    const struct virtio_net_hdr *header; /* right in front of the frame's bytes */
    const unsigned char *bytes;
    uint32_t length;
    uint32_t network;    /* where the packet begins, behind the Ethernet header */
    uint32_t segments;   /* packets of wire size that it stands for, at least 1 */
    uint32_t wire_bytes; /* of these, without their Ethernet headers */
    bool can_be_cut;     /* into these, which are several */
    bool searching;      /* This copy goes to a possible owner, so no reject replies to it. */
    const struct packet_tap *tap; /* where it goes on; NULL in a lab */
};

struct packet_bytes {
    struct virtio_net_hdr header;
    unsigned char frame[];
};

/* This pool block holds the bytes of a GSO packet whose segments are held separately. */
struct packet_gso {
    struct segmenter segmenter; /* of these bytes */
    uint32_t references;        /* units */
    bool searching;
    const struct packet_tap *tap;
    struct packet_bytes bytes;
};

/* A held packet is a pool block. It has its own bytes (after it or in another block), or refers to
 * a segment of a GSO packet. */
struct packet_unit {
    struct fault_unit
        unit; /* first; its bytes are those from `network` on, 1 when there are none */
    uint64_t arrived_ns;
    uint32_t length; /* of the frame, as it arrived */
    uint32_t wire_bytes;
    uint32_t network;
    uint32_t index;           /* of the segment */
    struct packet_gso *gso;   /* NULL: the bytes are its own */
    struct packet_bytes *own; /* NULL: it is a segment */
    bool searching;           /* as its view, like the next */
    const struct packet_tap *tap;
};

/* A link leads from one node to another, and is open in the worker that applies its faults. */
struct packet_link {
    struct packet_plane *plane; /* NULL: not open */
    struct fault_link_counters *counters;
    struct fault_pipeline *pipeline; /* storage; in use while `piped` */
    struct loop_timer timer;
    struct answer_limit limits[FAULT_ANSWERS]; /* These limit the replies to rejects. */
    uint64_t charge;                           /* pool bytes of its units */
    uint64_t number;                           /* in the log; 0 until that has something to say */
    uint64_t logged;                           /* Identifies the faults last logged. */
    uint64_t healed_ns; /* what had arrived by then has met a cut; 0: there was none */
    uint16_t from, to;
    bool pipeline_ready, piped, cut;
    bool whole;     /* no fault on it means single packets */
    bool unsettled; /* in the plane's list */
};

struct packet_watch {
    struct loop_watch watch;
    struct packet_reader *reader;
};

/* Does something with each frame of a batch (packet_reader_frame). */
typedef void (*packet_take_fn)(struct packet_reader *reader, unsigned count);

/* A port that this worker reads. */
struct packet_reader {
    struct packet_plane *plane;
    struct packet_port *port;
    packet_take_fn take;
    uint16_t slot; /* of its node */
    uint64_t lost; /* as counted */
    struct packet_watch watches[PACKET_RINGS];
    struct loop_timer lost_timer;  /* asks the port what it lost */
    struct loop_timer watch_timer; /* tries again what could not be watched */
};

/* Represents a node of a lab. */
struct packet_node {
    struct packet_plane *plane;
    const struct packet_port_spec *spec; /* NULL: there is none in this slot */
    uint64_t serial;
    uint16_t slot;
    bool seen;
    struct answer_limit outside; /* Limits replies to packets for addresses outside the lab. */
    struct packet_reader reader; /* zero: another worker reads its port */
};

/* One direction of an adopted node's cable. */
struct packet_tap {
    struct packet_reader reader;
    const struct packet_cable_spec *spec;
    enum packet_direction direction;
};

struct packet_cable {
    uint64_t serial; /* 0: not in use */
    struct packet_tap taps[PACKET_DIRECTIONS];
};

/* This is on its way to the receiver: a frame from the port, a unit, or several units that are
 * adjacent segments of one GSO packet. */
struct packet_leaving {
    struct packet_link *link;
    struct packet_unit *first; /* NULL: it is a frame until the callback ends */
    struct fault_unit **end;   /* of the chain of units, by unit.next */
    uint32_t count;            /* units */
    struct packet_view view;   /* of what is not segments */
    uint64_t arrived_ns;
    struct {
        struct virtio_net_hdr header;
        unsigned char frame[PACKET_HEADERS_MAX];
    } headers; /* of segments */
};

struct packet_mac {
    uint64_t address; /* 0: not in use */
    struct packet_node *node;
};

struct packet_plane {
    struct loop *loop;
    struct pool *pool;
    struct fault_counters *counters;
    struct fault_states *states;
    struct fault_connections *connections;
    struct capture_set *captures;
    uint64_t link_bytes_max;
    unsigned worker;
    const struct fault_plan *plan;
    uint64_t applied_ns; /* of the plan: all links that it heals are healed at one moment */
    const struct match_set *matches;
    struct packet_node nodes[RULESET_NODES_MAX]; /* by slot */
    uint16_t present[RULESET_NODES_MAX];         /* the slots in use */
    unsigned present_count;
    struct packet_mac macs[PACKET_MAC_BUCKETS];
    struct packet_link *links;          /* [from][to] */
    struct fault_pipeline *pipelines;   /* the same, untouched until a fault is met */
    const struct packet_cables *cables; /* NULL: nothing is adopted */
    struct packet_cable open_cables[PACKET_CABLES_MAX];

    /* The callback in hand. */
    struct packet_frame frames[PACKET_BATCH];
    uint64_t taken_ns; /* when they were taken, by both clocks */
    int64_t taken_wall_ns;
    uint64_t arrived_ns; /* of the frame in hand */
    struct packet_leaving leaving[PACKET_BATCH];
    unsigned leaving_count;
    struct packet_link *unsettled[RULESET_NODES_MAX];
    unsigned unsettled_count;
    struct {
        struct virtio_net_hdr header;
        unsigned char frame[PACKET_BYTES_MAX];
    } scratch; /* where a segment is written for who must see it whole */
};

/* A packet's fate, for the captures and the log. */
struct packet_fate {
    uint16_t from, to;
    uint64_t arrived_ns;
    enum capture_fate what;
    enum fault_cause cause;
    uint16_t fault_slot;
};

/* plane.c */

/* Returns the node that has `mac` (FRAME_MAC bytes) as its own or a learned address, or NULL. Of
 * several, it returns the one that `from` heard last. */
struct packet_node *packet_node_find(struct packet_plane *plane, const unsigned char *mac,
                                     const struct packet_node *from);
/* The node has sent from this address, which is not its device's own. */
void packet_node_learn(struct packet_node *node, const unsigned char *mac);

/* port.c */

void packet_reader_open(struct packet_reader *reader, struct packet_plane *plane,
                        struct packet_port *port, uint16_t slot, packet_take_fn take);
void packet_reader_close(struct packet_reader *reader);
/* Takes that frame of the batch in hand. NULL: it can't be read, and is dropped. */
const struct packet_frame *packet_reader_frame(const struct packet_reader *reader, unsigned index);
/* Counts what its port still has, and what it had no room for. */
void packet_reader_drop_unread(struct packet_reader *reader);
/* What it stands for on the wire. */
struct packet_view packet_view_of(const struct packet_frame *frame);

/* switch.c */

void packet_switch_frames(struct packet_reader *reader, unsigned count);

/* cable.c */

/* Ends what `next` has no more (NULL: all); and begins what is new. */
void packet_cables_close(struct packet_plane *plane, const struct packet_cables *next);
void packet_cables_open(struct packet_plane *plane, const struct packet_cables *cables);
/* Returns the port for the reply to a frame of this tap, and addresses the reply accordingly. */
const struct packet_port *packet_tap_way_back(const struct packet_tap *tap, unsigned char *answer,
                                              uint32_t length);

/* address.c */

/* Replies on behalf of the node that the frame asks for. Returns false if it is not such a
 * query. */
bool packet_respond_neighbour(struct packet_node *node, const struct packet_frame *frame);

/* link.c */

struct packet_link *packet_link_at(struct packet_plane *plane, uint16_t from, uint16_t to);
/* Begins it unless it is open, and has it take over the plan. */
void packet_link_open(struct packet_plane *plane, uint16_t from, uint16_t to);
/* Drops what it holds. */
void packet_link_end(struct packet_link *link);
void packet_links_end(struct packet_plane *plane, uint16_t slot); /* from and to this node */
/* Sends, holds or drops a frame that has arrived. Its bytes stay until packet_plane_settle. */
void packet_link_take(struct packet_link *link, const struct packet_view *view);
/* What every callback ends with: all that was delivered is sent, timers stand right, and pipelines
 * that do nothing any more are passed by. */
void packet_plane_settle(struct packet_plane *plane);

/* unit.c */

static inline struct packet_unit *packet_unit_of(const struct fault_unit *unit)
{
    return (struct packet_unit *)(uintptr_t)unit; /* its first member */
}
/* With a copy of the frame. NULL: the link has its share of the memory, or there is none. */
struct packet_unit *packet_unit_hold(struct packet_link *link, const struct packet_view *view);
/* These copy a GSO packet and make units for its segments. A copy without units must be
 * released. */
struct packet_gso *packet_gso_hold(struct packet_link *link, const struct packet_view *view);
struct packet_unit *packet_unit_hold_segment(struct packet_link *link, struct packet_gso *gso,
                                             uint32_t index);
struct packet_unit *packet_unit_copy(struct packet_link *link, const struct packet_unit *unit);
/* What is left of the packet: stages cut it short by lowering unit.bytes. */
uint32_t packet_unit_bytes(const struct packet_unit *unit);
/* The frame as it is now. A segment's is in the plane's scratch: until the next call. */
struct packet_view packet_unit_view(struct packet_plane *plane, const struct packet_unit *unit);
/* The unit has bytes of its own from now on, which may be changed. False: no memory. */
bool packet_unit_own(struct packet_link *link, struct packet_unit *unit);
/* Gives a UDP datagram with its own bytes a payload of this length, and corrects its length fields
 * but not its checksums. Returns the payload, or NULL if there is no memory. */
unsigned char *packet_unit_resize(struct packet_link *link, struct packet_unit *unit,
                                  uint32_t payload_bytes);
void packet_unit_release(struct packet_link *link, struct packet_unit *unit);
void packet_gso_release(struct packet_link *link, struct packet_gso *gso);

/* leave.c */

/* What has arrived is sent before the callback ends, from where it is. */
void packet_leave(struct packet_link *link, const struct packet_view *view);
/* The unit is sent before the callback ends, and released. */
void packet_leave_unit(struct packet_link *link, struct packet_unit *unit);
/* Sends all that leaves. */
void packet_leave_flush(struct packet_plane *plane);
/* Sends a frame of severd's own from the node in slot `from` to the one in slot `to`. fault_slot is
 * the fault that caused the reply, or UINT16_MAX. */
void packet_send_reply(struct packet_plane *plane, const struct packet_port *port, uint16_t from,
                       uint16_t to, const struct packet_view *view, uint16_t fault_slot);
/* Counts the current frame as dropped, and notifies the captures. */
void packet_drop(struct packet_plane *plane, uint16_t from, uint16_t to,
                 const struct packet_view *view, enum fault_cause cause);
void packet_count_drop(struct packet_link *link, enum fault_cause cause, uint64_t packets);
static inline bool packet_is_noted(const struct packet_plane *plane)
{
    return plane->captures || log_shows(LOG_LEVEL_DEBUG);
}
/* Notifies the captures and the debug log, if they are enabled. */
void packet_note(struct packet_plane *plane, const struct packet_view *view,
                 const struct packet_fate *fate);

#endif
