/* Transactions of raftkv as its clients see them: on any node, and while leaders are killed. */
#include "tests/lib/test.h"

#include <pthread.h>
#include <stdatomic.h>

#include "tests/integration/raftkv/raftkv_cluster.h"

/* Sends all lines, and keeps only the last reply. */
static bool request_all(struct connection *connection, const char *const *lines, size_t count,
                        char *reply)
{
    for (size_t i = 0; i < count; i++)
        if (!ask(connection, lines[i], reply))
            return false;
    return true;
}

#define REQUEST_ALL(connection, reply, ...)                                                        \
    request_all(connection, (const char *const[]){__VA_ARGS__},                                    \
                sizeof((const char *const[]){__VA_ARGS__}) / sizeof(const char *), reply)

static void expect(struct connection *connection, const char *line, const char *wanted)
{
    char reply[REPLY_MAX];
    assert_true(ask(connection, line, reply));
    assert_string_equal(reply, wanted);
}

static void expect_next(struct connection *connection, const char *wanted)
{
    char reply[REPLY_MAX];
    assert_true(read_reply(connection, reply));
    assert_string_equal(reply, wanted);
}

static void watch_detects_a_write_on_another_node(void **state)
{
    (void)state;
    use_long_election_timeout();
    unsigned leader = start_all();
    for (unsigned i = 0; i < NODES; i++) {
        struct connection connection = dial(i);
        await_reply(leader, "SET k before", "OK");
        expect(&connection, "GET k", "before"); /* this node has it, too */
        expect(&connection, "WATCH k other", "OK");
        await_reply((i + 1) % NODES, "SET k between", "OK");
        expect(&connection, "MULTI", "OK");
        expect(&connection, "SET k after", "QUEUED");
        expect(&connection, "EXEC", "*-1");
        expect(&connection, "GET k", "between");
        expect(&connection, "WATCH k other", "OK");
        expect(&connection, "MULTI", "OK");
        expect(&connection, "SET k after", "QUEUED");
        expect(&connection, "GET k", "QUEUED");
        expect(&connection, "EXEC", "*2");
        expect_next(&connection, "OK");
        expect_next(&connection, "after");
        hang_up(&connection);
    }
}

/* A node that has replayed its log must assign the same versions as the others. */
static void versions_outlive_a_restart(void **state)
{
    (void)state;
    use_long_election_timeout();
    unsigned victim = (start_all() + 1) % NODES;
    await_reply(victim, "SET k 1", "OK");
    await_reply(victim, "SET k 2", "OK");
    kill_node(victim, SIGKILL);
    start_node(victim);
    await_reply(victim, "GET k", "2");
    struct connection connection = dial(victim);
    expect(&connection, "WATCH k", "OK");
    expect(&connection, "MULTI", "OK");
    expect(&connection, "INCR k", "QUEUED");
    expect(&connection, "EXEC", "*1");
    expect_next(&connection, "3");
    hang_up(&connection);
    for (unsigned i = 0; i < NODES; i++)
        await_reply(i, "GET k", "3");
}

/* ------------------------------------------------------- two keys that are always the same --- */

struct writer {
    pthread_t thread;
    atomic_bool stop;
    unsigned node;         /* the first node that it connects to */
    _Atomic unsigned done; /* acknowledged increments */
    unsigned conflicts, refused, unknown;
    unsigned others; /* unexpected replies */
};

/* Parses a counter. Returns -1 if the reply is not a number. */
static long read_count(const char *reply)
{
    char *end;
    if (strcmp(reply, "(nil)") == 0)
        return 0;
    long value = strtol(reply, &end, 10);
    return end != reply && *end == '\0' ? value : -1;
}

/* Reads both keys and increments them. Returns false if the connection or its node is unusable. */
static bool increment_both(struct writer *writer, struct connection *connection)
{
    char x[REPLY_MAX], y[REPLY_MAX], reply[REPLY_MAX], set_x[64], set_y[64];
    if (!REQUEST_ALL(connection, x, "WATCH x y", "GET x") || !ask(connection, "GET y", y) ||
        read_count(x) < 0 || read_count(y) < 0)
        return false;
    snprintf(set_x, sizeof(set_x), "SET x %ld", read_count(x) + 1);
    snprintf(set_y, sizeof(set_y), "SET y %ld", read_count(y) + 1);
    if (!REQUEST_ALL(connection, reply, "MULTI", set_x, set_y))
        return false;
    bool answered = ask(connection, "EXEC", reply);
    if (answered && strcmp(reply, "*2") == 0) {
        atomic_fetch_add(&writer->done, 1);
        return read_reply(connection, x) && read_reply(connection, y);
    }
    bool conflict = answered && strcmp(reply, "*-1") == 0;
    bool refused =
        answered && (strncmp(reply, "-NOQUORUM", 9) == 0 || strncmp(reply, "-NOTDONE", 8) == 0);
    writer->conflicts += conflict;
    writer->refused += refused;
    bool unknown = !answered || strncmp(reply, "-UNKNOWN", 8) == 0;
    writer->unknown += unknown;
    writer->others += !conflict && !refused && !unknown;
    return conflict;
}

