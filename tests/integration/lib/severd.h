/* A severd process of the build under test, on a unix socket in a directory of its own. */
#ifndef SEVER_TESTS_INTEGRATION_LIB_SEVERD_H
#define SEVER_TESTS_INTEGRATION_LIB_SEVERD_H

#include "tests/lib/test.h"

#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proxy/base/monotonic.h"
#include "proxy/wire/client.h"
#include "tests/lib/files.h"

struct severd {
    pid_t pid;
    int log_fd;     /* its standard error */
    char log[8192]; /* what severd_await_log has read last */
    char directory[64], url[96], run_directory[96];
    struct wire_client *client;
};

/* Reads severd's log until a line contains `wanted`. */
void severd_await_log(struct severd *severd, const char *wanted);

/* Starts severd without waiting. `extra` is a NULL-terminated list of arguments, and `prepare` runs
 * in the child before exec. Both may be NULL. */
void severd_launch(struct severd *severd, const char *workers, const char *const *extra,
                   void (*prepare)(struct severd *severd));

/* Starts severd and waits until it is ready. */
void severd_start(struct severd *severd, const char *workers, const char *const *extra);

/* Sends the signal, and checks that severd exits with 0 and removes its files. */
void severd_stop_with(struct severd *severd, int signal);

void severd_stop(struct severd *severd);

/* Sends a request that must succeed, and frees `body`. The caller owns the response, which is NULL
 * for status 204. */
json_t *severd_request(struct severd *severd, const char *method, const char *path, json_t *body);

void severd_send(struct severd *severd, const char *method, const char *path, json_t *body);
void severd_add_node(struct severd *severd, const char *name);

/* Adds a route on a free port; returns the port it listens on. */
int severd_add_route(struct severd *severd, const char *name, const char *protocol,
                     int upstream_port, const char *from, const char *to);

#endif
