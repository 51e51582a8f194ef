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
const struct packet_frame *reader_next(struct reader *reader);

/* Returns whether a frame arrives within `timeout_ms`. */
bool reader_await(const struct reader *reader, int timeout_ms);

#endif
