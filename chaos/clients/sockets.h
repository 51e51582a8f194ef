/* Does the few things with plain sockets that the stores' libraries do not offer. */
#ifndef SEVER_CHAOS_CLIENTS_SOCKETS_H
#define SEVER_CHAOS_CLIENTS_SOCKETS_H

#include "chaos/clients/serve.h"

const char *client_host(void);
/* Some images admit their default user only on loopback. This returns 127.0.0.1 if the server
 * listens both there and on $HOST. One that listens only there is still being set up. */
const char *client_prefer_loopback(void);
/* Appends the beginning of a URL, such as http://[::1]:80, with the port in $PORT. */
void client_append_origin(const char *scheme, const char *host, struct text *url);
/* Sends a text on a new connection, and appends the response until it contains `end`. */
[[nodiscard]]
int client_exchange(const char *request, const char *end, struct text *response,
                    struct error *error);
/* Returns whether an idle connection has been closed, or has got an unexpected message. */
bool client_is_broken(int fd);

#endif
