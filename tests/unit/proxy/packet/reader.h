/* Reads the frames of a port one at a time. */
#ifndef TESTS_UNIT_PROXY_PACKET_READER_H
#define TESTS_UNIT_PROXY_PACKET_READER_H

#include <poll.h>

#include "proxy/packet/ring.h"

struct reader { /* Set `port`, and zero the rest. */
    struct packet_port *port;
    struct packet_frame frames[16];
    unsigned count, next;
};

/* Returns the next frame, which is valid until the next call, or NULL if there is none. */
static inline const struct packet_frame *reader_next(struct reader *reader)
{
    if (reader->next == reader->count) {
        packet_port_release(reader->port);
        reader->next = 0;
        reader->count = packet_port_take(reader->port, reader->frames, 16);
    }
    return reader->next < reader->count ? &reader->frames[reader->next++] : NULL;
}

/* Returns whether a frame arrives within `timeout_ms`. */
static inline bool reader_await(const struct reader *reader, int timeout_ms)
{
    struct pollfd polled[PACKET_RINGS];
    for (int kind = 0; kind < PACKET_RINGS; kind++)
        polled[kind] = (struct pollfd){
            .fd = packet_port_fd(reader->port, (enum packet_ring_kind)kind), .events = POLLIN};
    return poll(polled, PACKET_RINGS, timeout_ms) > 0;
}

#endif
