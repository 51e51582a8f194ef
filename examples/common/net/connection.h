/* Accepts client connections, and moves bytes between their sockets and their sessions. Output is
 * sent at the end of the turn, when the writes that it acknowledges are durable. A client that has
 * too much queued is not read from, which provides backpressure. */
#ifndef COMMON_NET_CONNECTION_H
#define COMMON_NET_CONNECTION_H

#include "examples/common/net/listener.h"
#include "examples/common/session.h"

struct connection {
    struct connection_list *list;
    struct connection *previous, *next;
    struct loop_watch watch;
    struct session *session;
    bool dead; /* The connection is freed at the end of the turn. */
};

struct connection_handler {
    struct session *(*open)(void *context);
    void (*close)(struct session *session);
    void (*take)(struct session *session); /* Runs the commands in the input. */
    bool (*may_take_more)(const struct session *session);
    /* Ends the turn of a dirty session, and calls connection_send. Returns true if there is more to
     * do without waiting for an event. */
    bool (*flush)(struct connection *connection);
};

struct connection_list { /* Initialize this to zero. */
    const struct connection_handler *handler;
    void *context;
    struct listener listener;
    struct connection *first;
    uint32_t count, maximum;
};

/* Raises the open file limit, and allows as many clients as it permits, up to `maximum`. The server
 * keeps `reserved` descriptors for itself. Fails if fewer than 8 clients would fit. */
[[nodiscard]]
int connections_set_limit(struct connection_list *list, int reserved, uint32_t maximum,
                          struct error *error);
[[nodiscard]]
int connections_listen(struct connection_list *list, struct loop *loop,
                       const struct address *address, struct error *error);
bool connections_flush(struct connection_list *list); /* Returns true if there is more to do. */
void connections_close(struct connection_list *list);

/* Sends the session's output, and ends a closing session unless it has `pending` responses. Returns
 * true if everything was sent and the connection remains open. */
bool connection_send(struct connection *connection, bool pending);

#endif
