/* Connects one client to a single server. The test runs the server's event loop, and supplies the
 * results that Raft would give. */
#ifndef SEVER_TESTS_RAFTKV_CLIENT_FIXTURE_H
#define SEVER_TESTS_RAFTKV_CLIENT_FIXTURE_H

#include "tests/lib/test.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "examples/raftkv/node/client.h"
#include "examples/raftkv/server/server.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/text.h"
#include "tests/lib/files.h"

enum { TIMEOUT_S = 30 };

struct fixture {
    char directory[64];
    int fd;             /* the client's end, non-blocking */
    struct bytes to_go; /* the client's unsent output */
    struct bytes got;   /* the client's unparsed input */
    struct raftkv_options options;
    struct server server;
};

int set_up(void **state);
int tear_down(void **state);

/* ------------------------------------------------------------------------------ the client --- */

void add_command(struct fixture *fixture, const char *words[], size_t count);

/* Queues an inline command such as "GET k". */
void add_line(struct fixture *fixture, const char *line);

char *make_value(size_t length);
void read_some(struct fixture *fixture);

/* Consumes the next response, and stores its first bytes and its size. Returns false if no complete
 * response has arrived. */
bool take_response(struct fixture *fixture, char start[16], size_t *length);

/* ---------------------------------------------------------------------------- the server --- */

/* Runs one turn of the event loop without Raft. */
void turn(struct fixture *fixture);

unsigned count_state(const struct server *server, enum request_state state);
void await_waiting(struct fixture *fixture, unsigned count);

/* Reads until there is an answer. */
size_t await_answer(struct fixture *fixture, char start[16]);

/* Submits the waiting requests as if this node led, and discards the core's actions. */
void submit_all(struct server *server);

void grant_reads(struct server *server);

/* Fails all pending writes with NOTDONE. */
void refuse_writes(struct server *server);

#define CLIENT_TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

#endif
