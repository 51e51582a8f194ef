/* A client of raftkv or etcd, which can have several calls in flight on its connection.
 *
 * Keys are numbers. A key's value depends only on the key and the size, so a read can check it. */
#ifndef SEVER_TESTS_BENCH_RAFT_CLIENT_H
#define SEVER_TESTS_BENCH_RAFT_CLIENT_H

#include "examples/common/resp.h"

enum { KEY_BYTES = 8, VALUE_MAX = 1000000 };

enum operation { OPERATION_WRITE = 1, OPERATION_READ, OPERATION_IS_LEADER };

struct call {
    enum operation operation; /* This is 0 if the call is over. */
    char key[KEY_BYTES + 1];
    size_t size;
    uint64_t begin_ns;
    bool succeeded; /* The write was acknowledged, the value was right, or the node leads. */
    /* Only gRPC uses the rest. */
    uint32_t stream;
    int64_t window; /* The server has granted this much beyond the initial window. */
    struct bytes request, response;
};

struct client {
    const struct protocol *protocol;
    int fd;
    struct bytes in, out;
    struct call *calls;
    unsigned depth; /* This is the number of `calls`. */
    uint64_t begun, ended;
    /* Only gRPC uses the rest. */
    int64_t window, initial_window;
    size_t received;        /* These bytes have not been returned to the server's window yet. */
    enum operation indexed; /* The server's header table begins with this operation's headers. */
};

struct protocol {
    void (*begin)(struct client *client, struct call *call); /* It encodes the request. */
    struct call *(*parse)(struct client *client); /* It returns a call that has ended, or NULL. */
};

extern const struct protocol protocol_redis, protocol_grpc;

/* Connects to 127.0.0.`host`, and returns false if nothing listens there. */
bool client_open(struct client *client, const struct protocol *protocol, unsigned host,
                 uint16_t port, unsigned depth);
void client_close(struct client *client);
/* Queues a request. The client must have fewer than `depth` calls in flight. */
void client_begin(struct client *client, enum operation operation, unsigned key, size_t size);
/* These block, and return false if the connection has ended. */
bool client_send(struct client *client);
bool client_receive(struct client *client);
/* Returns the next call whose response has been received, or NULL. */
const struct call *client_next(struct client *client);

/* Returns the call's value, which is valid until this is called again. */
const uint8_t *call_value(const struct call *call);

#endif
