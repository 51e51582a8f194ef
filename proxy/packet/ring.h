/* A port is the outer end of a node's device. Two AF_PACKET sockets receive the node's frames, and
 * the port also sends frames to the node.
 *
 * Theory of operation. A device carries both small packets and GSO packets of 64 KiB, but a ring
 * has one frame size. The device therefore has two sockets with one filter each. The kernel writes
 * frames of up to PACKET_SMALL_BYTES into a ring, so they need no system call each. Larger frames
 * wait in the other socket's queue, or in a second ring if that queue cannot be made long enough
 * (see ring.c). The reader merges the two sources by arrival time. Frames are received and sent
 * with a virtio-net header directly before the Ethernet header, so an unchanged packet keeps its
 * offloads and is sent from the buffer that received it.
 *
 * packet_port_lost counts the frames for which the kernel had no room. A port never receives the
 * frames that it sends. */
#ifndef SEVER_PACKET_RING_H
#define SEVER_PACKET_RING_H

#include <stdbool.h>
#include <stdint.h>

#include <linux/virtio_net.h>

#include "proxy/base/error.h"
#include "proxy/packet/learned.h"

enum packet_ring_kind { PACKET_RING_SMALL, PACKET_RING_LARGE /* or a queue */, PACKET_RINGS };
enum { PACKET_SMALL_BYTES = 1920, PACKET_BYTES_MAX = 65535 + 14 + 4 };
#define PACKET_RING_BYTES (UINT64_C(12) << 20) /* the default of a port */
/* This is the default size of the queue for large frames, in the kernel's accounting of about
 * 70 KiB per full GSO packet. A longer queue adds standing delay, cools the caches and slows a
 * stream. */
enum { PACKET_QUEUE_BYTES = 2 << 20 };

/* Makes and binds both sockets in the network namespace that the calling thread is in. ring_bytes:
 * for frames that wait; a third for small ones, the rest for large ones; 0: PACKET_RING_BYTES, but
 * PACKET_QUEUE_BYTES for a queue. Needs CAP_NET_RAW and CAP_NET_ADMIN there. fds: the caller's to
 * close. They can be handed to another process. -errno. */
int packet_sockets_open(int device_index, uint64_t ring_bytes, int fds[PACKET_RINGS],
                        struct error *error);

/* Prepares two existing packet sockets of protocol 0 in the same way, for frames with this mark. */
int packet_sockets_prepare(const int fds[PACKET_RINGS], int device_index, uint32_t mark,
                           uint64_t ring_bytes);

struct packet_port;

/* Has what is needed to read from sockets that packet_sockets_open made with the same ring_bytes,
 * in any process; takes them over on success. -ENOMEM, -errno. */
int packet_port_create(const int fds[PACKET_RINGS], uint64_t ring_bytes, struct packet_port **port,
                       struct error *error);
void packet_port_destroy(struct packet_port *port); /* NULL is fine */
/* From now on it sends by that packet socket, which is borrowed and takes virtio-net headers.
 * flagged: with PACKET_FLAG in the first byte of the source address, as no real frame has it. */
enum { PACKET_FLAG = 1 };
void packet_port_send_by(struct packet_port *port, int fd, bool flagged);
int packet_port_fd(const struct packet_port *port, enum packet_ring_kind kind);
/* What is known of the node behind it, as long as the port is there. */
struct learned *packet_port_learned(struct packet_port *port);

/* A frame that was taken, until it is released. */
struct packet_frame {
    struct virtio_net_hdr *header; /* right in front of `bytes` */
    unsigned char *bytes;          /* from the Ethernet header on; may be written to */
    uint32_t length;               /* of the Ethernet frame, as far as it is there */
    bool is_partial;               /* it was longer than there is room for: the rest is lost */
    enum packet_ring_kind kind;
    uint64_t arrived_ns; /* wall clock, by the kernel */
};

/* Takes frames in order of arrival, at most `room` (2 or more): what they say stays until they are
 * released, which is done before more are taken. Returns how many; when there are more, one of the
 * descriptors is readable. For one thread alone. */
unsigned packet_port_take(struct packet_port *port, struct packet_frame *frames, unsigned room);
void packet_port_release(struct packet_port *port); /* all that were taken */
/* Frames that the kernel found no room for, ever. Any thread. */
uint64_t packet_port_lost(struct packet_port *port);
void packet_port_lose(struct packet_port *port); /* counts one more */

/* The frame's first bytes lie right behind the header; the rest of it may be elsewhere. */
struct packet_parts {
    const struct virtio_net_hdr *header;
    uint32_t length; /* behind the header */
    uint32_t rest_length;
    const unsigned char *rest; /* NULL: there is none */
};
/* Sends to the node; never waits. Any thread, several at once. Returns how many the kernel took,
 * from the first on; one that it did not take is skipped by the caller, who counts it. */
unsigned packet_port_send(const struct packet_port *port, const struct packet_parts *parts,
                          unsigned count);

#endif
