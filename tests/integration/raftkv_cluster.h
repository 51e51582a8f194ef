/* Runs three raftkv processes, n1 to n3, that a test can kill, stop and damage without severd. A
 * test can also start n4, which is not in --peers.
 *
 * Node N has the address 127.R.S.N, where R and S come from the test's process ID so that runs do
 * not collide. It accepts clients on port 6379 and peers on port 16379. The test's main function
 * sets `program`, and lists the tests with CLUSTER_TEST. */
#ifndef SEVER_TESTS_INTEGRATION_RAFTKV_CLUSTER_H
#define SEVER_TESTS_INTEGRATION_RAFTKV_CLUSTER_H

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
#include "tests/integration/raftkv.h"
#include "tests/lib/files.h"

enum { NODES = 3, SLOTS = NODES + 1, REPLY_MAX = 8192, PATIENCE_MS = 20000 };

struct cluster {
    char directory[64];
    char host[SLOTS][32];
    char peers[256];
    pid_t pid[SLOTS];
    bool joins[SLOTS];    /* The node is started with --join. */
    const char *extra[4]; /* more options, NULL-terminated */
    rlim_t descriptors;   /* hard limit; 0: as it is */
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

/* A reply without its type ("OK", "-ERR ..." keeps the dash), a bulk's bytes, "(nil)"; "*2" of an
 * array, whose items come next. False: no answer. */
bool read_reply(struct connection *connection, char *reply);

/* One inline command. */
bool ask(struct connection *connection, const char *command, char *reply);

void hang_up(struct connection *connection);

/* A connection for one command. */
bool ask_node(unsigned i, const char *command, char *reply);

bool info_has(unsigned i, const char *line);
void show_logs(void);
bool log_has(unsigned i, const char *text);

/* The leader, once one of the allowed nodes is it and all allowed ones have a quorum. */
unsigned await_leader(unsigned allowed);

/* Until node i answers this to that. */
void await_reply(unsigned i, const char *command, const char *wanted);

/* For tests without a failure: a busy machine's hiccup must not look like one. */
void be_patient(void);

unsigned start_all(void);

#define CLUSTER_TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

#endif
