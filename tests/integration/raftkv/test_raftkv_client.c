/* Checks that one demanding client cannot exhaust a raftkv node's memory. */
#include "tests/lib/test.h"

#include <pthread.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proxy/base/monotonic.h"
#include "proxy/base/text.h"
#include "tests/integration/lib/raftkv.h"
#include "tests/lib/child.h"
#include "tests/lib/files.h"

enum {
    WAIT_LIMIT_S = 20,
    MEMORY_MAX_KIB = 200 << 10 /* the limit for a node, whatever one client does */
};

static char program[512], directory[64], host[32];
static struct child node;

static int set_up(void **state)
{
    (void)state;
    static unsigned turn;
    unsigned id = (unsigned)getpid() + turn++;
    snprintf(host, sizeof(host), "127.89.%u.%u", id / 250 % 250, id % 250 + 1);
    snprintf(directory, sizeof(directory), "/tmp/raftkv-XXXXXX");
    assert_non_null(files_begin(directory));
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    child_kill(&node);
    files_end(directory);
    return 0;
}

static int dial(void)
{
    uint64_t end = monotonic_now_ns() + WAIT_LIMIT_S * NS_PER_S;
    int fd;
    while ((fd = raftkv_dial(host, WAIT_LIMIT_S)) < 0) {
        assert_compare(monotonic_now_ns(), <, end);
        monotonic_sleep_until(monotonic_now_ns() + 5 * NS_PER_MS);
    }
    return fd;
}

/* peers: NULL for a cluster of one. */
static void start_node(const char *peers)
{
    const char *argv[] = {program,
                          "--id",
                          "n1",
                          "--data",
                          directory,
                          "--bind",
                          host,
                          "--election-timeout",
                          peers ? "2s" : "300ms",
                          peers ? "--peers" : NULL,
                          peers,
                          NULL};
    /* AddressSanitizer keeps freed memory, 256 MiB of it, which is not what is measured here */
    const char *options = getenv("ASAN_OPTIONS");
    char sanitizer[512];
    snprintf(sanitizer, sizeof(sanitizer), "ASAN_OPTIONS=%s:quarantine_size_mb=16",
             options ? options : "");
    const char *environment[] = {sanitizer, NULL};
    child_start(&node, argv, environment);
    close(dial());
}

static void expect(int fd, const char *wanted)
{
    char got[64] = "";
    size_t length = strlen(wanted);
    assert_int_equal(recv(fd, got, length, MSG_WAITALL), length);
    assert_string_equal(got, wanted);
}

static void send_all(int fd, const char *bytes)
{
    assert_int_equal(send(fd, bytes, strlen(bytes), MSG_NOSIGNAL), strlen(bytes));
}

static void write_set(struct text *text, size_t length)
{
    text_append(text, "*3\r\n$3\r\nSET\r\n$3\r\nbig\r\n$%zu\r\n", length);
    for (size_t i = 0; i < length; i++)
        text_append_bytes(text, "v", 1);
    text_append(text, "\r\n");
}

/* Reads a numeric field of INFO on a new connection. */
static uint64_t read_info(const char *name, char *info, size_t size)
{
    int fd = dial();
    size_t length = 0;
    send_all(fd, "INFO\r\nQUIT\r\n");
    for (ssize_t got = 1; got > 0 && length < size - 1; length += got > 0 ? (size_t)got : 0)
        got = recv(fd, info + length, size - 1 - length, 0);
    info[length] = '\0';
    close(fd);
    const char *line = strstr(info, name);
    return line ? strtoull(line + strlen(name), NULL, 10) : 0;
}

static void await_leader(void)
{
    uint64_t end = monotonic_now_ns() + WAIT_LIMIT_S * NS_PER_S;
    char info[4096] = "";
    while (read_info("term:", info, sizeof(info)), !strstr(info, "role:leader")) {
        assert_compare(monotonic_now_ns(), <, end);
        monotonic_sleep_until(monotonic_now_ns() + 5 * NS_PER_MS);
    }
}

static void set_big(size_t length)
{
    struct text text = {0};
    int fd = dial();
    write_set(&text, length);
    send_all(fd, text_get(&text));
    expect(fd, "+OK\r\n");
    text_free(&text);
    close(fd);
}

/* Checks the node's peak memory use. */
static void check_memory(void)
{
    char path[64], line[256];
    unsigned long peak = 0;
    snprintf(path, sizeof(path), "/proc/%d/status", (int)node.pid);
    FILE *file = fopen(path, "r");
    assert_non_null(file);
    while (fgets(line, sizeof(line), file))
        if (strncmp(line, "VmHWM:", 6) == 0)
            peak = strtoul(line + 6, NULL, 10);
    fclose(file);
    print_message("the node had at most %lu KiB\n", peak);
    assert_in_range(peak, 1, MEMORY_MAX_KIB);
}

struct pipeline {
    int fd;
    unsigned count;
    const char *command; /* with its end of line */
};

/* Sends the command `count` times and then QUIT. Returns NULL if a send fails. */
static void *send_pipeline(void *context)
{
    struct pipeline *pipeline = context;
    ssize_t length = (ssize_t)strlen(pipeline->command);
    bool whole = true;
    for (unsigned i = 0; i < pipeline->count && whole; i++)
        whole = send(pipeline->fd, pipeline->command, (size_t)length, MSG_NOSIGNAL | MSG_MORE) ==
                length;
    whole = whole && send(pipeline->fd, "QUIT\r\n", 6, MSG_NOSIGNAL) == 6;
    return whole ? pipeline : NULL;
}

/* Returns the number of bytes that arrive before the node closes the connection. */
static size_t read_all(int fd)
{
    static char room[1 << 20];
    size_t length = 0;
    ssize_t got;
    while ((got = recv(fd, room, sizeof(room), 0)) > 0)
        length += (size_t)got;
    assert_int_equal(got, 0);
    return length;
}

