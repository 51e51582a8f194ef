/* Runs three apkv nodes as child processes. The tests kill them, delete their directories, and send
 * them invalid messages.
 *
 * The nodes listen on 127.90.S.1 to 127.90.S.3, on port 6379 for clients and 16379 for peers. S is
 * derived from the process ID, so that concurrent runs do not collide. */
#include "tests/lib/test.h"

#include <fcntl.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#include "examples/apkv/server/apkv.h"
#include "examples/common/frame.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/text.h"
#include "tests/lib/files.h"

enum { NODES = 3, TIMEOUT_S = 30, RESPONSE_MAX = 4096 };

static struct {
    char directory[64];
    char host[NODES][32];
    char peers[256];
    pid_t pid[NODES];
    int client[NODES]; /* a connection to each node, or -1 */
} cluster;

/* ------------------------------------------------------------------------------ processes --- */

static void serve(const char *id, const char *data, const char *host, const char *log)
{
    static struct apkv apkv;
    static struct apkv_options options;
    enum options_action action;
    struct error error = {0};
    const char *argv[] = {"apkv",    "--id",        id,         "--data", data, "--bind", host,
                          "--peers", cluster.peers, "--gossip", "100ms",  NULL};
    dup2(open(log, O_WRONLY | O_CREAT | O_APPEND, 0600), STDERR_FILENO);
    bool good = apkv_options_parse(11, (char **)(uintptr_t)argv, &options, &action, &error) == 0 &&
                apkv_open(&apkv, &options, &error) == 0;
    if (!good)
        dprintf(STDERR_FILENO, "%s %s\n", error.place, error.message);
    _exit(good ? apkv_run(&apkv) : APKV_EXIT_FAILED);
}

static void start_node(unsigned i)
{
    char id[8], data[96], log[96];
    snprintf(id, sizeof(id), "n%u", i + 1);
    snprintf(data, sizeof(data), "%s/n%u", cluster.directory, i + 1);
    snprintf(log, sizeof(log), "%s/n%u.log", cluster.directory, i + 1);
    pid_t parent = getpid(), pid = fork();
    assert_compare(pid, >=, 0);
    if (pid == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        if (getppid() == parent)
            serve(id, data, cluster.host[i], log);
        _exit(127);
    }
    cluster.pid[i] = pid;
}

static void kill_node(unsigned i)
{
    if (cluster.client[i] >= 0)
        close(cluster.client[i]);
    cluster.client[i] = -1;
    if (!cluster.pid[i])
        return;
    kill(cluster.pid[i], SIGKILL);
    waitpid(cluster.pid[i], NULL, 0);
    cluster.pid[i] = 0;
}

static int set_up(void **state)
{
    (void)state;
    static unsigned turn;
    memset(&cluster, 0, sizeof(cluster));
    snprintf(cluster.directory, sizeof(cluster.directory), "/tmp/apkv-XXXXXX");
    assert_non_null(files_begin(cluster.directory));
    unsigned third = ((unsigned)getpid() + turn++) % 250 + 1;
    size_t used = 0;
    for (unsigned i = 0; i < NODES; i++) {
        cluster.client[i] = -1;
        snprintf(cluster.host[i], sizeof(cluster.host[i]), "127.90.%u.%u", third, i + 1);
        used += (size_t)snprintf(cluster.peers + used, sizeof(cluster.peers) - used,
                                 "%sn%u=%s:16379", i ? "," : "", i + 1, cluster.host[i]);
    }
    for (unsigned i = 0; i < NODES; i++)
        start_node(i);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    for (unsigned i = 0; i < NODES; i++)
        kill_node(i);
    return files_end(cluster.directory);
}

/* -------------------------------------------------------------------------------- clients --- */

static uint64_t deadline(void)
{
    return monotonic_now_ns() + TIMEOUT_S * NS_PER_S;
}

/* Connects to the port, and retries until it is open. */
static int dial(const char *host, unsigned port)
{
    struct address address;
    struct timeval timeout = {.tv_sec = TIMEOUT_S};
    char text[48];
    snprintf(text, sizeof(text), "%s:%u", host, port);
    assert_int_equal(address_parse(text, &address, NULL), 0);
    for (uint64_t end = deadline();;) {
        int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
        setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout));
        if (connect(fd, (const struct sockaddr *)&address.storage, address.length) == 0)
            return fd;
        close(fd);
        assert_compare(monotonic_now_ns(), <, end);
        monotonic_sleep_until(monotonic_now_ns() + 5 * NS_PER_MS);
    }
}

