/* Passes both sockets of a connection to a route of severd, which then relays between them. The
 * route receives them on an abstract Unix socket, and only from its own user. */
#ifndef SEVER_IO_HANDOVER_H
#define SEVER_IO_HANDOVER_H

#include "proxy/base/error.h"

/* Opens the non-blocking socket with this name. Returns its descriptor or -errno. */
[[nodiscard]]
int handover_listen(const char *name, struct error *error);
/* Returns the next client's socket, and stores its server's. Returns -EAGAIN if no connection is
 * waiting, and -EPROTO after it has discarded an invalid message. */
[[nodiscard]]
int handover_accept(int listener, int *server);
/* Returns a socket for handover_send, or -errno. Any user can take the name while the route is
 * closed, so the caller must confirm after this call that the route is open. */
[[nodiscard]]
int handover_connect(const char *name);
/* Sends copies of two non-blocking TCP sockets. It waits for up to a second if the route's queue is
 * full. Returns 0 or -errno. */
[[nodiscard]]
int handover_send(int fd, int client, int server);

#endif
