/* This is a small blocking client of the Redis protocol (chaos/workload/resp.h) with deadlines. */
#ifndef SEVER_CHAOS_DRIVER_RESP_CONNECTION_H
#define SEVER_CHAOS_DRIVER_RESP_CONNECTION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "chaos/workload/resp.h"
#include "proxy/base/address.h"
#include "proxy/base/error.h"
#include "proxy/base/text.h"

struct resp_connection {
    int fd;           /* This is -1 while it is not connected. */
    struct text in;   /* the received bytes */
    size_t in_offset; /* the offset of the first unconsumed byte */
};

void resp_init(struct resp_connection *connection);
void resp_close(struct resp_connection *connection);

/* Connects to `target` from `source`, which may be NULL. The deadline is in monotonic time, and
 * `abort_fd` may be -1. Returns 0 or a negative errno, which is -ECANCELED if `abort_fd` becomes
 * readable. */
[[nodiscard]]
int resp_connect(struct resp_connection *connection, const struct address *target,
                 const struct address *source, uint64_t deadline_ns, int abort_fd,
                 struct error *error);

/* Sends one command and waits for its reply, which is valid until the next call. *sent is set if
 * the server may have seen any of it. Returns 0, or a negative errno such as -ETIMEDOUT,
 * -ECONNRESET, -EPROTO, -EMSGSIZE or -ECANCELED, after which the caller closes the connection. */
[[nodiscard]]
int resp_call(struct resp_connection *connection, const char *const *words, size_t count,
              uint64_t deadline_ns, int abort_fd, struct resp_reply *reply, bool *sent,
              struct error *error);
/* Works like resp_call, for a command that resp_append_command has encoded. */
[[nodiscard]]
int resp_send(struct resp_connection *connection, const struct text *command, uint64_t deadline_ns,
              int abort_fd, struct resp_reply *reply, bool *sent, struct error *error);

/* A caller that parses the replies itself uses these two. The second appends to `in`, and returns
 * the number of bytes, which is 0 if the server has closed the connection. Both may return
 * -errno. */
[[nodiscard]]
int resp_write(struct resp_connection *connection, const struct text *out, uint64_t deadline_ns,
               int abort_fd, bool *sent);
[[nodiscard]]
long resp_read(struct resp_connection *connection, uint64_t deadline_ns, int abort_fd);

/* Returns whether the idle connection is open and has no unread or unsolicited bytes. */
bool resp_is_usable(const struct resp_connection *connection);

#endif
