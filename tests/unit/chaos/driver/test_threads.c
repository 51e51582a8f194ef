/* Runs the client threads against a small register server in this process. */
#include "tests/lib/test.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include "chaos/driver/direct.h"
#include "proxy/base/monotonic.h"

enum { CONNECTIONS_MAX = 64, KEYS = 4 };
enum mode { SERVE, REFUSE, SILENT, HANG_UP, OVERSIZED };

static struct server {
    int listener, stop_fd;
    _Atomic int mode;
    pthread_t thread;
    int fds[CONNECTIONS_MAX];
    size_t count;
    char values[KEYS][24];
    struct address address;
    const char *refusal;
} server;

/* Answers one request. It arrives whole, because a client sends one request and then waits. */
static void answer(int fd, const char *request)
{
    char command[8] = "", key[8] = "", first[24] = "", second[24] = "", reply[64];
    if (atomic_load(&server.mode) == REFUSE) {
        snprintf(reply, sizeof(reply), "-%s\r\n", server.refusal);
    } else if (atomic_load(&server.mode) == OVERSIZED) {
        snprintf(reply, sizeof(reply), "$%d\r\n", RESP_REPLY_MAX + 1);
    } else {
        sscanf(request, "*%*d\r\n$%*d\r\n%7s\r\n$%*d\r\n%7s\r\n$%*d\r\n%23s\r\n$%*d\r\n%23s",
               command, key, first, second);
        char *value = server.values[(size_t)(key[1] - '1') % KEYS];
        if (strcmp(command, "GET") == 0 && !*value)
            snprintf(reply, sizeof(reply), "$-1\r\n");
        else if (strcmp(command, "GET") == 0)
            snprintf(reply, sizeof(reply), "$%zu\r\n%s\r\n", strlen(value), value);
        else if (strcmp(command, "SET") == 0) {
            memcpy(value, first, sizeof(first));
            snprintf(reply, sizeof(reply), "+OK\r\n");
        } else {
            bool same = strcmp(value, first) == 0;
            if (same)
                memcpy(value, second, sizeof(second));
            snprintf(reply, sizeof(reply), ":%d\r\n", same);
        }
    }
    assert_int_equal(send(fd, reply, strlen(reply), MSG_NOSIGNAL), (ssize_t)strlen(reply));
}

static bool serve_one(int fd)
{
    char request[512];
    ssize_t n = recv(fd, request, sizeof(request) - 1, 0);
    if (n <= 0 || atomic_load(&server.mode) == HANG_UP)
        return false;
    request[n] = '\0';
    if (atomic_load(&server.mode) != SILENT)
        answer(fd, request);
    return true;
}

static void *serve(void *unused)
{
    (void)unused;
    for (;;) {
        struct pollfd fds[CONNECTIONS_MAX + 2] = {{.fd = server.listener, .events = POLLIN},
                                                  {.fd = server.stop_fd, .events = POLLIN}};
        for (size_t i = 0; i < server.count; i++)
            fds[i + 2] = (struct pollfd){.fd = server.fds[i], .events = POLLIN};
        poll(fds, server.count + 2, -1);
        if (fds[1].revents)
            return NULL;
        for (size_t i = server.count; i-- > 0;) {
            if (fds[i + 2].revents && !serve_one(server.fds[i])) {
                close(server.fds[i]);
                server.fds[i] = server.fds[--server.count];
            }
        }
        if (fds[0].revents && server.count < CONNECTIONS_MAX)
            server.fds[server.count++] = accept(server.listener, NULL, NULL);
    }
}

static int start_server(void **state)
{
    (void)state;
    memset(&server, 0, sizeof(server));
    server.refusal = "NOQUORUM no majority";
    server.listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    server.stop_fd = eventfd(0, EFD_CLOEXEC);
    assert_int_equal(address_parse("127.0.0.1:0", &server.address, NULL), 0);
    struct sockaddr *name = (struct sockaddr *)&server.address.storage;
    if (bind(server.listener, name, server.address.length) < 0 || listen(server.listener, 64) < 0)
        return -1;
    getsockname(server.listener, name, &server.address.length);
    return pthread_create(&server.thread, NULL, serve, NULL);
}

