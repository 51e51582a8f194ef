/* A request is a read or a write between its command and its response. request.c describes its
 * states. */
#ifndef RAFTKV_NODE_REQUEST_H
#define RAFTKV_NODE_REQUEST_H

#include "examples/raftkv/node/node.h"

struct client;

enum {
    REQUEST_OVERHEAD = 512,        /* Each request counts as this many extra bytes. */
    REQUESTS_MAX = 65536,          /* This limits the pending requests of all clients. */
    TURN_PROPOSALS_MAX = 64 << 20, /* A leader proposes at most this many bytes a turn. */
};

enum request_kind { REQUEST_LOCAL, REQUEST_READ, REQUEST_WRITE };

enum request_state {
    REQUEST_QUEUED,  /* It waits for its share of --work. */
    REQUEST_WAITING, /* It waits for a leader, and has not left the node. */
    REQUEST_SENT,    /* The write was proposed or forwarded, or a read index was requested. */
    REQUEST_GRANTED, /* The read waits until its index is applied. */
    REQUEST_READY,   /* The read waits until its client has room for the response. */
    REQUEST_DONE     /* The reply is complete. */
};

struct request {
    struct client *client;    /* This is NULL once the client has disconnected. */
    struct request *after;    /* This is the client's next request. */
    struct request *previous; /* These two link all pending requests in order of arrival. */
    struct request *next;
    enum request_kind kind;
    enum request_state state;
    unsigned protocol; /* This is the RESP version that the client used. */
    uint64_t id;
    uint64_t arrived_ns;
    uint64_t batch;               /* A read shares this request for a read index, */
    uint64_t sent_ns;             /* which was last sent at this time. */
    uint64_t index;               /* This is the write's log index or the read index, or 0. */
    uint64_t term;                /* This is the term of the write's entry. */
    struct raft_payload *payload; /* This holds the origin and the command. */
    struct bytes reply;
    size_t size; /* This many bytes count toward CLIENT_BYTES_MAX. */
};

/* The payload of a log entry: origin u64 (a random number per start of a node), request id u64,
 * then a command of kv.h or sessions.h. */
enum { ORIGIN_BYTES = 16 };

/* Returns a buffer with room for the origin, to which the caller appends an encoded command. */
struct bytes request_begin_body(void);
/* Creates a request and frees its body. Returns NULL if there are too many requests. */
struct request *request_create(struct node *node, struct client *client, enum request_kind kind,
                               struct bytes *body);
/* Creates a request that only keeps a reply in its place among the client's responses. */
struct request *request_create_done(struct client *client, const struct bytes *reply);
bool request_is_answered(const struct request *request);
/* Appends the response of an answered request. A read looks up its value only here, so that
 * waiting reads hold no values. */
void request_append_response(struct node *node, struct request *request, struct bytes *out);
void request_destroy(struct request *request); /* It must be answered. */
uint64_t request_timeout_ns(const struct node *node);

void requests_open(struct node *node);
void requests_close(struct node *node); /* The clients must be closed first. */
/* Proposes waiting writes and requests a read index for waiting reads, or refuses them. A write
 * keeps waiting if the leader, or the connection to it, has no room. */
void requests_submit(struct node *node, struct raft_actions *actions);
/* These take the results from the Raft core. */
void requests_note_proposal(struct node *node, const struct raft_proposal *proposal);
void requests_note_read(struct node *node, const struct raft_read *read);
/* This PROPOSE or READ_INDEX message certainly did not leave this node; others are ignored. */
void requests_note_unsent(struct node *node, const struct raft_message *message);
void requests_note_transition(struct node *node, const struct raft_transition *transition);
/* Applies one log entry, and responds to its request if this node proposed it. */
void requests_apply(struct node *node, uint64_t index, const struct raft_entry *entry);
/* Sets the applied index after a snapshot has replaced the state machine. */
void requests_note_snapshot(struct node *node, uint64_t index);
/* Call this after applying entries. It releases reads whose index has been reached, and fails
 * overwritten writes and requests that have timed out. */
void requests_settle(struct node *node);
/* Returns whether another turn could submit a request at once. */
bool requests_has_work(const struct node *node);

#endif
