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
#define PACKET_RING_BYTES (UINT64_C(12) << 20) /* a port's default buffer size */
/* This is the default size of the queue for large frames, in the kernel's accounting of about
 * 70 KiB per full GSO packet. A longer queue adds standing delay, cools the caches and slows a
 * stream. */
enum { PACKET_QUEUE_BYTES = 2 << 20 };

/* Creates and binds both sockets in the calling thread's network namespace, where it needs
 * CAP_NET_RAW and CAP_NET_ADMIN. A third of ring_bytes buffers small frames, and the rest large
 * ones. A size of 0 selects PACKET_RING_BYTES, or PACKET_QUEUE_BYTES for a queue. The caller owns
 * the descriptors, and may pass them to another process. Returns 0 or -errno. */
[[nodiscard]]
int packet_sockets_open(int device_index, uint64_t ring_bytes, int fds[PACKET_RINGS],
                        struct error *error);

/* Prepares two existing packet sockets of protocol 0 in the same way, for frames with this mark. */
int packet_sockets_prepare(const int fds[PACKET_RINGS], int device_index, uint32_t mark,
                           uint64_t ring_bytes);

struct packet_port;

/* Creates a port from sockets that packet_sockets_open made, in any process, with the same
 * ring_bytes. On success the port owns them. Returns 0 or -errno. */
[[nodiscard]]
int packet_port_create(const int fds[PACKET_RINGS], uint64_t ring_bytes, struct packet_port **port,
                       struct error *error);
void packet_port_destroy(struct packet_port *port); /* Accepts NULL. */
/* packet_port_send_by makes the port send through a borrowed packet socket that accepts virtio-net
 * headers. With `flagged`, it sets PACKET_FLAG in the first byte of the source address, which no
 * real frame does. */
enum { PACKET_FLAG = 1 };
void packet_port_send_by(struct packet_port *port, int fd, bool flagged);
int packet_port_fd(const struct packet_port *port, enum packet_ring_kind kind);
/* Makes a lab's port ignore the TCP segments for these Ethernet addresses of its nodes, instead of
 * those of an earlier call. Any thread may call this. Returns 0 or -errno. */
enum { PACKET_IGNORED_MAX = 128 };
[[nodiscard]]
int packet_port_ignore_tcp(const struct packet_port *port, const unsigned char *const *macs,
                           size_t count);
/* Returns the port's table of learned addresses, which lives as long as the port. */
struct learned *packet_port_learned(struct packet_port *port);

/* A received frame is valid until packet_port_release. */
struct packet_frame {
    struct virtio_net_hdr *header; /* It directly precedes `bytes`. */
    unsigned char *bytes;          /* the writable frame, including its Ethernet header */
    uint32_t length;               /* the number of bytes received */
    bool is_partial;               /* The frame was too long for the buffer, and is truncated. */
    enum packet_ring_kind kind;
    uint64_t arrived_ns; /* the kernel's wall-clock timestamp */
};

/* Reads up to `room` frames (at least 2) in order of arrival, and returns their number. They must
 * be released before the next call. If more are waiting, one of the descriptors is readable. Only
 * one thread may read a port. */
unsigned packet_port_take(struct packet_port *port, struct packet_frame *frames, unsigned room);
void packet_port_release(struct packet_port *port); /* Releases all frames that were read. */
/* Returns the total number of frames dropped for lack of buffer space. Any thread may call this. */
uint64_t packet_port_lost(struct packet_port *port);
void packet_port_lose(struct packet_port *port); /* Counts one more frame as dropped. */

/* Describes a frame to send. Its first bytes directly follow the header, and the rest may be
 * elsewhere. */
struct packet_parts {
    const struct virtio_net_hdr *header;
    uint32_t length; /* the number of bytes that follow the header */
    uint32_t rest_length;
    const unsigned char *rest; /* the remaining bytes, or NULL */
};
/* Sends frames to the node without blocking, and returns how many the kernel accepted before the
 * first failure. The caller must count and skip the frame that failed. Several threads may call
 * this at once. */
unsigned packet_port_send(const struct packet_port *port, const struct packet_parts *parts,
                          unsigned count);

/* Returns whether the port has no carrier, because the node's device is down. */
bool packet_port_is_down(const struct packet_port *port);

#endif
