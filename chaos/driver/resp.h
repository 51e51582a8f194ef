/* This is a small blocking client of the Redis protocol (chaos/workload/resp.h) with deadlines. */
#ifndef SEVER_CHAOS_DRIVER_RESP_H
#define SEVER_CHAOS_DRIVER_RESP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "chaos/workload/resp.h"
#include "proxy/base/address.h"
#include "proxy/base/error.h"
#include "proxy/base/text.h"

struct resp_connection {
    int fd;           /* -1: not connected */
    struct text in;   /* received */
    size_t in_offset; /* of the first byte not consumed yet */
};

void resp_init(struct resp_connection *connection); /* not connected */
void resp_close(struct resp_connection *connection);

/* Connects to target from source (NULL: any). deadline_ns: monotonic. abort_fd: when it becomes
 * readable the call ends with -ECANCELED; -1 for none. 0 or negative errno (-ECONNREFUSED,
 * -ETIMEDOUT, ...). */
int resp_connect(struct resp_connection *connection, const struct address *target,
                 const struct address *source, uint64_t deadline_ns, int abort_fd,
                 struct error *error);

/* Sends one command and waits for its reply, valid until the next call. *sent: whether the server
 * may have seen any of it. 0, or negative errno: -ETIMEDOUT, -ECONNRESET (closed), -EPROTO,
 * -ECANCELED; the caller then closes the connection. */
int resp_call(struct resp_connection *connection, const char *const *words, size_t count,
              uint64_t deadline_ns, int abort_fd, struct resp_reply *reply, bool *sent,
              struct error *error);
/* The same of a command that is written already (resp_append_command). */
int resp_send(struct resp_connection *connection, const struct text *command, uint64_t deadline_ns,
              int abort_fd, struct resp_reply *reply, bool *sent, struct error *error);

/* True while the idle connection looks usable: open, and without unread or unasked-for bytes. */
bool resp_is_usable(const struct resp_connection *connection);

#endif
