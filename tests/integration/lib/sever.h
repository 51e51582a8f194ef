/* Helpers that run the built `sever` and wait for its output. Files go into a temporary directory,
 * whose path on a command line also identifies the test's processes. */
#ifndef SEVER_TESTS_INTEGRATION_LIB_SEVER_H
#define SEVER_TESTS_INTEGRATION_LIB_SEVER_H

#include "tests/lib/test.h"

#include <dirent.h>
#include <sched.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include <jansson.h>

#include "proxy/base/monotonic.h"
#include "proxy/base/text.h"
#include "tests/lib/child.h"
#include "tests/lib/files.h"

enum { PASS = 0, FAIL = 1, CANNOT_RUN = 2, UNKNOWN = 3, WAIT_LIMIT_S = 30 };

/* If this is set and the test runs as root, programs are started as an ordinary user. */
extern bool as_nobody;

extern char sever[512];
extern char test_directory[];

/* The schedule of a partition in a real run. A pass needs answers before the partition, and a read
 * and a write between the minority's deadline and the heal, so each of these windows must outlast a
 * stall of a busy machine. Under the thread sanitizer, such a stall can take seconds. */
#ifdef __SANITIZE_THREAD__
#define SPLIT_BEGINS "2s"
#define SPLIT_HEALED "9s"
#define SPLIT_RESTARTED "9500ms"
#define SPLIT_STOPS "4s"
#define SPLIT_RECOVERS "5s"
#define SPLIT_DURATION "15s"
#define SPLIT_ELECTION "1500ms"
#else
#define SPLIT_BEGINS "1s"
#define SPLIT_HEALED "4s"
#define SPLIT_RESTARTED "4200ms"
#define SPLIT_STOPS "1500ms"
#define SPLIT_RECOVERS "2500ms"
#define SPLIT_DURATION "6500ms"
#define SPLIT_ELECTION "300ms" /* raftkv's default */
#endif

/* Three raftkv servers. The readers keep reading a node whose other clients wait in writes. */
static const char head[] =
    "name: test run\n"
    "seed: 1\n"
    "cluster:\n"
    "  nodes: 3\n"
    "  command: [raftkv, --id, '{name}', --bind, '{address}', -p, '{port.client}', --peer-port,\n"
    "            '{port.peer}', --peers, '{peers}', --data, '{dir}', --log-level, debug]\n"
    "  ports: {client: 6379, peer: 16379}\n"
    "  peers: '{name}={address}:{port.peer}'\n"
    "  leader: 'role:leader'\n"
    "  ready: {within: 30s}\n"
    "workload: {kind: register, clients: 6, readers: 3, keys: 2, rate: 120, timeout: 500ms}\n";

/* ---- files ----------------------------------------------------------------------------------- */

const char *path_of(char *buffer, size_t size, const char *run, const char *name);
void write_experiment(const char *name, const char *top, const char *rest);
char *read_file(const char *run, const char *name);
json_t *read_journal(const char *run);
size_t count_of(const char *text, const char *what);

/* ---- processes ------------------------------------------------------------------------------- */

/* Counts the processes that have this text on their command line. */
size_t count_processes(const char *text);

size_t await_processes(const char *run, bool (*enough)(size_t count));
void expect_no_process(const char *run);

/* Starts a program with the built programs in PATH, as the user that `as_nobody` selects. */
void start_program(struct child *child, const char *const words[]);

/* Starts `sever run`. `more` holds further arguments, or is NULL. */
void start(struct child *child, const char *experiment, const char *run, const char *const more[]);

/* Runs an experiment, appends its output to *output, and checks that no process is left. */
int run(const char *experiment, const char *name, const char *const more[], struct text *output);

void expect_code(int code, int expected, const struct text *output);

/* Waits for a run that start() began, and checks its exit code and a part of its output. Runs spend
 * most of their time waiting, so a test starts its independent runs together. */
void expect_finish(struct child *child, int expected, const char *part);

/* Reads the output until a line contains this text. */
void await_line(struct child *child, const char *text);

/* The process of the run that has this on its command line. */
pid_t find_process(const char *run_name, const char *text);

int sever_set_up(void **state);

extern char memory_directory[256];

/* Mounts a tmpfs on one empty directory, in a mount namespace of this process. raftkv and apkv
 * sync every write, and on a disk that other programs keep busy a sync can outlast a fault. The
 * directory stays on the disk if mounting is not permitted, or if its files are to be kept. */
void keep_in_memory(const char *directory);

/* This is not for tests of etcd, which allocates 128 MB for the log of each node. */
int sever_set_up_in_memory(void **state);

int sever_tear_down(void **state);

/* ---- users ---- */

/* Registers a test twice, for the current user and for an ordinary user. */
#define AS_BOTH(function)                                                                          \
    {#function, function, NULL, NULL, NULL},                                                       \
    {                                                                                              \
        #function "_as_nobody", function, NULL, NULL, &as_nobody                                   \
    }

/* Call this first in such a test. It selects the user, and skips if that user cannot create a
 * lab. */
void become_as_asked(void **state);

#endif