static void *write_on(void *context)
{
    struct writer *writer = context;
    unsigned at = writer->node;
    struct connection connection = dial(at);
    while (!atomic_load(&writer->stop)) {
        if (increment_both(writer, &connection))
            continue;
        hang_up(&connection);
        at = (at + 1) % NODES;
        /* This limits the request rate. */
        monotonic_sleep_until(monotonic_now_ns() + 2 * NS_PER_MS);
        connection = dial(at);
    }
    hang_up(&connection);
    return NULL;
}

/* Reads both keys in one transaction. Returns their value, or -1 if the node is unavailable. */
static long read_both(unsigned node)
{
    char reply[REPLY_MAX], x[REPLY_MAX], y[REPLY_MAX];
    struct connection connection = dial(node);
    bool answered = REQUEST_ALL(&connection, reply, "MULTI", "GET x", "GET y", "EXEC") &&
                    strcmp(reply, "*2") == 0 && read_reply(&connection, x) &&
                    read_reply(&connection, y);
    hang_up(&connection);
    if (!answered)
        return -1;
    if (strcmp(x, y) != 0)
        fail_msg("n%u reads x=%s and y=%s in one transaction", node + 1, x, y);
    return read_count(x);
}

/* Reads on all nodes until both writers have made `more` increments, and updates *seen. */
static void read_on(struct writer *writers, unsigned more, long *seen)
{
    unsigned goals[2];
    for (unsigned w = 0; w < 2; w++)
        goals[w] = atomic_load(&writers[w].done) + more;
    uint64_t end = monotonic_now_ns() + WAIT_LIMIT_MS * NS_PER_MS;
    for (unsigned turn = 0;
         atomic_load(&writers[0].done) < goals[0] || atomic_load(&writers[1].done) < goals[1];
         turn++) {
        long both = read_both(turn % NODES);
        if (both >= 0 && both < *seen)
            fail_msg("n%u reads %ld after %ld was read", turn % NODES + 1, both, *seen);
        *seen = both > *seen ? both : *seen;
        if (monotonic_now_ns() > end) {
            show_logs();
            fail_msg("the writers are too slow");
        }
    }
}

static void no_update_is_lost_and_both_keys_stay_equal(void **state)
{
    (void)state;
    static struct writer writers[2];
    long seen = 0, total = -1;
    unsigned leader = start_all(), done = 0, unknown = 0;
    for (unsigned w = 0; w < 2; w++) {
        writers[w].node = (leader + w) % NODES;
        assert_int_equal(pthread_create(&writers[w].thread, NULL, write_on, &writers[w]), 0);
    }
    for (unsigned round = 0; round < 3; round++) {
        read_on(writers, 20, &seen);
        leader = await_leader(7);
        kill_node(leader, SIGKILL);
        read_on(writers, 20, &seen); /* The other two nodes keep serving. */
        start_node(leader);
    }
    for (unsigned w = 0; w < 2; w++) {
        atomic_store(&writers[w].stop, true);
        pthread_join(writers[w].thread, NULL);
        done += atomic_load(&writers[w].done);
        unknown += writers[w].unknown;
        assert_int_equal(writers[w].others, 0);
        print_message("writer %u: %u done, %u conflicts, %u refused, %u unknown\n", w + 1,
                      atomic_load(&writers[w].done), writers[w].conflicts, writers[w].refused,
                      writers[w].unknown);
    }
    await_leader(7);
    uint64_t end = monotonic_now_ns() + WAIT_LIMIT_MS * NS_PER_MS;
    while (total < 0 && monotonic_now_ns() < end)
        total = read_both(leader);
    assert_in_range(total, done, done + unknown);
    assert_compare(total, >=, seen);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        CLUSTER_TEST(watch_detects_a_write_on_another_node),
        CLUSTER_TEST(versions_outlive_a_restart),
        CLUSTER_TEST(no_update_is_lost_and_both_keys_stay_equal),
    };
    files_find_built("bin/raftkv", program, sizeof(program));
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests_name("integration/raftkv_transactions", tests, NULL, NULL);
}