static int stop_server(void **state)
{
    (void)state;
    eventfd_write(server.stop_fd, 1);
    pthread_join(server.thread, NULL);
    for (size_t i = 0; i < server.count; i++)
        close(server.fds[i]);
    close(server.listener);
    close(server.stop_fd);
    return 0;
}

static const char nodes[1][RULESET_NAME_MAX] = {"n1"};
static struct experiment_workload parameters = {
    .clients = 5, .keys = 2, .rate_per_s = 500, .weights = {50, 30, 20}};

static struct driver_setup setup_of(void)
{
    return (struct driver_setup){.workload = &parameters,
                                 .seed = 1,
                                 .nodes = nodes,
                                 .node_count = 1,
                                 .targets = &server.address,
                                 .abort_fd = -1};
}

static struct workload_counts last_counts; /* the counters of the last run */

static struct workload_counts counts_of(struct threads *workload)
{
    struct workload_counts counts;
    threads_read_counts(workload, &counts);
    return counts;
}

/* Runs until `enough` operations have been counted, for at most 30 s. The timeout is generous
 * unless the server is silent. */
static struct history run(enum mode mode, uint64_t enough)
{
    struct driver_setup setup = setup_of();
    struct threads *workload;
    struct history history = {0};
    uint64_t start_ns;
    parameters.timeout_ns = mode == SILENT ? 100 * NS_PER_MS : 20 * NS_PER_S;
    atomic_store(&server.mode, mode);
    assert_int_equal(threads_start(&setup, &workload, &start_ns, NULL), 0);
    for (;;) {
        struct workload_counts counts = counts_of(workload);
        if (counts.ok + counts.refused + counts.unknown >= enough ||
            monotonic_now_ns() - start_ns > 30 * NS_PER_S)
            break;
        monotonic_sleep_until(monotonic_now_ns() + NS_PER_MS);
    }
    last_counts = counts_of(workload);
    threads_stop(workload, false, &history);
    assert_compare(history.count, >=, enough);
    return history;
}

/* A watchdog steps in whenever a busy machine stalls all clients for half a second. */
static bool is_watchdog(const struct history_operation *operation)
{
    return operation->client >= parameters.clients;
}

static void a_correct_server_produces_a_valid_history(void **state)
{
    (void)state;
    struct history history = run(SERVE, 200);
    size_t reads = 0, cas = 0;
    for (size_t i = 0; i < history.count; i++) {
        const struct history_operation *o = &history.operations[i];
        assert_true(o->outcome == HISTORY_OK || o->outcome == HISTORY_MISMATCH);
        assert_compare(o->return_ns, >=, o->invoke_ns);
        assert_compare(o->return_ns, ==, o->settled_ns);
        assert_true(i == 0 || o->invoke_ns >= history.operations[i - 1].invoke_ns);
        assert_true(is_watchdog(o) || o->process == o->client);
        reads += o->function == HISTORY_READ;
        cas += o->function == HISTORY_CAS && o->outcome == HISTORY_OK;
    }
    assert_compare(reads, >, 50);
    assert_compare(cas, >, 0);
    history_free(&history);
}

static void a_refused_operation_fails_without_retiring_its_process(void **state)
{
    (void)state;
    struct history history = run(REFUSE, 50);
    for (size_t i = 0; i < history.count; i++) {
        assert_int_equal(history.operations[i].outcome, HISTORY_FAIL);
        assert_string_equal(history.operations[i].reason, "NOQUORUM no majority");
        if (!is_watchdog(&history.operations[i]))
            assert_compare(history.operations[i].process, <, parameters.clients);
    }
    history_free(&history);
}

