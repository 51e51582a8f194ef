/* Tests the drivers against Debian's servers: string operations, authentication, and PostgreSQL
 * commits that wait for a missing standby. */
#include "tests/lib/test.h"

#include <errno.h>
#include <fcntl.h>
#include <libpq-fe.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/driver/driver.h"
#include "chaos/process/postgres_path.h"
#include "proxy/base/monotonic.h"
#include "tests/integration/lib/net.h"
#include "tests/lib/child.h"
#include "tests/lib/files.h"

#define WAIT_LIMIT_NS (30 * NS_PER_S)

static char directory[] = "/tmp/sever-drivers-XXXXXX";

static struct driver_endpoint place_at(struct address *target, int port)
{
    char text[32];
    snprintf(text, sizeof(text), "127.0.0.1:%d", port);
    assert_int_equal(address_parse(text, target, NULL), 0);
    static const struct experiment_workload set = {.kind = EXPERIMENT_SET, .keys = 1};
    return (struct driver_endpoint){
        .target = target, .abort_fd = -1, .node_count = 1, .workload = &set};
}

static int free_port(void)
{
    int port, fd = net_listen(1, &port);
    close(fd);
    return port;
}

static uint64_t within(uint64_t time_ns)
{
    return monotonic_now_ns() + time_ns;
}

static void log_in(const char *user, const char *password)
{
    setenv("SEVER_USER", user, 1);
    setenv("SEVER_PASSWORD", password, 1);
    driver_take_login();
    assert_null(getenv("SEVER_PASSWORD")); /* Child processes must not inherit it. */
}

/* Queries the server's status with a new client until it contains `wanted`. */
static void expect_reported(const struct driver *driver, const struct driver_endpoint *place,
                            const char *wanted)
{
    struct text reported = {0};
    uint64_t deadline_ns = within(WAIT_LIMIT_NS);
    while (!strstr(text_get(&reported), wanted)) {
        if (monotonic_now_ns() >= deadline_ns)
            fail_msg("it does not say '%s' but '%s'", wanted, text_get(&reported));
        text_clear(&reported);
        void *client = driver->open(place);
        driver->read_status(client, within(NS_PER_S), &reported);
        driver->close(client);
        poll(NULL, 0, 20);
    }
    text_free(&reported);
}

static void expect_prepared(const struct driver *driver, const struct driver_endpoint *place,
                            int expected, const char *why)
{
    struct error error = {0};
    void *client = driver->open(place);
    assert_int_equal(driver->prepare(client, 1, "n1", within(10 * NS_PER_S), &error), expected);
    if (!strstr(error.message, why))
        fail_msg("'%s' is not in '%s'", why, error.message);
    driver->close(client);
}

/* Checks put and append on a string that starts empty. `found` is the expected result of a get. */
static void expect_strings(const struct driver *driver, struct driver_endpoint place)
{
    static const struct experiment_workload strings = {.kind = EXPERIMENT_KV, .keys = 1};
    static const struct {
        enum history_function function;
        int64_t value;
        const char *found;
    } steps[] = {{HISTORY_GET, 0, ""},
                 {HISTORY_APPEND, 7, "7,"},
                 {HISTORY_APPEND, 8, "7,8,"},
                 {HISTORY_PUT, 9, "9,"},
                 {HISTORY_APPEND, 10, "9,10,"}};
    place.workload = &strings;
    expect_prepared(driver, &place, 1, "");
    void *client = driver->open(&place);
    for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++) {
        struct history_operation step = {.function = steps[i].function,
                                         .key = "k1",
                                         .value = steps[i].value},
                                 get = {.function = HISTORY_GET, .key = "k1"};
        assert_int_equal(driver->operate(client, &step, within(WAIT_LIMIT_NS)), 0);
        assert_int_equal(driver->operate(client, &get, within(WAIT_LIMIT_NS)), 0);
        assert_string_equal(step.reason, "");
        assert_int_equal(step.outcome, HISTORY_OK);
        assert_int_equal(get.outcome, HISTORY_OK);
        assert_string_equal(get.string, steps[i].found);
        free(get.string);
        free(step.string);
    }
    driver->close(client);
}

