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

static char program[512];
static struct cluster cluster;

/* ---------------------------------------------------------------------------- processes --- */

static inline void start_node(unsigned i)
{
    char id[8], data[96], log[96];
    snprintf(id, sizeof(id), "n%u", i + 1);
    snprintf(data, sizeof(data), "%s/n%u", cluster.directory, i + 1);
    snprintf(log, sizeof(log), "%s/n%u.log", cluster.directory, i + 1);
    const char *argv[16] = {program,  "--id",          id,        "--data",     data,
                            "--bind", cluster.host[i], "--peers", cluster.peers};
    size_t count = 9;
    for (size_t e = 0; e < 4 && cluster.extra[e]; e++)
        argv[count++] = cluster.extra[e];
    if (cluster.joins[i])
        argv[count++] = "--join";
    pid_t parent = getpid();
    pid_t pid = fork();
    assert_compare(pid, >=, 0);
    if (pid == 0) {
        int fd = open(log, O_WRONLY | O_CREAT | O_APPEND, 0600);
        dup2(fd, STDERR_FILENO);
        struct rlimit limit = {.rlim_cur = 32, .rlim_max = cluster.descriptors};
        bool good = !cluster.descriptors || setrlimit(RLIMIT_NOFILE, &limit) == 0;
        if (good && getppid() == parent)
            execv(program, (char *const *)(uintptr_t)argv);
        _exit(127);
    }
    cluster.pid[i] = pid;
}