static void an_oversized_reply_names_the_limit_and_is_not_garbage(void **state)
{
    (void)state;
    struct history history = run(OVERSIZED, 10);
    for (size_t i = 0; i < history.count; i++) {
        assert_false(history.operations[i].is_garbage);
        if (!is_watchdog(&history.operations[i]))
            assert_string_equal(history.operations[i].reason, RESP_TOO_LARGE);
    }
    history_free(&history);
}

static void refused_operations_are_retried(void **state)
{
    (void)state;
    const struct history_operation *first[5] = {NULL};
    parameters.retry.first_ns = NS_PER_MS;
    struct history history = run(REFUSE, 100);
    parameters.retry.first_ns = 0;
    for (size_t i = 0; i < history.count; i++) {
        const struct history_operation *o = &history.operations[i];
        if (is_watchdog(o))
            continue;
        const struct history_operation *before = first[o->client];
        first[o->client] = before ? before : o;
        if (!before)
            continue;
        assert_int_equal(o->function, before->function);
        assert_string_equal(o->key, before->key);
        assert_compare(o->invoke_ns - before->invoke_ns, >=, NS_PER_MS);
    }
    assert_compare(history.missed_count, >, 0);
    history_free(&history);
}

static void a_refusal_is_summarized_by_its_code_or_its_text(void **state)
{
    (void)state;
    static const char *const reasons[][2] = {{"NOQUORUM no majority", "NOQUORUM"},
                                             {"ERROR 1047 not ready", "ERROR 1047 not ready"},
                                             {"FATAL:  starting up", "FATAL:  starting up"},
                                             {"psql: error: no route", "psql: error: no route"}};
    for (size_t i = 0; i < sizeof(reasons) / sizeof(reasons[0]); i++) {
        server.refusal = reasons[i][0];
        struct history history = run(REFUSE, 1);
        assert_string_equal(last_counts.reason, reasons[i][1]);
        history_free(&history);
    }
}

static void expect_unknown_writes(const struct history *history)
{
    size_t unknown = 0;
    uint32_t last[8] = {0};
    bool retired[8] = {false};
    for (size_t i = 0; i < history->count; i++) {
        const struct history_operation *o = &history->operations[i];
        if (retired[o->client])
            assert_true(o->process > last[o->client] && o->process >= parameters.clients);
        last[o->client] = o->process;
        retired[o->client] = o->outcome == HISTORY_UNKNOWN;
        if (o->function == HISTORY_READ) {
            assert_int_equal(o->outcome, HISTORY_FAIL);
            continue;
        }
        assert_int_equal(o->outcome, HISTORY_UNKNOWN);
        assert_compare(o->return_ns, ==, HISTORY_NEVER);
        assert_compare(o->settled_ns, >, o->invoke_ns);
        unknown++;
    }
    assert_compare(unknown, >, 0);
}

static void an_unanswered_write_is_unknown_and_retires_its_process(void **state)
{
    (void)state;
    struct history history = run(SILENT, 20);
    expect_unknown_writes(&history);
    history_free(&history);
    history = run(HANG_UP, 20);
    expect_unknown_writes(&history);
    history_free(&history);
}

static void a_refused_connection_is_a_definite_failure(void **state)
{
    (void)state;
    struct address saved = server.address;
    address_set_port(&server.address, 1); /* Nothing listens on this port. */
    struct history history = run(SERVE, 20);
    for (size_t i = 0; i < history.count; i++) {
        assert_int_equal(history.operations[i].outcome, HISTORY_FAIL);
        assert_non_null(strstr(history.operations[i].reason, "refused"));
    }
    history_free(&history);
    server.address = saved;
}

/* Checks that each missed slot was due while an operation was in flight, and returns their number.
 * On a busy machine a client may also wake up too late, which is recorded as its own fault. */
static size_t expect_waited(const struct history *history)
{
    size_t count = 0;
    for (size_t i = 0; i < history->missed_count; i++) {
        bool waited = false;
        if (history->missed[i].cause == HISTORY_MISSED_CLIENT_LATE)
            continue;
        count++;
        assert_string_equal(history->missed[i].node, "n1");
        for (size_t k = 0; k < history->count; k++)
            waited |= history->operations[k].invoke_ns <= history->missed[i].due_ns &&
                      history->operations[k].settled_ns > history->missed[i].due_ns;
        assert_true(waited);
    }
    return count;
}