/* Sends a command, and returns the response line or the content of a bulk string. */
static const char *query(unsigned i, const char *line)
{
    static char answer[RESPONSE_MAX];
    size_t length = 0;
    if (cluster.client[i] < 0)
        cluster.client[i] = dial(cluster.host[i], 6379);
    assert_compare(dprintf(cluster.client[i], "%s\r\n", line), >, 0);
    for (;;) {
        ssize_t got = recv(cluster.client[i], answer + length, RESPONSE_MAX - 1 - length, 0);
        assert_compare(got, >, 0);
        length += (size_t)got;
        answer[length] = '\0';
        char *end = strstr(answer, "\r\n");
        if (!end)
            continue;
        bool text = answer[0] == '$' && answer[1] != '-';
        size_t begin = text ? (size_t)(end + 2 - answer) : 0;
        size_t whole =
            text ? begin + strtoul(answer + 1, NULL, 10) + 2 : (size_t)(end + 2 - answer);
        if (length < whole)
            continue;
        answer[whole - 2] = '\0';
        return answer + begin;
    }
}

static void await(unsigned i, const char *line, const char *part)
{
    for (uint64_t end = deadline(); !strstr(query(i, line), part);) {
        if (monotonic_now_ns() > end)
            fail_msg("n%u: %s: %s, and not %s", i + 1, line, query(i, line), part);
        monotonic_sleep_until(monotonic_now_ns() + 5 * NS_PER_MS);
    }
}

static void await_converged(void)
{
    for (unsigned i = 0; i < NODES; i++)
        await(i, "INFO", "peers_reached:2\r\npeers_equal:2\r\nconverged:1\r\n");
}

/* ---------------------------------------------------------------------------------- tests --- */

static void nodes_converge(void **state)
{
    (void)state;
    assert_string_equal(query(0, "SET greeting hello"), "+OK");
    assert_string_equal(query(1, "INCRBY n 2"), ":2");
    assert_string_equal(query(2, "SADD s a b"), ":2");
    await_converged();
    for (unsigned i = 0; i < NODES; i++) {
        assert_string_equal(query(i, "GET greeting"), "hello");
        assert_string_equal(query(i, "GET n"), "2");
        assert_string_equal(query(i, "SCARD s"), ":2");
        await(i, "INFO", "role:replica\r\n");
        await(i, "INFO", "ranges_agree:16\r\n");
    }
    assert_string_equal(query(0, "CAS a b c"), "-ERR unknown command 'CAS'");
}

/* The other nodes are down, so the writes can only come back from this node's disk. */
static void acknowledged_writes_survive_a_kill(void **state)
{
    (void)state;
    kill_node(1);
    kill_node(2);
    int64_t count = 0;
    for (unsigned round = 0; round < 5; round++) {
        for (unsigned i = 0; i < 50; i++) {
            char expected[24];
            snprintf(expected, sizeof(expected), ":%lld", (long long)++count);
            assert_string_equal(query(0, "INCR n"), expected);
        }
        assert_string_equal(query(0, "SADD s member"), round ? ":0" : ":1");
        kill_node(0);
        start_node(0);
    }
    assert_string_equal(query(0, "GET n"), "250");
    assert_string_equal(query(0, "SISMEMBER s member"), ":1");
}

static void a_wiped_node_rejoins_as_a_new_replica(void **state)
{
    (void)state;
    char directory[96];
    for (unsigned i = 0; i < NODES; i++)
        assert_int_equal(query(i, "INCRBY n 10")[0], ':');
    assert_string_equal(query(0, "SADD s a"), ":1");
    await_converged();
    kill_node(0);
    snprintf(directory, sizeof(directory), "%s/n1", cluster.directory);
    assert_int_equal(files_remove_directory(directory), 0);
    start_node(0);
    assert_int_equal(query(0, "INCR n")[0], ':'); /* The node may not have caught up yet. */
    assert_int_equal(query(0, "SADD s b")[0], ':');
    await_converged();
    for (unsigned i = 0; i < NODES; i++) {
        assert_string_equal(query(i, "GET n"), "31");
        assert_string_equal(query(i, "SCARD s"), ":2");
    }
}

