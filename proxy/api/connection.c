/* Tracks the API's connections, and closes slow ones.
 *
 * Theory of operation. A slow client costs memory (its headers and at most one body), but never
 * time. That memory is bounded. A connection must send its request and read the response before a
 * deadline, which each request resets. The number of connections is limited, and an extra one
 * closes the connection with the nearest deadline, so silent clients cannot lock others out. A
 * connection is closed by shutting down its socket, which libmicrohttpd then notices. A request
 * that waits for a change of the lab has no deadline, because the change has its own. */
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <sys/socket.h>

#include "proxy/api/internal.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/text.h"

/* A new connection has this long to send a request. */
#define IDLE_NS (30 * NS_PER_S)

static struct api_connection *connection_of(struct MHD_Connection *connection)
{
    const union MHD_ConnectionInfo *info =
        MHD_get_connection_info(connection, MHD_CONNECTION_INFO_SOCKET_CONTEXT);
    return info->socket_context;
}

void api_set_deadline(struct MHD_Connection *connection, uint64_t deadline_ns)
{
    struct api_connection *c = connection_of(connection);
    if (c)
        c->deadline_ns = deadline_ns;
}

bool api_is_gone(struct MHD_Connection *connection)
{
    char byte;
    const union MHD_ConnectionInfo *info =
        MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD);
    ssize_t got = info ? recv(info->connect_fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT) : 1;
    return got == 0 || (got < 0 && errno != EAGAIN && errno != EINTR);
}

void api_reset(struct MHD_Connection *connection)
{
    struct linger reset = {.l_onoff = 1};
    const union MHD_ConnectionInfo *info =
        MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD);
    if (!info)
        return;
    setsockopt(info->connect_fd, SOL_SOCKET, SO_LINGER, &reset, sizeof(reset));
    shutdown(info->connect_fd, SHUT_RDWR);
}

static void end_connection(struct api_connection *c)
{
    const union MHD_ConnectionInfo *info =
        MHD_get_connection_info(c->connection, MHD_CONNECTION_INFO_CONNECTION_FD);
    c->deadline_ns = UINT64_MAX;
    if (info)
        shutdown(info->connect_fd, SHUT_RDWR);
}

void api_end_nearest(const struct api *api, const struct api_server *server)
{
    struct api_connection *nearest = NULL;
    for (struct api_connection *c = api->connections; c; c = c->next)
        if ((!server || c->server == server) && c->deadline_ns < api->now_ns + IDLE_NS &&
            (!nearest || c->deadline_ns <= nearest->deadline_ns))
            nearest = c;
    if (nearest)
        end_connection(nearest);
}

void api_end_overdue(const struct api *api)
{
    for (struct api_connection *c = api->connections; c; c = c->next)
        if (c->deadline_ns <= api->now_ns)
            end_connection(c);
}

/* Disables Nagle's algorithm. libmicrohttpd writes responses and events whole, and the algorithm
 * would hold the next event for 40 ms, until the peer's delayed ACK. */
static void set_nodelay(struct MHD_Connection *connection)
{
    int on = 1;
    const union MHD_ConnectionInfo *info =
        MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD);
    if (info)
        setsockopt(info->connect_fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
}

static void open_connection(struct api_server *server, struct MHD_Connection *connection,
                            void **context)
{
    struct api *api = server->api;
    if (server->connection_count >= API_CONNECTIONS_MAX)
        api_end_nearest(api, server);
    if (!server->unix_socket)
        set_nodelay(connection);
    struct api_connection *c = memory_allocate_zeroed(1, sizeof(*c));
    c->server = server;
    c->connection = connection;
    c->deadline_ns = api->now_ns + IDLE_NS;
    c->next = api->connections;
    c->link = &api->connections;
    if (c->next)
        c->next->link = &c->next;
    api->connections = c;
    server->connection_count++;
    *context = c;
}

static void close_connection(struct api_server *server, void **context)
{
    struct api_connection *c = *context;
    *c->link = c->next;
    if (c->next)
        c->next->link = c->link;
    server->connection_count--;
    *context = NULL;
    free(c);
}

void api_note_connection(void *server, struct MHD_Connection *connection, void **context,
                         enum MHD_ConnectionNotificationCode what)
{
    if (what == MHD_CONNECTION_NOTIFY_STARTED)
        open_connection(server, connection, context);
    else if (*context)
        close_connection(server, context);
}