/* Exit status, or 128 + signal. */
static inline int wait_for_exit(unsigned i)
{
    int status;
    assert_int_equal(waitpid(cluster.pid[i], &status, 0), cluster.pid[i]);
    cluster.pid[i] = 0;
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

static inline void kill_node(unsigned i, int number)
{
    if (!cluster.pid[i])
        return;
    kill(cluster.pid[i], number);
    wait_for_exit(i);
}

static inline bool exits_in_time(unsigned i, int *code)
{
    uint64_t end = monotonic_now_ns() + PATIENCE_MS * NS_PER_MS;
    int status;
    while (waitpid(cluster.pid[i], &status, WNOHANG) == 0) {
        if (monotonic_now_ns() > end)
            return false;
        monotonic_sleep_until(monotonic_now_ns() + 5 * NS_PER_MS);
    }
    cluster.pid[i] = 0;
    *code = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
    return true;
}

static inline int set_up(void **state)
{
    (void)state;
    static unsigned turn;
    memset(&cluster, 0, sizeof(cluster));
    snprintf(cluster.directory, sizeof(cluster.directory), "/tmp/raftkv-XXXXXX");
    assert_non_null(files_begin(cluster.directory));
    unsigned id = (unsigned)getpid() * 16 + turn++;
    unsigned second = id / 250 % 100 + 128, third = id % 250 + 1;
    size_t used = 0;
    for (unsigned i = 0; i < SLOTS; i++)
        snprintf(cluster.host[i], sizeof(cluster.host[i]), "127.%u.%u.%u", second, third, i + 1);
    for (unsigned i = 0; i < NODES; i++) {
        used += (size_t)snprintf(cluster.peers + used, sizeof(cluster.peers) - used,
                                 "%sn%u=%s:16379", i ? "," : "", i + 1, cluster.host[i]);
    }
    return 0;
}

static inline int tear_down(void **state)
{
    (void)state;
    for (unsigned i = 0; i < SLOTS; i++)
        if (cluster.pid[i])
            kill(cluster.pid[i], SIGCONT);
    for (unsigned i = 0; i < SLOTS; i++)
        kill_node(i, SIGKILL);
    files_end(cluster.directory);
    return 0;
}

/* ------------------------------------------------------------------------------- client --- */

struct connection {
    int fd;
};

static inline struct connection dial(unsigned i)
{
    return (struct connection){.fd = raftkv_dial(cluster.host[i], 5)};
}

static inline bool read_line(struct connection *connection, char *line)
{
    for (size_t length = 0; length < REPLY_MAX - 1; length++) {
        if (recv(connection->fd, &line[length], 1, 0) != 1)
            return false;
        if (line[length] == '\n') {
            line[length > 0 && line[length - 1] == '\r' ? length - 1 : length] = '\0';
            return true;
        }
    }
    return false;
}

/* A reply without its type ("OK", "-ERR ..." keeps the dash), a bulk's bytes, "(nil)"; "*2" of an
 * array, whose items come next. False: no answer. */
static inline bool read_reply(struct connection *connection, char *reply)
{
    if (!read_line(connection, reply))
        return false;
    if (reply[0] == '+' || reply[0] == ':') {
        memmove(reply, reply + 1, strlen(reply));
    } else if (reply[0] == '$') {
        long size = strtol(reply + 1, NULL, 10);
        if (size < 0) {
            strncpy(reply, "(nil)", REPLY_MAX);
            return true;
        }
        assert_compare(size, <, REPLY_MAX - 2);
        if (recv(connection->fd, reply, (size_t)size + 2, MSG_WAITALL) != size + 2)
            return false;
        reply[size] = '\0';
    }
    return true;
}

/* One inline command. */
static inline bool ask(struct connection *connection, const char *command, char *reply)
{
    char line[512];
    int length = snprintf(line, sizeof(line), "%s\r\n", command);
    return connection->fd >= 0 &&
           send(connection->fd, line, (size_t)length, MSG_NOSIGNAL) == length &&
           read_reply(connection, reply);
}

static inline void hang_up(struct connection *connection)
{
    if (connection->fd >= 0)
        close(connection->fd);
    connection->fd = -1;
}

/* A connection for one command. */
static inline bool ask_node(unsigned i, const char *command, char *reply)
{
    struct connection connection = dial(i);
    bool good = ask(&connection, command, reply);
    hang_up(&connection);
    return good;
}

static inline bool info_has(unsigned i, const char *line)
{
    char reply[REPLY_MAX], wanted[64];
    snprintf(wanted, sizeof(wanted), "\n%s\r", line);
    return ask_node(i, "INFO", reply) && strstr(reply, wanted);
}

static inline void show_logs(void)
{
    char line[512], path[96];
    for (unsigned i = 0; i < SLOTS; i++) {
        snprintf(path, sizeof(path), "%s/n%u.log", cluster.directory, i + 1);
        FILE *file = fopen(path, "r");
        while (file && fgets(line, sizeof(line), file))
            fputs(line, stderr);
        if (file)
            fclose(file);
    }
}

static inline bool log_has(unsigned i, const char *text)
{
    char line[512], path[96];
    bool found = false;
    snprintf(path, sizeof(path), "%s/n%u.log", cluster.directory, i + 1);
    FILE *file = fopen(path, "r");
    while (file && !found && fgets(line, sizeof(line), file))
        found = strstr(line, text) != NULL;
    if (file)
        fclose(file);
    return found;
}

/* The leader, once one of the allowed nodes is it and all allowed ones have a quorum. */
static inline unsigned await_leader(unsigned allowed)
{
    uint64_t end = monotonic_now_ns() + PATIENCE_MS * NS_PER_MS;
    while (monotonic_now_ns() < end) {
        unsigned leader = SLOTS;
        bool ready = true;
        for (unsigned i = 0; i < SLOTS; i++) {
            if (!(allowed & (1u << i)))
                continue;
            if (info_has(i, "role:leader"))
                leader = i;
            ready = ready && info_has(i, "quorum:yes") && !info_has(i, "leader:none");
        }
        if (ready && leader < SLOTS)
            return leader;
        monotonic_sleep_until(monotonic_now_ns() + 10 * NS_PER_MS);
    }
    show_logs();
    fail_msg("no leader in time");
    return 0;
}

/* Until node i answers this to that. */
static inline void await_reply(unsigned i, const char *command, const char *wanted)
{
    char reply[REPLY_MAX] = "";
    uint64_t end = monotonic_now_ns() + PATIENCE_MS * NS_PER_MS;
    while (monotonic_now_ns() < end) {
        if (ask_node(i, command, reply) && strcmp(reply, wanted) == 0)
            return;
        monotonic_sleep_until(monotonic_now_ns() + 10 * NS_PER_MS);
    }
    show_logs();
    fail_msg("n%u answers '%s' to %s, not '%s'", i + 1, reply, command, wanted);
}

/* For tests without a failure: a busy machine's hiccup must not look like one. */
static inline void be_patient(void)
{
    cluster.extra[0] = "--election-timeout";
    cluster.extra[1] = RAFTKV_PATIENT;
}

static inline unsigned start_all(void)
{
    for (unsigned i = 0; i < NODES; i++)
        start_node(i);
    return await_leader(7);
}

#define CLUSTER_TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

#endif
