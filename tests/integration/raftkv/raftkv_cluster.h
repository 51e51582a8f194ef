/* Runs three raftkv processes, n1 to n3, that a test can kill, stop and damage without severd. A
 * test can also start n4, which is not in --peers.
 *
 * Node N has the address 127.R.S.N, where R and S come from the test's process ID so that runs do
 * not collide. It accepts clients on port 6379 and peers on port 16379. The test's main function
 * sets `program`, and lists the tests with CLUSTER_TEST. */
#ifndef SEVER_TESTS_INTEGRATION_RAFTKV_RAFTKV_CLUSTER_H
#define SEVER_TESTS_INTEGRATION_RAFTKV_RAFTKV_CLUSTER_H

#include "tests/lib/test.h"

#include <fcntl.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proxy/base/monotonic.h"
#include "tests/integration/lib/raftkv.h"
#include "tests/lib/files.h"

enum { NODES = 3, SLOTS = NODES + 1, REPLY_MAX = 8192, WAIT_LIMIT_MS = 20000 };

struct cluster {
    char directory[64];
    char host[SLOTS][32];
    char peers[256];
    pid_t pid[SLOTS];
    bool joins[SLOTS];    /* The node is started with --join. */
    const char *extra[4]; /* more options, NULL-terminated */
    rlim_t descriptors;   /* the hard limit, or 0 to inherit it */
};

extern char program[512];
extern struct cluster cluster;

/* ---------------------------------------------------------------------------- processes --- */

void start_node(unsigned i);

/* Exit status, or 128 + signal. */
int wait_for_exit(unsigned i);

void kill_node(unsigned i, int number);
bool exits_in_time(unsigned i, int *code);
int set_up(void **state);
int tear_down(void **state);

/* ------------------------------------------------------------------------------- client --- */

struct connection {
    int fd;
};

struct connection dial(unsigned i);
bool read_line(struct connection *connection, char *line);

/* Reads a reply such as "OK", "-ERR ...", "(nil)" or the bytes of a bulk string. For an array it
 * reads only the header, such as "*2". Returns false if no reply arrives. */
bool read_reply(struct connection *connection, char *reply);

/* Sends one inline command and reads its reply. */
bool ask(struct connection *connection, const char *command, char *reply);

void hang_up(struct connection *connection);

/* Sends one command on a new connection. */
bool query_node(unsigned i, const char *command, char *reply);

bool info_has(unsigned i, const char *line);
void show_logs(void);
bool log_has(unsigned i, const char *text);

/* Waits until all allowed nodes have a quorum and one of them leads. Returns that node. */
unsigned await_leader(unsigned allowed);

/* Repeats the command until node i replies with `wanted`. */
void await_reply(unsigned i, const char *command, const char *wanted);

/* Raises the election timeout, so that a stall of a busy machine does not look like a failure. */
void use_long_election_timeout(void);

unsigned start_all(void);

#define CLUSTER_TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

#endif
