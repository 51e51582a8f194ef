/* A client sends RESP commands to a node, and receives the responses in the same order. client.c
 * explains how backpressure works. */
#ifndef RAFTKV_NODE_CLIENT_H
#define RAFTKV_NODE_CLIENT_H

#include "examples/raftkv/node/command.h"

enum {
    CLIENT_REQUESTS_MAX = 1024,  /* A client is not read from with this many requests queued, */
    CLIENT_BYTES_MAX = 16 << 20, /* or with this many bytes of requests and responses. */
    CLIENT_OUTPUT_MAX = 1 << 20, /* Beyond this much unsent output, responses stay queued. */
};

struct client {
    struct session session; /* This is first, so a pointer to it is a pointer to the client. */
    struct node *node;
    struct transaction transaction;
    struct request *first, *last; /* The queue has the order of the commands. */
    uint32_t queued_count;
    size_t queued_bytes;
    enum request_kind queued_kind; /* Queued requests are all reads or all writes. */
};

void client_open(struct client *client, struct node *node); /* The client must be zeroed. */
void client_close(struct client *client);                   /* Its pending requests continue. */
void client_take(struct client *client);                  /* Runs the commands that have arrived. */
bool client_may_take_more(const struct session *session); /* Stop reading if this is false. */
/* Moves as many responses to the output as fit, and runs the commands that had to wait. */
void client_advance(struct client *client);
/* Returns whether there is more to do at once, after all output has been sent. `was_full` says
 * that client_may_take_more was false before. */
bool client_has_work(const struct client *client, bool was_full);
void client_note_response(struct client *client); /* One of its requests has been answered. */

#endif