/* Adds and removes elements. Removing an absent element must be reported. */
static void expect_removals(const struct driver *driver, const struct driver_endpoint *place)
{
    static const struct {
        enum history_function function;
        enum history_outcome outcome;
        size_t left;
    } steps[] = {{HISTORY_ADD, HISTORY_OK, 1},
                 {HISTORY_REMOVE, HISTORY_OK, 0},
                 {HISTORY_REMOVE, HISTORY_MISMATCH, 0}};
    void *client = driver->open(place);
    for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++) {
        struct history_operation step = {
            .function = steps[i].function, .key = HISTORY_SET_KEY, .value = 1000};
        int64_t *values;
        size_t count;
        assert_int_equal(driver->operate(client, &step, within(WAIT_LIMIT_NS)), 0);
        assert_int_equal(step.outcome, steps[i].outcome);
        assert_int_equal(
            driver->read_set(client, within(WAIT_LIMIT_NS), &values, &count, &(struct error){0}),
            0);
        assert_int_equal(count, steps[i].left);
        free(values);
    }
    driver->close(client);
}

/* ---- redis ----------------------------------------------------------------------------------- */

static void the_redis_driver_authenticates(void **state)
{
    (void)state;
    child_needs("redis-server");
    struct address target;
    struct child server;
    int port = free_port();
    char text[16];
    snprintf(text, sizeof(text), "%d", port);
    const char *argv[] = {"redis-server", "--port",        text,     "--bind",
                          "127.0.0.1",    "--save",        "",       "--dir",
                          directory,      "--requirepass", "secret", NULL};
    child_start(&server, argv, NULL);
    struct driver_endpoint place = place_at(&target, port);
    expect_reported(&driver_redis, &place,
                    "refused:NOAUTH Authentication required. (set SEVER_PASSWORD");
    expect_prepared(&driver_redis, &place, 0, "n1 answers 'NOAUTH");
    log_in("", "wrong");
    expect_reported(&driver_redis, &place, "refused:WRONGPASS");
    log_in("", "secret");
    expect_reported(&driver_redis, &place, "ready:1");
    expect_prepared(&driver_redis, &place, 1, "");
    log_in("default", "secret");
    expect_reported(&driver_raftkv, &place, "redis_version");
    expect_strings(&driver_redis, place);
    expect_removals(&driver_redis, &place);
    log_in("", "");
    child_kill(&server);
}

/* Sentinels have separate accounts, and usually need no login. */
static void sentinels_are_asked_without_a_login(void **state)
{
    (void)state;
    child_needs("redis-server");
    struct address target;
    struct child server, sentinel;
    int port = free_port(), sentinel_port = free_port();
    char text[16], path[64];
    snprintf(text, sizeof(text), "%d", port);
    snprintf(path, sizeof(path), "%s/sentinel.conf", directory);
    FILE *file = fopen(path, "w");
    assert_non_null(file);
    fprintf(file, "port %d\nbind 127.0.0.1\nsentinel monitor main 127.0.0.1 %d 1\n", sentinel_port,
            port);
    assert_int_equal(fclose(file), 0);
    const char *argv[] = {"redis-server", "--port", text,      "--bind",  "127.0.0.1",
                          "--save",       "",       "--dir",   directory, "--user",
                          "app",          "on",     ">secret", "~*",      "&*",
                          "+@all",        NULL};
    const char *words[] = {"redis-server", path, "--sentinel", NULL};
    child_start(&server, argv, NULL);
    child_start(&sentinel, words, NULL);
    struct driver_endpoint place = place_at(&target, port);
    place.sentinel_port = (uint16_t)sentinel_port;
    place.sentinels = node_set_of(0);
    log_in("app", "secret");
    expect_reported(&driver_redis, &place, "sentinel_master:127.0.0.1");
    log_in("", "");
    child_kill(&sentinel);
    child_kill(&server);
}

/* ---- etcd ------------------------------------------------------------------------------------ */

static void ask_etcd(const char *endpoint, const char *const words[3])
{
    const char *argv[] = {"etcdctl", "--endpoints", endpoint, words[0], words[1], words[2], NULL};
    struct text output = {0};
    if (child_run(argv, (const char *[]){"ETCDCTL_API=3", NULL}, NULL, &output) != 0)
        fail_msg("etcdctl %s: %s", words[0], text_get(&output));
    text_free(&output);
}

static void *write_twice(void *place)
{
    static struct history_operation writes[2];
    void *client = driver_etcd.open(place);
    for (size_t i = 0; i < 2; i++) {
        writes[i] = (struct history_operation){.function = HISTORY_WRITE, .key = "k1", .value = 1};
        driver_etcd.operate(client, &writes[i], within(WAIT_LIMIT_NS));
    }
    driver_etcd.close(client);
    return writes;
}

