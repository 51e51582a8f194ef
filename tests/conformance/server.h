/* Starts severd with Toxiproxy's options, and sends raw HTTP requests to it. */
#ifndef SEVER_TESTS_CONFORMANCE_SERVER_H
#define SEVER_TESTS_CONFORMANCE_SERVER_H

#include "tests/lib/test.h"

#include <arpa/inet.h>
#include <errno.h>
#include <limits.h>
#include <netinet/in.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include "proxy/base/monotonic.h"
#include "proxy/base/text.h"
#include "tests/lib/child.h"
#include "tests/lib/files.h"

enum { SERVER_ARGUMENTS_MAX = 24, SERVER_TIMEOUT_S = 60 };

struct server {
    struct child child;
    int port;
    char url[48];
    struct text log; /* the log up to the ready message */
};

struct response {
    int status;
    struct text text; /* the whole response, including the headers */
    const char *body; /* a pointer into `text` */
};

/* `before` is a wrapper command such as setpriv, and `extra` has further arguments. Each is NULL or
 * NULL-terminated. `environment` is passed to child_start. */
void server_start_by(struct server *server, const char *const before[], const char *const extra[],
                     const char *const environment[]);

void server_start(struct server *server, const char *const extra[],
                  const char *const environment[]);

/* Sends SIGTERM, and expects exit status 0. */
void server_stop(struct server *server);

/* --- sockets --- */

struct sockaddr_in loopback(int port);

/* Returns a socket that listens on a free loopback port. */
int listen_anywhere(int backlog, int *port);

/* Returns -1 and sets errno if the connection fails. */
int connect_to(int port);

int accept_from(int listener);
void send_text(int fd, const char *bytes, size_t length);
void expect_bytes(int fd, const char *wanted, size_t length);

/* --- requests --- */

/* `headers` has complete lines or is "", and `body` may be NULL. The caller frees the response's
 * text. */
void server_request(const struct server *server, const char *method, const char *path,
                    const char *headers, const char *body, struct response *response);

/* Sends a request, and expects this status. */
void server_expect(const struct server *server, const char *method, const char *path,
                   const char *body, int status);

/* Creates a proxy for the upstream port, and returns the port on which it listens. */
int server_add_proxy(const struct server *server, const char *name, int upstream);

#endif
