/* Sockets are non-blocking. Every wait polls the socket and a descriptor that tells the caller's
 * thread to give up. Deadlines are therefore exact, and a run that ends early does not wait for
 * servers that have stopped responding.
 *
 * Whether any part of a command was sent decides between a failed and an unknown outcome. For that
 * reason resp_call reports it in `sent`, and resp_is_usable detects a connection that the server
 * has closed before the next command is written to it. */
#include "chaos/driver/resp/connection.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "chaos/history/history.h"
#include "proxy/base/wait.h"

enum { READ_SIZE = 16 * 1024 };

void resp_init(struct resp_connection *connection)
{
    *connection = (struct resp_connection){.fd = -1};
}

void resp_close(struct resp_connection *connection)
{
    if (connection->fd >= 0)
        close(connection->fd);
    text_free(&connection->in);
    resp_init(connection);
}

[[nodiscard]]
static int open_from(const struct address *target, const struct address *source)
{
    int fd = socket(target->storage.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return -errno;
    int one = 1;
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof(one));
    /* The port is chosen at connect(), so that sources are not limited to one port per socket. */
    setsockopt(fd, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, &one, sizeof(one));
    if (source && bind(fd, (const struct sockaddr *)&source->storage, source->length) < 0) {
        int code = -errno;
        close(fd);
        return code;
    }
    return fd;
}

int resp_connect(struct resp_connection *connection, const struct address *target,
                 const struct address *source, uint64_t deadline_ns, int abort_fd,
                 struct error *error)
{
    char text[ADDRESS_TEXT_MAX];
    resp_close(connection);
    int fd = open_from(target, source);
    if (fd < 0)
        return error_set(error, fd, "can't open a socket to %s: %s", address_format(target, text),
                         strerror(-fd));
    int code = 0;
    if (connect(fd, (const struct sockaddr *)&target->storage, target->length) < 0)
        code = errno == EINPROGRESS ? wait_ready(fd, POLLOUT, abort_fd, deadline_ns) : -errno;
    int failure = 0;
    socklen_t size = sizeof(failure);
    if (code == 0 && getsockopt(fd, SOL_SOCKET, SO_ERROR, &failure, &size) == 0 && failure)
        code = -failure;
    if (code < 0) {
        close(fd);
        return error_set(error, code, "connect to %s: %s", address_format(target, text),
                         code == -ETIMEDOUT ? "no answer in time" : strerror(-code));
    }
    connection->fd = fd;
    return 0;
}

int resp_write(struct resp_connection *connection, const struct text *out, uint64_t deadline_ns,
               int abort_fd, bool *sent)
{
    size_t done = 0;
    while (done < out->length) {
        ssize_t n = send(connection->fd, out->data + done, out->length - done, MSG_NOSIGNAL);
        if (n > 0) {
            *sent = true;
            done += (size_t)n;
        } else if (errno == EAGAIN) {
            int code = wait_ready(connection->fd, POLLOUT, abort_fd, deadline_ns);
            if (code < 0)
                return code;
        } else if (errno != EINTR) {
            return -errno;
        }
    }
    return 0;
}

long resp_read(struct resp_connection *connection, uint64_t deadline_ns, int abort_fd)
{
    char buffer[READ_SIZE];
    ssize_t count;
    do {
        int code = wait_ready(connection->fd, POLLIN, abort_fd, deadline_ns);
        if (code < 0)
            return code;
        count = recv(connection->fd, buffer, sizeof(buffer), 0);
    } while (count < 0 && (errno == EAGAIN || errno == EINTR));
    if (count < 0)
        return -errno;
    text_append_bytes(&connection->in, buffer, (size_t)count);
    return count;
}

[[nodiscard]]
static int receive_reply(struct resp_connection *connection, uint64_t deadline_ns, int abort_fd,
                         struct resp_reply *reply)
{
    for (;;) {
        size_t have = connection->in.length - connection->in_offset;
        long used =
            have ? resp_parse_reply(connection->in.data + connection->in_offset, have, reply) : 0;
        if (used < 0) {
            *reply = (struct resp_reply){.kind = RESP_STATUS,
                                         .text = connection->in.data + connection->in_offset,
                                         .length = have};
            return (int)used;
        }
        if (used > 0) {
            connection->in_offset += (size_t)used;
            return 0;
        }
        long count = resp_read(connection, deadline_ns, abort_fd);
        if (count <= 0)
            return (int)count ?: -ECONNRESET;
    }
}

int resp_send(struct resp_connection *connection, const struct text *command, uint64_t deadline_ns,
              int abort_fd, struct resp_reply *reply, bool *sent, struct error *error)
{
    *sent = false;
    if (connection->in_offset == connection->in.length) {
        text_clear(&connection->in);
        connection->in_offset = 0;
    }
    int code = resp_write(connection, command, deadline_ns, abort_fd, sent);
    if (code == 0)
        code = receive_reply(connection, deadline_ns, abort_fd, reply);
    switch (code) {
    case 0:
        return 0;
    case -ETIMEDOUT:
        return error_set(error, code, HISTORY_TIMED_OUT);
    case -EMSGSIZE:
        return error_set(error, code, RESP_TOO_LARGE);
    case -EPROTO:
        return error_set(error, code, "malformed reply");
    case -ECONNRESET:
        return error_set(error, code, "connection closed");
    default:
        return error_set(error, code, "%s", strerror(-code));
    }
}

int resp_call(struct resp_connection *connection, const char *const *words, size_t count,
              uint64_t deadline_ns, int abort_fd, struct resp_reply *reply, bool *sent,
              struct error *error)
{
    struct text command = {0};
    resp_append_command(&command, words, count);
    int code = resp_send(connection, &command, deadline_ns, abort_fd, reply, sent, error);
    text_free(&command);
    return code;
}

bool resp_is_usable(const struct resp_connection *connection)
{
    char byte;
    if (connection->fd < 0 || connection->in_offset != connection->in.length)
        return false;
    ssize_t n = recv(connection->fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT);
    return n < 0 && (errno == EAGAIN || errno == EINTR);
}