/* Clients have a slot every 10 ms, and each request hangs for 100 ms. */
static void missed_slots_are_recorded(void **state)
{
    (void)state;
    struct history history = run(SILENT, 40);
    uint64_t interval_ns = parameters.clients * NS_PER_S / parameters.rate_per_s;
    uint64_t begin_ns = UINT64_MAX, end_ns = 0;
    for (size_t i = 0; i < history.count; i++) {
        const struct history_operation *o = &history.operations[i];
        begin_ns = o->invoke_ns < begin_ns ? o->invoke_ns : begin_ns;
        end_ns = o->settled_ns > end_ns ? o->settled_ns : end_ns;
    }
    size_t due = parameters.clients * (size_t)((end_ns - begin_ns) / interval_ns + 2);
    assert_compare(history.count + history.missed_count, <=, due);
    assert_compare(expect_waited(&history), >, 2 * history.count);
    history_free(&history);
    history = run(SERVE, 100);
    expect_waited(&history);
    history_free(&history);
}

static void an_aborted_workload_does_not_wait_for_responses(void **state)
{
    (void)state;
    struct driver_setup setup = setup_of();
    struct threads *workload;
    struct history history = {0};
    uint64_t start_ns;
    parameters.timeout_ns = 3600 * NS_PER_S;
    atomic_store(&server.mode, SILENT);
    assert_int_equal(threads_start(&setup, &workload, &start_ns, NULL), 0);
    threads_stop(workload, true, &history);
    assert_compare(monotonic_now_ns() - start_ns, <, 30 * NS_PER_S);
    history_free(&history);
}

static void preparation_requires_an_empty_cluster(void **state)
{
    (void)state;
    struct driver_setup setup = setup_of();
    struct error error = {0};
    atomic_store(&server.mode, SERVE);
    memset(server.values, 0, sizeof(server.values));
    uint64_t soon_ns = monotonic_now_ns() + 20 * NS_PER_S;
    assert_int_equal(direct_prepare(&setup, soon_ns, server.stop_fd, &error), 0);
    memcpy(server.values[1], "17", 3);
    assert_int_equal(direct_prepare(&setup, soon_ns, server.stop_fd, &error), -EEXIST);
    assert_non_null(strstr(error.message, "k2"));
    atomic_store(&server.mode, REFUSE);
    soon_ns = monotonic_now_ns() + 100 * NS_PER_MS;
    assert_int_equal(direct_prepare(&setup, soon_ns, server.stop_fd, &error), -ETIMEDOUT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(an_oversized_reply_names_the_limit_and_is_not_garbage,
                                        start_server, stop_server),
        cmocka_unit_test_setup_teardown(a_correct_server_produces_a_valid_history, start_server,
                                        stop_server),
        cmocka_unit_test_setup_teardown(a_refused_operation_fails_without_retiring_its_process,
                                        start_server, stop_server),
        cmocka_unit_test_setup_teardown(refused_operations_are_retried, start_server, stop_server),
        cmocka_unit_test_setup_teardown(a_refusal_is_summarized_by_its_code_or_its_text,
                                        start_server, stop_server),
        cmocka_unit_test_setup_teardown(an_unanswered_write_is_unknown_and_retires_its_process,
                                        start_server, stop_server),
        cmocka_unit_test_setup_teardown(a_refused_connection_is_a_definite_failure, start_server,
                                        stop_server),
        cmocka_unit_test_setup_teardown(missed_slots_are_recorded, start_server, stop_server),
        cmocka_unit_test_setup_teardown(an_aborted_workload_does_not_wait_for_responses,
                                        start_server, stop_server),
        cmocka_unit_test_setup_teardown(preparation_requires_an_empty_cluster, start_server,
                                        stop_server),
    };
    return cmocka_run_group_tests_name("workload", tests, NULL, NULL);
}
