/* One GET request, which never blocks. Only the status of the response and the target of a redirect
 * matter. The port may turn out to speak another protocol. */
#ifndef SEVER_CHAOS_CLUSTER_HTTP_REQUEST_H
#define SEVER_CHAOS_CLUSTER_HTTP_REQUEST_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proxy/base/address.h"

enum { HTTP_PATH_MAX = 200, HTTP_VALUE_MAX = 200, HTTP_HEAD_MAX = 2048 };

struct http_headers { /* An empty value selects the default. */
    char host[HTTP_VALUE_MAX], accept[HTTP_VALUE_MAX];
};

struct http_request {
    struct address target;
    char path[HTTP_PATH_MAX];
    int fd; /* This is -1 once the request has ended. */
    uint64_t send_ns, deadline_ns;
    bool is_sent;
    char head[HTTP_HEAD_MAX]; /* the first bytes of the response */
    size_t length;
    int status;          /* This is 0 until the status has arrived. */
    uint64_t latency_ns; /* how long that took */
};

/* Connects from the calling thread's network namespace. The request is held back for `delay_ns`, so
 * that a server that greets its clients in another protocol is sent nothing. The result is that of
 * http_request_advance. */
[[nodiscard]]
int http_request_begin(struct http_request *request, const struct address *target, const char *path,
                       uint64_t delay_ns, uint64_t deadline_ns);
/* Returns -EINPROGRESS until the request has ended, and then 0 if it has a status. -EPROTO means
 * that the server has sent something other than HTTP. */
[[nodiscard]]
int http_request_advance(struct http_request *request);
/* Waits until the request has ended. Returns -ECANCELED once `abort_fd` is readable. */
[[nodiscard]]
int http_request_finish(struct http_request *request, int abort_fd);
/* Returns whether the response redirects to the same server, and then stores the new path. The
 * server may also call itself `name`, and may use the port at which it is published. */
bool http_request_find_redirect(const struct http_request *request, const char *name,
                                uint16_t published_port, char path[HTTP_PATH_MAX]);
void http_request_abandon(struct http_request *request);

#endif
