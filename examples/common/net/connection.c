/* Implements the list of client connections. */
#include "examples/common/net/connection.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proxy/base/text.h"
#include "proxy/io/socket.h"

enum { CLIENTS_MIN = 8 };

static void connection_ready(struct loop_watch *watch, uint32_t events)
{
    struct connection *connection = loop_container(watch, struct connection, watch);
    struct session *session = connection->session;
    bool failed = events & (EPOLLERR | EPOLLHUP);
    ssize_t got = events & EPOLLIN && !failed ? net_receive(watch->fd, &session->in) : -EAGAIN;
    if (got > 0)
        connection->list->handler->take(session);
    else if (got == 0)
        session->closing = true; /* A half-closed client may still read its responses. */
    else if (failed || got != -EAGAIN)
        connection->dead = true;
    session->dirty = true;
}

static void add_connection(struct connection_list *list, int fd)
{
    struct connection *connection = memory_allocate_zeroed(1, sizeof(*connection));
    if (loop_watch_add(list->listener.watch.loop, &connection->watch, fd, EPOLLIN,
                       connection_ready)) {
        close(fd);
        free(connection);
        return;
    }
    socket_set_nodelay(fd);
    connection->list = list;
    connection->session = list->handler->open(list->context);
    connection->next = list->first;
    if (connection->next)
        connection->next->previous = connection;
    list->first = connection;
    list->count++;
}

static void accept_clients(struct loop_watch *watch, uint32_t events)
{
    static const char full[] = "-ERR max number of clients reached\r\n";
    (void)events;
    struct connection_list *list = loop_container(watch, struct connection_list, listener.watch);
    for (int fd; (fd = listener_accept(&list->listener)) >= 0;) {
        if (list->count < list->maximum) {
            add_connection(list, fd);
            continue;
        }
        ssize_t sent = send(fd, full, sizeof(full) - 1, MSG_NOSIGNAL);
        (void)sent; /* The error is sent on a best-effort basis. */
        close(fd);
    }
}

int connections_set_limit(struct connection_list *list, int reserved, uint32_t maximum,
                          struct error *error)
{
    long descriptors = listener_raise_limit();
    if (descriptors < 0)
        return error_set(error, (int)descriptors, "can't raise the open file limit: %s",
                         strerror((int)-descriptors));
    long left = descriptors - reserved;
    if (left < CLIENTS_MIN)
        return error_set(error, -EMFILE, "the open file limit is %ld: raise it to at least %d",
                         descriptors, reserved + CLIENTS_MIN);
    list->maximum = (uint32_t)left < maximum ? (uint32_t)left : maximum;
    return 0;
}

int connections_listen(struct connection_list *list, struct loop *loop,
                       const struct address *address, struct error *error)
{
    return listener_open(&list->listener, loop, address, accept_clients, error);
}

static void free_connection(struct connection *connection)
{
    struct connection_list *list = connection->list;
    list->handler->close(connection->session);
    if (list->first == connection)
        list->first = connection->next;
    else
        connection->previous->next = connection->next;
    if (connection->next)
        connection->next->previous = connection->previous;
    list->count--;
    int fd = connection->watch.fd;
    loop_watch_remove(&connection->watch);
    close(fd);
    free(connection);
}

bool connection_send(struct connection *connection, bool pending)
{
    struct bytes *out = &connection->session->out;
    while (bytes_length(out)) {
        ssize_t sent = send(connection->watch.fd, bytes_get(out), bytes_length(out), MSG_NOSIGNAL);
        if (sent >= 0) {
            bytes_consume(out, (size_t)sent);
        } else if (errno != EINTR) {
            connection->dead = errno != EAGAIN;
            return false;
        }
    }
    connection->dead = connection->session->closing && !pending;
    return !connection->dead;
}

bool connections_flush(struct connection_list *list)
{
    bool again = false;
    for (struct connection *each = list->first, *next; each; each = next) {
        struct session *session = each->session;
        next = each->next;
        if (!session->dirty)
            continue;
        session->dirty = !each->dead && list->handler->flush(each);
        if (each->dead) {
            free_connection(each);
            continue;
        }
        again = again || session->dirty;
        bool reads = list->handler->may_take_more(session) && !session->blocked;
        bool writes = bytes_length(&session->out) > 0;
        loop_watch_modify(&each->watch, (reads ? EPOLLIN : 0u) | (writes ? EPOLLOUT : 0u));
    }
    return again;
}

void connections_close(struct connection_list *list)
{
    for (struct connection *each = list->first, *next; each; each = next) {
        next = each->next;
        free_connection(each);
    }
    listener_close(&list->listener);
}