/* Returns false if the connection closes before the end of a request's body. */
static bool read_request(int fd)
{
    char byte = 0;
    while (byte != '}' && read(fd, &byte, 1) == 1)
        ;
    return byte == '}';
}

static void an_etcd_write_is_not_resent_when_its_connection_closes(void **state)
{
    (void)state;
    for (int still_listens = 0; still_listens < 2; still_listens++) {
        int port, listener = net_listen(1, &port);
        struct address target;
        struct driver_endpoint place = place_at(&target, port);
        pthread_t client;
        void *result;
        fcntl(listener, F_SETFL, 0);
        assert_int_equal(pthread_create(&client, NULL, write_twice, &place), 0);
        int fd = accept(listener, NULL, NULL);
        assert_true(read_request(fd));
        dprintf(fd, "HTTP/1.1 200 OK\r\nContent-Length: 13\r\n\r\n{\"header\":{}}");
        assert_true(read_request(fd));
        if (!still_listens)
            close(listener);
        close(fd);
        if (still_listens) {
            fd = accept(listener, NULL, NULL);
            assert_false(read_request(fd));
            close(fd);
            close(listener);
        }
        pthread_join(client, &result);
        const struct history_operation *writes = result;
        assert_int_equal(writes[0].outcome, HISTORY_OK);
        assert_int_equal(writes[1].outcome, HISTORY_UNKNOWN);
        assert_string_equal(writes[1].reason, "connection closed");
    }
}

static void the_etcd_driver_authenticates(void **state)
{
    (void)state;
    child_needs("etcd");
    child_needs("etcdctl");
    struct address target;
    struct child server;
    int port = free_port();
    char clients[64], peers[64], data[64], initial[80];
    snprintf(clients, sizeof(clients), "http://127.0.0.1:%d", port);
    snprintf(peers, sizeof(peers), "http://127.0.0.1:%d", free_port());
    snprintf(initial, sizeof(initial), "n1=%s", peers);
    snprintf(data, sizeof(data), "%s/etcd", directory);
    const char *argv[] = {"etcd",  "--name",
                          "n1",    "--data-dir",
                          data,    "--listen-client-urls",
                          clients, "--advertise-client-urls",
                          clients, "--listen-peer-urls",
                          peers,   "--initial-advertise-peer-urls",
                          peers,   "--initial-cluster",
                          initial, "--log-level",
                          "error", NULL};
    child_start(&server, argv, NULL);
    struct driver_endpoint place = place_at(&target, port);
    expect_reported(&driver_etcd, &place, "ready:1");
    log_in("", "secret"); /* there is no authentication yet */
    ask_etcd(clients, (const char *const[]){"put", "/application/key", "1"});
    expect_prepared(&driver_etcd, &place, 1, "");
    ask_etcd(clients, (const char *const[]){"put", "k90", "1"});
    expect_prepared(&driver_etcd, &place, -EEXIST, "already has keys");
    ask_etcd(clients, (const char *const[]){"del", "k90", NULL});
    log_in("", "");
    ask_etcd(clients, (const char *const[]){"user", "add", "root:secret"});
    ask_etcd(clients, (const char *const[]){"auth", "enable", NULL});
    expect_prepared(&driver_etcd, &place, 0,
                    "n1 answers 'etcdserver: user name is empty' (set SEVER_PASSWORD");
    log_in("", "wrong");
    void *client = driver_etcd.open(&place);
    assert_true(driver_etcd.ping(client, within(WAIT_LIMIT_NS))); /* A ping needs no login. */
    expect_prepared(&driver_etcd, &place, 0, "authentication failed");
    log_in("root", "secret");
    expect_prepared(&driver_etcd, &place, 1, "");
    expect_strings(&driver_etcd, place);
    /* The first round has no token, and the second has a revoked one. */
    for (int i = 0; i < 2; i++) {
        struct history_operation write = {.function = HISTORY_WRITE, .key = "k2", .value = 1};
        assert_int_equal(driver_etcd.operate(client, &write, within(WAIT_LIMIT_NS)), 0);
        assert_string_equal(write.reason, "");
        ask_etcd(clients, (const char *const[]){"--user=root:secret", "auth", "disable"});
        ask_etcd(clients, (const char *const[]){"auth", "enable", NULL});
    }
    driver_etcd.close(client);
    log_in("", "");
    child_kill(&server);
}