/* Sends from another thread, and returns the total size of the replies. */
static size_t run_pipeline(int fd, unsigned count, const char *command)
{
    pthread_t sender;
    void *sent;
    struct pipeline pipeline = {fd, count, command};
    assert_int_equal(pthread_create(&sender, NULL, send_pipeline, &pipeline), 0);
    size_t length = read_all(fd);
    shutdown(fd, SHUT_RDWR); /* releases the sender if it waits */
    assert_int_equal(pthread_join(sender, &sent), 0);
    assert_non_null(sent);
    return length;
}

/* --------------------------------------------------------------------------------- tests --- */

/* Hundreds of megabytes of replies cause backpressure on the connection many times. */
static void a_long_pipeline_completes(void **state)
{
    (void)state;
    enum { VALUE = 16500, COUNT = 20480 };
    start_node(NULL);
    await_leader();
    set_big(VALUE);
    int fd = dial();
    assert_int_equal(run_pipeline(fd, COUNT, "GET big\r\n"),
                     (size_t)COUNT * (strlen("$16500\r\n") + VALUE + 2) + strlen("+OK\r\n"));
    close(fd);
    check_memory();
}

/* 9 KiB of requests produce a gigabyte of replies. */
static void unread_replies_use_bounded_memory(void **state)
{
    (void)state;
    enum { VALUE = 1 << 20, COUNT = 1024 };
    char first;
    start_node(NULL);
    await_leader();
    set_big(VALUE);
    int fd = dial(), other = dial();
    struct pipeline pipeline = {fd, COUNT, "GET big\r\n"};
    assert_non_null(send_pipeline(&pipeline));
    assert_int_equal(recv(fd, &first, 1, MSG_PEEK), 1);
    send_all(other, "PING\r\n"); /* others are served */
    expect(other, "+PONG\r\n");
    check_memory();
    assert_int_equal(read_all(fd),
                     (size_t)COUNT * (strlen("$1048576\r\n") + VALUE + 2) + strlen("+OK\r\n"));
    check_memory();
    close(fd);
    close(other);
}

/* A transaction's replies are built when it is applied, even if they cannot be sent yet. */
static void unread_transaction_replies_use_bounded_memory(void **state)
{
    (void)state;
    enum { VALUE = 1 << 20, COUNT = 100, READS = 4 };
    static const char transaction[] =
        "MULTI\r\nGET big\r\nGET big\r\nGET big\r\nGET big\r\nEXEC\r\n";
    char first;
    start_node(NULL);
    await_leader();
    set_big(VALUE);
    int fd = dial();
    struct pipeline pipeline = {fd, COUNT, transaction};
    assert_non_null(send_pipeline(&pipeline));
    assert_int_equal(recv(fd, &first, 1, MSG_PEEK), 1);
    set_big(VALUE); /* others are served */
    size_t queued = strlen("+OK\r\n") + READS * strlen("+QUEUED\r\n");
    size_t values = strlen("*4\r\n") + READS * (strlen("$1048576\r\n") + VALUE + 2);
    assert_int_equal(read_all(fd), COUNT * (queued + values) + strlen("+OK\r\n"));
    check_memory();
    close(fd);
}

/* Without a leader, writes wait until they time out, and later commands queue behind them. */
static void check_waiting(unsigned count, const char *command)
{
    char peers[128];
    snprintf(peers, sizeof(peers), "n2=%s:1,n3=%s:2", host, host); /* These peers do not exist. */
    start_node(peers);
    int fd = dial();
    send_all(fd, "SET k v\r\n");
    assert_compare(run_pipeline(fd, count, command), >, count);
    check_memory();
    close(fd);
}

static void waiting_writes_use_bounded_memory(void **state)
{
    (void)state;
    struct text command = {0};
    write_set(&command, 1 << 20);
    check_waiting(400, text_get(&command));
    text_free(&command);
}

static void replies_queued_behind_a_write_use_bounded_memory(void **state)
{
    (void)state;
    check_waiting(400000, "INFO\r\n");
}

static void a_starting_node_responds_while_it_replays_its_log(void **state)
{
    (void)state;
    enum { COUNT = 500000 };
    char info[4096];
    uint64_t applied = 0;
    unsigned between = 0;
    start_node(NULL);
    await_leader();
    int fd = dial();
    assert_compare(run_pipeline(fd, COUNT, "INCR n\r\n"), >, COUNT);
    close(fd);
    child_kill(&node);
    start_node(NULL);
    uint64_t end = monotonic_now_ns() + WAIT_LIMIT_S * NS_PER_S;
    while (applied < COUNT) {
        uint64_t before = applied;
        applied = read_info("applied_index:", info, sizeof(info));
        if (applied > before) /* Only a server that makes no progress runs out of time. */
            end = monotonic_now_ns() + WAIT_LIMIT_S * NS_PER_S;
        between += applied > 0 && applied < COUNT;
        assert_compare(monotonic_now_ns(), <, end);
    }
    print_message("%u answers while the log was applied\n", between);
    assert_compare(between, >, 0);
}

#define NODE_TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        NODE_TEST(a_long_pipeline_completes),
        NODE_TEST(unread_replies_use_bounded_memory),
        NODE_TEST(unread_transaction_replies_use_bounded_memory),
        NODE_TEST(waiting_writes_use_bounded_memory),
        NODE_TEST(replies_queued_behind_a_write_use_bounded_memory),
        NODE_TEST(a_starting_node_responds_while_it_replays_its_log),
    };
    files_find_built("bin/raftkv", program, sizeof(program));
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests_name("integration/raftkv_client", tests, NULL, NULL);
}
