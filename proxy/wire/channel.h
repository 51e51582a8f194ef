/* Carries JSON objects between severd and its supervisor, one on each line of a stream socket.
 * Neither side ever blocks. proxy/api/supervisor.h describes the messages. */
#ifndef SEVER_WIRE_CHANNEL_H
#define SEVER_WIRE_CHANNEL_H

#include <stdbool.h>

#include <jansson.h>

#include "proxy/base/text.h"

/* The supervisor uses these names in X-Sever-By: for the faults of its own experiment, and for
 * those of steps that it was asked to play. */
#define WIRE_BY_EXPERIMENT "sever"
#define WIRE_BY_STEP "sever step"

struct wire_channel {
    int fd;
    bool is_open; /* A zeroed channel is closed. It also closes if the peer ends or never reads. */
    struct text input, output;
};

/* Takes over the message, and sends as much as the socket accepts. A closed channel drops it. */
void wire_channel_send(struct wire_channel *channel, json_t *message);
/* Sends more. `output` is empty once everything has been sent. */
void wire_channel_flush(struct wire_channel *channel);
/* Returns a new reference to the next message, or NULL if none is complete. */
json_t *wire_channel_receive(struct wire_channel *channel);
void wire_channel_close(struct wire_channel *channel);

#endif