/* ---- postgres -------------------------------------------------------------------------------- */

struct postgres {
    char data[64], port[16];
    struct child server;
    struct address target;
    struct driver_endpoint place;
    PGconn *control;
};

/* Builds the command line of a PostgreSQL program, which refuses to run as root. */
static void postgres_words(const char *argv[], const char *const words[])
{
    static const char *const ordinary[] = {"setpriv", "--reuid=postgres", "--regid=postgres",
                                           "--clear-groups"};
    size_t count = 0;
    for (size_t i = 0; geteuid() == 0 && i < 4; i++)
        argv[count++] = ordinary[i];
    for (size_t i = 0; words[i]; i++)
        argv[count++] = words[i];
    argv[count] = NULL;
}

static PGconn *connect_to(const struct postgres *self, const char *password)
{
    const char *const names[] = {"host", "port", "user", "dbname", "password", NULL};
    const char *const values[] = {"127.0.0.1", self->port, "postgres", "postgres", password, NULL};
    return PQconnectdbParams(names, values, 0);
}

/* Returns the first value of the result in a static buffer. */
static const char *ask(PGconn *control, const char *statement)
{
    static char value[128];
    PGresult *result = PQexec(control, statement);
    ExecStatusType status = PQresultStatus(result);
    if (status != PGRES_TUPLES_OK && status != PGRES_COMMAND_OK)
        fail_msg("%s: %s", statement, PQerrorMessage(control));
    snprintf(value, sizeof(value), "%s", PQntuples(result) ? PQgetvalue(result, 0, 0) : "");
    PQclear(result);
    return value;
}

static void await_value(PGconn *control, const char *statement, const char *expected)
{
    uint64_t deadline_ns = within(WAIT_LIMIT_NS);
    while (strcmp(ask(control, statement), expected) != 0) {
        if (monotonic_now_ns() >= deadline_ns)
            fail_msg("%s: not %s but %s", statement, expected, ask(control, statement));
        poll(NULL, 0, 20);
    }
}

static void start_postgres(struct postgres *self)
{
    const char *argv[24];
    struct text output = {0};
    int port = free_port();
    snprintf(self->port, sizeof(self->port), "%d", port);
    snprintf(self->data, sizeof(self->data), "%s/postgres", directory);
    const char *const init[] = {"initdb", "--pgdata", self->data,  "--username", "postgres",
                                "--auth", "trust",    "--no-sync", NULL};
    postgres_words(argv, init);
    child_needs(init[0]);
    if (child_run(argv, NULL, NULL, &output) != 0)
        fail_msg("initdb: %s", text_get(&output));
    text_free(&output);
    const char *const serve[] = {"postgres",
                                 "-D",
                                 self->data,
                                 "-p",
                                 self->port,
                                 "-c",
                                 "listen_addresses=127.0.0.1",
                                 "-c",
                                 "unix_socket_directories=",
                                 "-c",
                                 "fsync=off",
                                 NULL};
    postgres_words(argv, serve);
    child_start(&self->server, argv, NULL);
    self->place = place_at(&self->target, port);
    expect_reported(&driver_postgres, &self->place, "ready:1");
    self->control = connect_to(self, NULL);
    assert_int_equal(PQstatus(self->control), CONNECTION_OK);
}

struct insert {
    const struct postgres *postgres;
    void *client;
    uint64_t timeout_ns;
    struct history_operation operation;
    pthread_t thread;
};

static void *insert_main(void *context)
{
    struct insert *insert = context;
    driver_postgres.operate(insert->client, &insert->operation, within(insert->timeout_ns));
    return NULL;
}

static void insert(struct insert *insert, int64_t value)
{
    insert->operation = (struct history_operation){.function = HISTORY_ADD, .value = value};
    assert_int_equal(pthread_create(&insert->thread, NULL, insert_main, insert), 0);
}

#define CLIENTS_WAITING                                                                            \
    "FROM pg_stat_activity WHERE application_name LIKE 'sever-client-%' AND wait_event = "         \
    "'SyncRep'"

