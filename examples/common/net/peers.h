/* Manages the connections between nodes. Each node dials every other node from its --bind address,
 * so a proxy can tell the sender and the receiver of every connection. A connection carries the
 * frames (frame.h) of the node that dialled it, and acknowledgements in the other direction. */
#ifndef COMMON_NET_PEERS_H
#define COMMON_NET_PEERS_H

#include "examples/common/frame.h"
#include "examples/common/net/listener.h"
#include "examples/common/options.h"
#include "proxy/base/random.h"

enum {
    PEERS_MAX = 32,        /* Node numbers are less than this. */
    INCOMING_MAX = 32,     /* This includes connections that have not sent HELLO yet. */
    INCOMING_UNKNOWN = 255 /* This marks a connection that has not sent HELLO yet. */
};

/* A connection that another node has dialled. */
struct incoming {
    struct peers *peers;
    struct incoming *previous, *next;
    struct loop_watch watch;
    struct loop_timer hello; /* This is the deadline for the HELLO frame. */
    struct bytes in;
    struct bytes parts; /* The handler collects the payloads of PART frames here. */
    uint8_t node;
    struct node_option greeting; /* This has the name from HELLO, and the address if it gave one. */
    uint64_t received;           /* This counts frames. */
};

/* A connection that this node dials. */
struct dialer {
    struct peers *peers;
    uint8_t node;
    enum node_link state;
    struct loop_watch watch;
    struct loop_timer timer; /* It redials, or checks for a timeout. */
    struct bytes in, out;
    bool begun;                  /* Some of `out` has been written. */
    bool takes_parts;            /* The peer has announced that it accepts PART frames. */
    uint64_t sent, acknowledged; /* These count the frames of the current connection. */
    uint64_t progress_ns;        /* The timeout counts from this time. */
    uint32_t redials;            /* An acknowledgement resets this count. */
};

struct peers_handler {
    /* Returning false closes the connection. */
    bool (*take)(struct incoming *incoming, const struct frame *frame);
    void (*refuse)(struct incoming *incoming, const char *problem); /* Reports a damaged frame. */
    void (*connected)(struct dialer *dialer);
    /* The remaining functions are optional. */
    /* Returns the number of a node that need not be listed, or INCOMING_UNKNOWN to refuse it. */
    uint8_t (*identify)(struct peers *peers, const char *name);
    void (*greeted)(struct incoming *incoming);
    /* This is called before dialer->acknowledged is updated. */
    void (*acknowledged)(struct dialer *dialer, uint64_t received);
    bool (*refill)(struct dialer *dialer); /* Puts one frame into the empty `out`, if it has one. */
    void (*closed)(struct dialer *dialer);
    bool announces_parts; /* Incoming connections first get an ACK of 0. */
    bool resets;          /* A failed connection is reset, so the kernel discards its old data. */
};

struct peers {
    /* The server sets these fields and zeroes the others. */
    const struct peers_handler *handler;
    void *context;
    struct loop *loop;
    const struct common_options *options;
    const char *cluster;             /* Both ends of a connection must agree on this text. */
    const struct node_option *nodes; /* An index into this list is a node's number. */
    uint8_t node_count;              /* peers_open dials this many, except for this node. */
    char address[ADDRESS_TEXT_MAX];  /* HELLO announces this address unless it is empty. */
    uint64_t timeout_ns; /* A handshake may take this long, and an acknowledgement twice as long. */
    struct random_stream random;

    struct listener listener;
    struct incoming *first;
    uint32_t incoming_count;
    struct dialer dialers[PEERS_MAX];
    uint64_t sent_bytes, received_bytes;
};

/* Listens for the other nodes, if there are any, and dials them in the next turn. */
[[nodiscard]]
int peers_open(struct peers *peers, struct error *error);
[[nodiscard]]
int peers_listen(struct peers *peers, struct error *error); /* It may be called repeatedly. */
void peers_close(struct peers *peers);                      /* A zeroed structure is accepted. */

/* Counts a frame that the caller adds to `out`. Returns true if no other is unacknowledged. */
bool dialer_count_frame(struct dialer *dialer);
void dialer_write(struct dialer *dialer); /* Writes as much as the socket accepts. */
void dialer_open(struct peers *peers, uint8_t node);
void dialer_close(struct dialer *dialer, bool reset);

#endif
