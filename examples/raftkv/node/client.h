/* A client sends RESP commands to a node, and receives the responses in the same order. client.c
 * explains how backpressure works. */
#ifndef RAFTKV_NODE_CLIENT_H
#define RAFTKV_NODE_CLIENT_H

#include "examples/raftkv/node/command.h"

enum {
    CLIENT_REQUESTS_MAX = 1024,  /* queued requests of one client: it is not read beyond */
    CLIENT_BYTES_MAX = 16 << 20, /* queued requests and answers: it is not read beyond */
    CLIENT_OUTPUT_MAX = 1 << 20, /* unsent answers of one client: more stay requests */
};

struct client {
    struct session session; /* This is first, so a pointer to it is a pointer to the client. */
    struct node *node;
    struct transaction transaction;
    struct request *first, *last; /* queued, in order of the commands */
    uint32_t queued_count;
    size_t queued_bytes;
    enum request_kind queued_kind; /* of the reads or writes among them: all are of one */
};

void client_open(struct client *client, struct node *node); /* a zeroed one */
void client_close(struct client *client);                   /* its open requests go on without it */
void client_take(struct client *client);                    /* the commands that are in */
bool client_may_take_more(const struct session *session);   /* Stop reading if this is false. */
/* Answers are in out, as many as may be there, and commands that had to wait go on. */
void client_advance(struct client *client);
/* When all of out has been sent: there is more to do at once. was_full: client_may_take_more was
 * false before. */
bool client_can_go_on(const struct client *client, bool was_full);
void client_note_response(struct client *client); /* one of its requests is answered */

#endif