/* If the wait is cancelled, the server reports success with a warning. */
static void an_unreplicated_commit_has_an_unknown_outcome(struct postgres *postgres)
{
    struct insert one = {.postgres = postgres, .timeout_ns = WAIT_LIMIT_NS};
    one.client = driver_postgres.open(&postgres->place);
    insert(&one, 1);
    await_value(postgres->control, "SELECT count(*) " CLIENTS_WAITING, "1");
    ask(postgres->control, "SELECT pg_cancel_backend(pid) " CLIENTS_WAITING);
    pthread_join(one.thread, NULL);
    assert_int_equal(one.operation.outcome, HISTORY_UNKNOWN);
    assert_non_null(strstr(one.operation.reason, "canceling wait for synchronous"));
    driver_postgres.close(one.client);
}

/* Repeated timeouts leave at most one session on the server, and none after the client closes. */
static void abandoned_sessions_are_closed(struct postgres *postgres)
{
    struct insert late = {.postgres = postgres, .timeout_ns = NS_PER_S};
    late.client = driver_postgres.open(&postgres->place);
    for (int64_t value = 2; value < 5; value++) {
        insert(&late, value);
        pthread_join(late.thread, NULL);
        assert_int_equal(late.operation.outcome, HISTORY_UNKNOWN);
        assert_string_equal(late.operation.reason, "timed out");
        await_value(postgres->control, "SELECT count(*) " CLIENTS_WAITING, "1");
    }
    void *other = driver_postgres.open(&postgres->place);
    assert_int_equal(driver_postgres.end_abandoned(other, within(WAIT_LIMIT_NS)), 0);
    assert_string_equal(ask(postgres->control, "SELECT count(*) " CLIENTS_WAITING), "0");
    int64_t *values;
    size_t count;
    assert_int_equal(driver_postgres.read_set(other, within(WAIT_LIMIT_NS), &values, &count, NULL),
                     0);
    assert_int_equal(count, 4); /* each was committed here */
    free(values);
    driver_postgres.close(other);
    driver_postgres.close(late.client);
}

static void an_absent_server_does_not_count_as_responding(void **state)
{
    (void)state;
    static const struct driver *const drivers[] = {&driver_redis, &driver_etcd, &driver_postgres};
    struct address target;
    struct driver_endpoint place = place_at(&target, free_port());
    for (size_t i = 0; i < sizeof(drivers) / sizeof(drivers[0]); i++) {
        struct text reported = {0};
        void *client = drivers[i]->open(&place);
        assert_compare(drivers[i]->read_status(client, within(WAIT_LIMIT_NS), &reported), <, 0);
        assert_string_equal(text_get(&reported), "");
        drivers[i]->close(client);
        text_free(&reported);
    }
}

/* Commits wait only after the checkpointer has read the setting. The server has signalled it by the
 * time that it accepts another connection, and a checkpoint shows that it has woken up. */
static void require_standby(const struct postgres *postgres)
{
    ask(postgres->control, "ALTER SYSTEM SET synchronous_standby_names = 'nobody'");
    ask(postgres->control, "SELECT pg_reload_conf()");
    await_value(postgres->control, "SHOW synchronous_standby_names", "nobody");
    PGconn *later = connect_to(postgres, NULL);
    ask(later, "CHECKPOINT");
    PQfinish(later);
}

static void postgres_waits_for_a_standby(void **state)
{
    (void)state;
    struct postgres postgres = {0};
    start_postgres(&postgres);
    expect_prepared(&driver_postgres, &postgres.place, 1, "");
    expect_strings(&driver_postgres, postgres.place);
    expect_removals(&driver_postgres, &postgres.place);
    require_standby(&postgres);
    an_unreplicated_commit_has_an_unknown_outcome(&postgres);
    abandoned_sessions_are_closed(&postgres);
    PQfinish(postgres.control);
    kill(postgres.server.pid, SIGINT); /* SIGKILL would leak its shared memory. */
    child_finish(&postgres.server, NULL);
}

static int set_up(void **state)
{
    (void)state;
    postgres_path_add("/usr");
    return files_begin(directory) && chmod(directory, 0777) == 0 ? 0 : -1;
}

static int tear_down(void **state)
{
    (void)state;
    return files_end(directory);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_absent_server_does_not_count_as_responding),
        cmocka_unit_test(the_redis_driver_authenticates),
        cmocka_unit_test(sentinels_are_asked_without_a_login),
        cmocka_unit_test(an_etcd_write_is_not_resent_when_its_connection_closes),
        cmocka_unit_test(the_etcd_driver_authenticates),
        cmocka_unit_test(postgres_waits_for_a_standby),
    };
    return cmocka_run_group_tests_name("drivers", tests, set_up, tear_down);
}
