/* A request is a read or a write between its command and its response. request.c describes its
 * states. */
#ifndef RAFTKV_NODE_REQUEST_H
#define RAFTKV_NODE_REQUEST_H

#include "examples/raftkv/node/node.h"

struct client;

enum {
    REQUEST_OVERHEAD = 512,        /* counted for a request besides its bytes */
    REQUESTS_MAX = 65536,          /* unanswered reads and writes of all clients */
    TURN_PROPOSALS_MAX = 64 << 20, /* bytes a leader proposes in a turn: one batch */
};

enum request_kind { REQUEST_LOCAL, REQUEST_READ, REQUEST_WRITE };

enum request_state {
    REQUEST_QUEUED,  /* to be worked on */
    REQUEST_WAITING, /* for a leader: nobody has been asked, nothing proposed */
    REQUEST_ASKED,   /* a write was proposed or handed to the leader; a read index was asked for */
    REQUEST_GRANTED, /* a read that waits until its index is applied */
    REQUEST_READY,   /* a read that is done as soon as its client has room for the answer */
    REQUEST_DONE     /* the reply is there */
};

struct request {
    struct client *client;    /* NULL once it has gone */
    struct request *after;    /* the client's next */
    struct request *previous; /* all unanswered ones, by arrival */
    struct request *next;
    enum request_kind kind;
    enum request_state state;
    unsigned protocol; /* of its client, when it asked */
    uint64_t id;
    uint64_t arrived_ns;
    uint64_t batch;               /* read: the ask that it shares ... */
    uint64_t asked_ns;            /* ... and when that was last sent */
    uint64_t index;               /* write: where appended, 0 unknown; read: its read index */
    uint64_t term;                /* write: of the appended entry */
    struct raft_payload *payload; /* the command, after the origin */
    struct bytes reply;
    size_t size; /* what it counts against CLIENT_BYTES_MAX; set at creation */
};

/* The payload of a log entry: origin u64 (a random number per start of a node), request id u64,
 * then a command of kv.h or sessions.h. */
enum { ORIGIN_BYTES = 16 };

/* Returns a buffer with room for the origin, to which the caller appends an encoded command. */
struct bytes request_begin_body(void);
/* Creates a request and frees its body. Returns NULL if there are too many requests. */
struct request *request_create(struct node *node, struct client *client, enum request_kind kind,
                               struct bytes *body);
/* A request that has its answer already, to keep the order of a client's answers. */
struct request *request_create_done(struct client *client, const struct bytes *reply);
/* The client can have the answer now. */
bool request_is_answered(const struct request *request);
/* Appends the answer of a request that has one: a read's is made here, from the state as it is, so
 * that no more than one client's room is ever filled with values. */
void request_append_response(struct node *node, struct request *request, struct bytes *out);
void request_destroy(struct request *request); /* an answered one */
uint64_t request_timeout_ns(const struct node *node);

void requests_open(struct node *node);
void requests_close(struct node *node); /* clients are gone */
/* Takes the waiting requests one step further: asks, proposes, refuses. What there is no room for
 * now, at the leader or on the way to it, goes on waiting. */
void requests_submit(struct node *node, struct raft_actions *actions);
/* What raft answered. */
void requests_note_proposal(struct node *node, const struct raft_proposal *proposal);
void requests_note_read(struct node *node, const struct raft_read *read);
/* This PROPOSE or READ_INDEX message certainly did not leave this node; others are ignored. */
void requests_note_unsent(struct node *node, const struct raft_message *message);
void requests_note_transition(struct node *node, const struct raft_transition *transition);
/* Applies one log entry and answers its request when it is one of ours. */
void requests_apply(struct node *node, uint64_t index, const struct raft_entry *entry);
/* Sets the applied index after a snapshot has replaced the state machine. */
void requests_note_snapshot(struct node *node, uint64_t index);
/* After applying: reads whose index is reached, writes that were overwritten, those out of time. */
void requests_settle(struct node *node);
/* There are requests that the next turn can submit at once. */
bool requests_can_go_on(const struct node *node);

#endif