static void write_message(struct bytes *out, const char *bytes, size_t length)
{
    struct bytes message = {0};
    bytes_append_number(&message, length, 4);
    bytes_append(&message, bytes, length);
    frame_write_part(out, bytes_get(&message), bytes_length(&message));
    bytes_free(&message);
}

static void expect_closed(const char *host, const struct bytes *bytes)
{
    char answer[256];
    int fd = dial(host, 16379);
    assert_int_equal(send(fd, bytes_get(bytes), bytes_length(bytes), MSG_NOSIGNAL),
                     bytes_length(bytes));
    ssize_t got;
    while ((got = recv(fd, answer, sizeof(answer), 0)) > 0)
        continue;
    assert_int_equal(got, 0);
    close(fd);
}

/* The test poses as a peer that is down. */
static void invalid_peer_messages_are_dropped_and_logged(void **state)
{
    (void)state;
    struct bytes out = {0};
    char log[96], line[4096] = "";
    assert_string_equal(query(0, "SET k v"), "+OK");
    kill_node(1);
    frame_write_hello(&out, "n2", "apkv", "");
    write_message(&out, "\7what?", 6);
    write_message(&out, "\2what?", 6);
    int fd = dial(cluster.host[0], 16379);
    assert_int_equal(send(fd, bytes_get(&out), bytes_length(&out), 0), bytes_length(&out));
    await(0, "INFO", "peer_messages_refused:2\r\n");
    close(fd);
    bytes_append_number(&out, 1, 8); /* a frame with a wrong checksum */
    bytes_append_number(&out, 0, 1);
    expect_closed(cluster.host[0], &out);
    bytes_consume(&out, bytes_length(&out));
    frame_write_hello(&out, "n9", "apkv", "");
    expect_closed(cluster.host[0], &out);
    bytes_free(&out);
    assert_string_equal(query(0, "GET k"), "v");
    snprintf(log, sizeof(log), "%s/n1.log", cluster.directory);
    int file = open(log, O_RDONLY | O_CLOEXEC);
    assert_compare(read(file, line, sizeof(line) - 1), >, 0);
    close(file);
    assert_non_null(strstr(line, "message from n2 dropped: the message type is unknown"));
    assert_non_null(strstr(line, "refused: its name is not in --peers"));
}

/* A client that sends faster than it reads still gets every response, in order. */
static void every_pipelined_command_gets_a_response(void **state)
{
    (void)state;
    enum { COMMANDS = 200000, BATCH = 1000 };
    int fd = dial(cluster.host[0], 6379);
    struct text batch = {0};
    for (unsigned i = 0; i < BATCH; i++)
        text_append(&batch, "INCR n\r\n");
    pid_t writer = fork();
    if (writer == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        for (unsigned i = 0; i < COMMANDS / BATCH; i++)
            for (size_t at = 0; at < batch.length;)
                at += (size_t)send(fd, batch.data + at, batch.length - at, MSG_NOSIGNAL);
        _exit(0);
    }
    FILE *answers = fdopen(fd, "r");
    char line[32];
    for (unsigned i = 1; i <= COMMANDS; i++) {
        assert_non_null(fgets(line, sizeof(line), answers));
        assert_int_equal(strtoul(line + 1, NULL, 10), i);
    }
    fclose(answers);
    waitpid(writer, NULL, 0);
    text_free(&batch);
    await(2, "GET n", "200000");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(nodes_converge, set_up, tear_down),
        cmocka_unit_test_setup_teardown(acknowledged_writes_survive_a_kill, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_wiped_node_rejoins_as_a_new_replica, set_up, tear_down),
        cmocka_unit_test_setup_teardown(invalid_peer_messages_are_dropped_and_logged, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(every_pipelined_command_gets_a_response, set_up, tear_down),
    };
    return cmocka_run_group_tests_name("examples/apkv/server", tests, NULL, NULL);
}
