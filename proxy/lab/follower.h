/* Makes connect() to a forwarded port fail while nothing listens behind it in the node.
 *
 * Theory of operation. The kernel announces no listeners, so a thread polls each node's sockets.
 * While the node's port is closed, the host's listener holds its clients (io/syn_hold.h), and the
 * thread refuses them. A client that arrives just after the server has started is not refused, but
 * has to retransmit its SYN. The gateway cannot do this, because it has left the host's network
 * namespace. */
#ifndef SEVER_LAB_FOLLOWER_H
#define SEVER_LAB_FOLLOWER_H

#include "proxy/base/address.h"

struct follower;

struct follower_port {
    int listener;             /* The follower keeps a duplicate of this socket. */
    int lookup_fd, interface; /* These are for sock_diag_is_open. The socket is borrowed. */
    struct address server, client;
};

/* Follows a port, and creates *follower if that is NULL. `slot` is below LAB_PORTS_MAX. A port that
 * cannot be followed, such as one that is not on IPv4 loopback, accepts every client. */
void follower_add(struct follower **follower, unsigned slot, const struct follower_port *port);
/* Sets the address of the server behind a slot. `follower` may be NULL. */
void follower_move(struct follower *follower, unsigned slot, const struct address *server);
/* Does nothing if the slot is not followed. The last port takes *follower with it. */
void follower_remove(struct follower **follower, unsigned slot);

#endif
