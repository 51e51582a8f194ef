/* Connects the clients of the node (node/client.c) to their sockets. */
#include <stdlib.h>

#include "examples/raftkv/node/client.h"
#include "examples/raftkv/server/server.h"
#include "proxy/base/text.h"

static struct session *open_client(void *node)
{
    struct client *client = memory_allocate_zeroed(1, sizeof(*client));
    client_open(client, node);
    return &client->session;
}

static void close_client(struct session *session)
{
    client_close((struct client *)session);
    free(session);
}

static void take(struct session *session)
{
    client_take((struct client *)session);
}

/* Requests another turn if sending the output has ended backpressure, because no socket event would
 * resume the client. */
static bool flush(struct connection *connection)
{
    struct client *client = (struct client *)connection->session;
    client_advance(client);
    bool was_full = !client_may_take_more(&client->session);
    return connection_send(connection, client->first != NULL) && client_has_work(client, was_full);
}

const struct connection_handler clients_handler = {open_client, close_client, take,
                                                   client_may_take_more, flush};

bool clients_flush(struct server *server)
{
    uint32_t waiting = server->node.waiting_count;
    return connections_flush(&server->clients) || server->node.waiting_count > waiting;
}
