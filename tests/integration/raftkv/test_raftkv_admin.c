/* Tests snapshots, membership changes, restarts and upgrades with real raftkv processes. */
#include "tests/integration/raftkv/raftkv_cluster.h"

#include <poll.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdatomic.h>

#include "proxy/base/crc32c.h"

/* ------------------------------------------------------------------------------ helpers --- */

#define AWAIT(condition)                                                                           \
    for (uint64_t end_ns = monotonic_now_ns() + WAIT_LIMIT_MS * NS_PER_MS; !(condition);) {        \
        if (monotonic_now_ns() > end_ns) {                                                         \
            show_logs();                                                                           \
            fail_msg("timed out: %s", #condition);                                                 \
        }                                                                                          \
        monotonic_sleep_until(monotonic_now_ns() + 5 * NS_PER_MS);                                 \
    }

static char reply[REPLY_MAX];

/* Returns whether the node's reply begins with this text. */
static bool replies(unsigned node, const char *command, const char *start)
{
    return query_node(node, command, reply) && strncmp(reply, start, strlen(start)) == 0;
}

static long info_number(unsigned node, const char *field)
{
    char name[64];
    snprintf(name, sizeof(name), "\n%s:", field);
    const char *at = query_node(node, "INFO", reply) ? strstr(reply, name) : NULL;
    return at ? strtol(at + strlen(name), NULL, 10) : -1;
}

/* Repeats a RAFT command until it succeeds, as an administrator would. */
__attribute__((format(printf, 2, 3))) static void administer(unsigned node, const char *format, ...)
{
    char command[128];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(command, sizeof(command), format, arguments);
    va_end(arguments);
    await_reply(node, command, "OK");
}

static void add(unsigned through, unsigned node)
{
    administer(through, "RAFT ADD n%u %s:16379", node + 1, cluster.host[node]);
}

/* Sets key0 and the following keys to their numbers, padded to 200 digits. */
static void write_keys(unsigned node, unsigned count)
{
    char command[256];
    for (unsigned i = 0; i < count; i++) {
        snprintf(command, sizeof(command), "SET key%u %0200u", i, i);
        await_reply(node, command, "OK");
    }
}

static void check_keys(unsigned node, unsigned count)
{
    char command[32], value[256];
    for (unsigned i = 0; i < count; i++) {
        snprintf(command, sizeof(command), "GET key%u", i);
        snprintf(value, sizeof(value), "%0200u", i);
        await_reply(node, command, value);
    }
}

static void take_many_snapshots(void)
{
    cluster.extra[0] = "--snapshot-bytes=2KiB";
    cluster.extra[1] = "--snapshot-chunk=1KiB";
}

/* ------------------------------------------------------------- snapshots and membership --- */

static void a_lagging_follower_catches_up_by_snapshot(void **state)
{
    (void)state;
    take_many_snapshots();
    unsigned leader = start_all(), lagging = (leader + 1) % NODES, other = (leader + 2) % NODES;
    AWAIT(info_number(lagging, "membership_index") > 0);
    kill_node(lagging, SIGKILL);
    long behind = info_number(leader, "log_last_index") + 1;
    write_keys(leader, 40);
    /* The leader keeps the entries of a follower that it has heard from recently. */
    AWAIT(replies(leader, "INCR n", "") && replies(leader, "RAFT SNAPSHOT", "OK") &&
          info_number(leader, "log_first_index") > behind &&
          info_number(other, "log_first_index") > behind);
    start_node(lagging);
    check_keys(lagging, 40);
    assert_compare(info_number(lagging, "snapshots_installed"), >=, 1);
    kill_node(lagging, SIGKILL);
    start_node(lagging);
    check_keys(lagging, 40);
    assert_compare(info_number(lagging, "snapshot_index"), >=, behind);
}

/* The lagging follower learns of the session only from a snapshot, and then restarts. */
static void a_retry_counts_once_after_a_snapshot_and_a_failover(void **state)
{
    (void)state;
    char first[64], second[64];
    take_many_snapshots();
    unsigned leader = start_all(), lagging = (leader + 1) % NODES, other = (leader + 2) % NODES;
    AWAIT(info_number(lagging, "membership_index") > 0);
    kill_node(lagging, SIGKILL);
    AWAIT(replies(other, "SESSION OPEN", "") && reply[0] != '-');
    long id = strtol(reply, NULL, 10);
    snprintf(first, sizeof(first), "ONCE %ld 1 INCR likes", id);
    snprintf(second, sizeof(second), "ONCE %ld 2 INCR likes", id);
    await_reply(other, first, "1");
    long written = info_number(other, "applied_index");
    AWAIT(replies(leader, "INCR n", "") && replies(leader, "RAFT SNAPSHOT", "OK") &&
          info_number(leader, "log_first_index") > written &&
          info_number(other, "log_first_index") > written);
    start_node(lagging);
    AWAIT(info_number(lagging, "snapshots_installed") > 0);
    kill_node(leader, SIGKILL);
    kill_node(lagging, SIGKILL);
    start_node(lagging);
    await_reply(lagging, first, "1");
    await_reply(other, second, "2");
    AWAIT(replies(lagging, first, "-OUTDATED"));
    await_reply(lagging, "GET likes", "2");
}

static void members_are_added_and_removed(void **state)
{
    (void)state;
    char line[64];
    take_many_snapshots();
    unsigned leader = start_all(), follower = (leader + 1) % NODES, last = (leader + 2) % NODES;
    write_keys(leader, 20);
    cluster.joins[3] = true;
    start_node(3);
    AWAIT(replies(3, "GET key0", "-NOQUORUM n4 is not a member of the cluster"));
    assert_true(info_has(3, "members:"));
    add(follower, 3);
    add(last, 3); /* A repeated command changes nothing. */
    check_keys(3, 20);
    assert_true(info_has(3, "members:n1,n2,n3,n4"));
    assert_true(info_has(3, "learners:"));
    AWAIT(replies(3, "RAFT ADD n4 127.0.0.1:1", "-ERR a voter has this name"));

    administer(follower, "RAFT REMOVE n%u", follower + 1);
    AWAIT(replies(follower, "SET a b", "-NOQUORUM") && strstr(reply, "is not a member"));
    administer(3, "RAFT TRANSFER n%u", leader + 1);
    administer(leader, "RAFT REMOVE n%u", leader + 1);
    await_leader(1u << last | 1u << 3);
    administer(3, "RAFT REMOVE n%u", last + 1);
    for (unsigned i = 0; i < NODES; i++)
        kill_node(i, SIGKILL);
    AWAIT(replies(3, "RAFT REMOVE n4", "-ERR the last voter"));

    kill_node(3, SIGKILL);
    start_node(3);
    check_keys(3, 20);
    struct connection connection = dial(3);
    assert_true(ask(&connection, "RAFT MEMBERS", reply));
    assert_string_equal(reply, "*1");
    assert_true(read_reply(&connection, reply));
    snprintf(line, sizeof(line), "n4 %s:16379 voter", cluster.host[3]);
    assert_string_equal(reply, line);
    hang_up(&connection);

    start_node(follower); /* A removed node that has kept its disk can be added again. */
    add(3, follower);
    await_reply(follower, "SET a b", "OK");
}

static void former_members_are_remembered_in_snapshots(void **state)
{
    (void)state;
    *strchr(cluster.peers, ',') = '\0';
    start_node(0);
    cluster.joins[3] = true;
    start_node(3);
    add(0, 3);
    administer(0, "RAFT REMOVE n4");
    kill_node(3, SIGKILL);
    administer(0, "RAFT SNAPSHOT");
    kill_node(0, SIGKILL);
    start_node(0);
    cluster.joins[1] = true;
    start_node(1);
    add(0, 1);
    for (unsigned node = 0; node < 2; node++) {
        administer(node, "RAFT REMOVE n4");
        AWAIT(replies(node, "RAFT REMOVE n", "-ERR this name was never a member"));
        assert_int_equal(info_number(node, "keys"), 0);
    }
}

static void a_single_node_grows_into_a_cluster(void **state)
{
    (void)state;
    *strchr(cluster.peers, ',') = '\0';
    start_node(0);
    write_keys(0, 1);
    cluster.joins[1] = true;
    start_node(1);
    add(0, 1);
    administer(0, "RAFT TRANSFER");
    administer(0, "RAFT REMOVE n1");
    kill_node(0, SIGKILL);
    check_keys(1, 1);
}

static void a_node_that_lost_its_disk_is_replaced(void **state)
{
    (void)state;
    char path[96];
    unsigned leader = start_all(), lost = (leader + 1) % NODES;
    write_keys(leader, 10);
    AWAIT(info_number(lost, "membership_index") > 0);
    kill_node(lost, SIGKILL);
    snprintf(path, sizeof(path), "%s/n%u", cluster.directory, lost + 1);
    snprintf(reply, sizeof(reply), "%s/lost", cluster.directory);
    assert_int_equal(rename(path, reply), 0);
    administer(leader, "RAFT REMOVE n%u", lost + 1);
    snprintf(cluster.host[lost], sizeof(cluster.host[lost]), "%s", cluster.host[3]);
    cluster.joins[lost] = true;
    start_node(lost); /* It has the old name and a new address. */
    add(leader, lost);
    kill_node(leader, SIGKILL); /* From here on, every quorum needs the replacement. */
    await_reply(lost, "SET a b", "OK");
    check_keys(lost, 10);
}

static void commands_run_in_order_and_mistakes_are_explained(void **state)
{
    (void)state;
    static const char *const exchanges[][2] = {
        {"RAFT", "-ERR expected RAFT ADD name host:port"},
        {"RAFT REMOVE a b", "-ERR expected"},
        {"RAFT REMOVE n/2", "-ERR invalid node name"},
        {"RAFT ADD n2 example:1", "-ERR invalid address"},
        {"RAFT ADD n2 0.0.0.0:1", "-ERR invalid address"},
        {"RAFT ADD n2 127.0.0.1:0", "-ERR invalid address"},
        {"RAFT ADD n2 127.0.0.1:1", "-ERR another member has this address"},
        {"RAFT TRANSFER n2", "-ERR the new leader must be a voter"},
        {"RAFT TRANSFER n1", "OK"},
        {"RAFT REMOVE n2", "-ERR this name was never a member"},
        {"SET a b", "OK"},
        {"raft snapshot", "OK"},
        {"GET a", "b"},
        {"MULTI", "OK"},
        {"RAFT MEMBERS", "-ERR 'RAFT' can't be in a transaction"},
    };
    enum { COUNT = sizeof(exchanges) / sizeof(exchanges[0]) };
    snprintf(cluster.peers, sizeof(cluster.peers), "n1=127.0.0.1:1");
    start_node(0);
    administer(0, "RAFT SNAPSHOT");
    struct connection connection = dial(0);
    for (unsigned i = 0; i < COUNT; i++)
        assert_compare(dprintf(connection.fd, "%s\r\n", exchanges[i][0]), >, 0);
    for (unsigned i = 0; i < COUNT; i++) {
        assert_true(read_reply(&connection, reply));
        reply[strlen(exchanges[i][1])] = '\0';
        assert_string_equal(reply, exchanges[i][1]);
    }
    hang_up(&connection);
    assert_int_equal(info_number(0, "snapshot_index"), info_number(0, "applied_index"));
}

/* n1 sleeps through the addition of n4, and then needs n4 as its leader. */
static void a_stale_follower_responds_to_a_leader_that_it_does_not_know(void **state)
{
    (void)state;
    start_all();
    AWAIT(info_number(0, "membership_index") > 0);
    kill_node(0, SIGKILL);
    cluster.joins[3] = true;
    start_node(3);
    add(1, 3);
    administer(3, "RAFT TRANSFER n4");
    administer(3, "RAFT REMOVE n2");
    write_keys(3, 1);
    kill_node(1, SIGKILL);
    kill_node(2, SIGKILL);
    start_node(0);
    check_keys(0, 1);
    assert_true(info_has(0, "members:n1,n3,n4"));
}

/* ---------------------------------------------------------------------- rolling restart --- */

struct writer {
    pthread_t thread;
    unsigned node;
    atomic_bool stop;
    atomic_uint done;
    char failure[REPLY_MAX];
};

static void *keep_writing(void *context)
{
    struct writer *writer = context;
    struct connection connection = dial(writer->node);
    char answer[REPLY_MAX] = "no reply";
    while (!atomic_load(&writer->stop) && !writer->failure[0]) {
        if (!ask(&connection, "INCR count", answer) || answer[0] == '-')
            snprintf(writer->failure, sizeof(writer->failure), "%s", answer);
        atomic_fetch_add(&writer->done, 1);
    }
    hang_up(&connection);
    atomic_store(&writer->stop, true);
    return NULL;
}

/* Stops the leader while both followers forward writes. Returns the number of writes. */
static unsigned stop_under_load(unsigned leader)
{
    static struct writer writers[2];
    unsigned total = 0;
    for (unsigned i = 0; i < 2; i++) {
        writers[i] = (struct writer){.node = (leader + 1 + i) % NODES};
        assert_int_equal(pthread_create(&writers[i].thread, NULL, keep_writing, &writers[i]), 0);
    }
    AWAIT(atomic_load(&writers[0].done) > 0 && atomic_load(&writers[1].done) > 0);
    kill(cluster.pid[leader], SIGTERM);
    int status = wait_for_exit(leader);
    for (unsigned i = 0; i < 2; i++)
        atomic_store(&writers[i].stop, true);
    for (unsigned i = 0; i < 2; i++) {
        pthread_join(writers[i].thread, NULL);
        total += atomic_load(&writers[i].done);
    }
    assert_int_equal(status, 0);
    assert_string_equal(writers[0].failure, "");
    assert_string_equal(writers[1].failure, "");
    return total;
}

/* After the first election, no election timeout is short enough to expire during the test. */
static void a_rolling_restart_needs_no_election_timeout(void **state)
{
    (void)state;
    char count[16];
    unsigned writes = 0;
    cluster.extra[0] = "--election-timeout=600s";
    cluster.extra[1] = "--heartbeat=250ms";
    start_node(1);
    start_node(2);
    const char *patient = cluster.extra[0];
    cluster.extra[0] = NULL;
    start_node(0);
    cluster.extra[0] = patient;
    AWAIT(info_number(1, "membership_index") > 0);
    administer(1, "RAFT TRANSFER n2");
    kill_node(0, SIGTERM);
    for (unsigned round = 0, stopped = 0; round < NODES; round++) {
        start_node(stopped);
        await_reply(stopped, "SET caught up", "OK");
        stopped = await_leader(7);
        writes += stop_under_load(stopped);
        snprintf(count, sizeof(count), "%u", writes);
        await_reply((stopped + 1) % NODES, "GET count", count);
    }
}

/* Sends SIGTERM to a single node that has a request which it cannot finish. */
static struct connection stop_busy_node(const char *election_timeout)
{
    *strchr(cluster.peers, ',') = '\0';
    cluster.extra[0] = "--work=60s";
    cluster.extra[1] = election_timeout;
    start_node(0);
    await_reply(0, "PING", "PONG");
    struct connection connection = dial(0);
    assert_true(ask(&connection, "PING\r\nSET a b", reply)); /* The node reads both at once. */
    kill(cluster.pid[0], SIGTERM);
    return connection;
}

static void a_shutdown_does_not_wait_for_long(void **state)
{
    (void)state;
    int status = -1;
    struct connection connection = stop_busy_node("--election-timeout=100ms");
    assert_true(exits_in_time(0, &status));
    assert_int_equal(status, 0);
    hang_up(&connection);
}

static void a_second_signal_ends_the_shutdown(void **state)
{
    (void)state;
    struct connection connection = stop_busy_node("--election-timeout=600s");
    uint64_t signalled_ns = monotonic_now_ns();
    AWAIT(log_has(0, "n1 is shutting down"));
    assert_true(replies(0, "GET a", "-NOTDONE n1 is shutting down"));
    kill(cluster.pid[0], SIGINT);
    assert_int_equal(wait_for_exit(0), 0);
    assert_compare(monotonic_now_ns() - signalled_ns, <, 4900 * NS_PER_MS); /* The limit is 5 s. */
    hang_up(&connection);
}

/* ----------------------------------------------------------------------------- upgrades --- */

/* This plays n2 in the released protocol, byte for byte and without raftkv's code. It grants every
 * vote and acknowledges every entry. */
struct old_node {
    pthread_t thread;
    int listener;
    atomic_bool upgraded, saw_unknown;
};

enum { FIXED_BYTES = 63, TERM_AT = 3, INDEX_AT = 11, COMMIT_AT = 27, ROUND_AT = 43, COUNT_AT = 59 };

static uint32_t read_u32(const uint8_t *at)
{
    return at[0] | (uint32_t)at[1] << 8 | (uint32_t)at[2] << 16 | (uint32_t)at[3] << 24;
}

static void write_u32(uint8_t *at, uint32_t value)
{
    for (unsigned i = 0; i < 4; i++)
        at[i] = (uint8_t)(value >> 8 * i);
}

static bool send_frame(int fd, const void *body, uint32_t length)
{
    uint8_t frame[128];
    write_u32(frame, length);
    write_u32(frame + 4, crc32c(0, body, length));
    memcpy(frame + 8, body, length);
    return send(fd, frame, 8 + length, MSG_NOSIGNAL) == 8 + length;
}

static const char old_hello[] = "\1\1\2n2\5\0n1,n2";

static bool is_released(const uint8_t *body, uint32_t length)
{
    if (body[0] == 1)
        return length == sizeof(old_hello) - 1;
    if (body[0] != 2 || length < FIXED_BYTES || body[1] > 9)
        return false;
    uint32_t at = FIXED_BYTES;
    for (uint32_t left = read_u32(body + COUNT_AT); left > 0; left--) {
        if (at + 13 > length || body[at + 8] > 1)
            return false;
        at += 13 + read_u32(body + at + 9);
    }
    return at == length;
}

static void play_connection(struct old_node *old, int in, int out)
{
    static uint8_t body[1 << 16];
    uint8_t header[8], ack[9] = {3};
    send_frame(out, old_hello, sizeof(old_hello) - 1);
    for (uint32_t frames = 1; recv(in, header, 8, MSG_WAITALL) == 8; frames++) {
        uint32_t length = read_u32(header);
        if (length > sizeof(body) || recv(in, body, length, MSG_WAITALL) != length)
            return;
        if (!is_released(body, length))
            atomic_store(&old->saw_unknown, true);
        write_u32(ack + 1, frames);
        send_frame(in, ack, sizeof(ack));
        if (body[0] != 2 || body[1] > 4 || body[1] % 2)
            continue;
        uint8_t answer[FIXED_BYTES] = {2, (uint8_t)(body[1] + 1), 1};
        memcpy(answer + TERM_AT, body + TERM_AT, 8);
        if (body[1] == 4) {
            write_u32(answer + INDEX_AT, read_u32(body + INDEX_AT) + read_u32(body + COUNT_AT));
            memcpy(answer + ROUND_AT, body + ROUND_AT, 8);
            answer[COMMIT_AT] = atomic_load(&old->upgraded);
        }
        if (!send_frame(out, answer, sizeof(answer)))
            return;
    }
}

static int peer_socket(unsigned node, bool listens)
{
    struct address address;
    assert_int_equal(address_parse_host(cluster.host[node], &address, NULL), 0);
    address_set_port(&address, 16379);
    const struct sockaddr *where = (const struct sockaddr *)&address.storage;
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    if (listens ? bind(fd, where, address.length) || listen(fd, 4)
                : connect(fd, where, address.length)) {
        close(fd);
        return -1;
    }
    return fd;
}

static void *play_old_node(void *context)
{
    struct old_node *old = context;
    for (int in; (in = accept4(old->listener, NULL, NULL, SOCK_CLOEXEC)) >= 0; close(in)) {
        int out = peer_socket(0, false);
        if (out < 0)
            continue;
        play_connection(old, in, out);
        close(out);
    }
    return NULL;
}

/* Sends what n2 sends when it campaigns with an empty log and a version that knows no memberships.
 * Returns whether the node has then refused it a pre-vote. */
static bool refuses_old_founder(unsigned node, int listener)
{
    static const char hello[] = "\1\1\2n2\10\0n1,n2,n3";
    static uint8_t body[1 << 16];
    const uint8_t pre_vote[FIXED_BYTES] = {2, 0, [TERM_AT] = 200};
    uint8_t header[8];
    bool replied = false;
    int out = peer_socket(node, false);
    if (out < 0)
        return false;
    send_frame(out, hello, sizeof(hello) - 1);
    send_frame(out, pre_vote, sizeof(pre_vote));
    int in = poll(&(struct pollfd){listener, POLLIN, 0}, 1, 100) == 1
                 ? accept4(listener, NULL, NULL, SOCK_CLOEXEC)
                 : -1;
    while (in >= 0 && !replied && recv(in, header, 8, MSG_WAITALL) == 8) {
        uint32_t length = read_u32(header);
        if (length > sizeof(body) || recv(in, body, length, MSG_WAITALL) != length)
            break;
        replied = body[0] == 2 && body[1] == 1;
        send_frame(in, (const uint8_t[9]){3, 1}, 9);
        send_frame(out, pre_vote, sizeof(pre_vote));
    }
    if (in >= 0)
        close(in);
    close(out);
    assert_false(replied && body[2]);
    return replied;
}

static void a_founder_that_never_started_is_removed_and_may_return(void **state)
{
    (void)state;
    start_node(0);
    start_node(2);
    write_keys(0, 1);
    unsigned follower = 2 - await_leader(5);
    administer(follower, "RAFT REMOVE n2");
    administer(follower, "RAFT SNAPSHOT");

    /* Without a leader, only its newer log keeps n1 from voting for n2. */
    kill_node(0, SIGKILL);
    kill_node(2, SIGKILL);
    int listener = peer_socket(1, true);
    assert_compare(listener, >=, 0);
    start_node(0);
    AWAIT(refuses_old_founder(0, listener));
    close(listener);
    start_node(2);
    check_keys(2, 1);

    start_node(1); /* It has been upgraded. */
    AWAIT(replies(1, "GET key0", "-NOQUORUM n2 is not a member"));
    add(0, 1);
    check_keys(1, 1);
}

static void new_features_wait_until_all_nodes_are_upgraded(void **state)
{
    (void)state;
    static struct old_node old;
    static const char *const commands[] = {"RAFT ADD n4 127.0.0.1:1\r\n", "RAFT REMOVE n2\r\n",
                                           "RAFT SNAPSHOT\r\n"};
    struct connection connections[3];
    *strrchr(cluster.peers, ',') = '\0';
    take_many_snapshots();
    old.listener = peer_socket(1, true);
    assert_compare(old.listener, >=, 0);
    assert_int_equal(pthread_create(&old.thread, NULL, play_old_node, &old), 0);
    start_node(0);
    write_keys(0, 30);
    for (unsigned i = 0; i < 3; i++) { /* They time out together. */
        connections[i] = dial(0);
        assert_compare(send(connections[i].fd, commands[i], strlen(commands[i]), 0), >, 0);
    }
    for (unsigned i = 0; i < 3; i++) {
        assert_true(read_reply(&connections[i], reply));
        assert_memory_equal(reply, "-NO", 3); /* Both NOTDONE and NOQUORUM mean no effect. */
        hang_up(&connections[i]);
    }
    AWAIT(replies(0, "RAFT TRANSFER n2", "-ERR the new leader must be a voter that is upgraded"));
    assert_true(replies(0, "SESSION OPEN", "-NOTDONE sessions need"));
    assert_int_equal(info_number(0, "membership_index"), 0);
    assert_int_equal(info_number(0, "snapshot_index"), 0);
    assert_false(atomic_load(&old.saw_unknown));

    atomic_store(&old.upgraded, true);
    AWAIT(info_number(0, "snapshot_index") > 0);
    assert_true(atomic_load(&old.saw_unknown)); /* It has received the membership entry. */
    kill_node(0, SIGKILL);
    shutdown(old.listener, SHUT_RDWR);
    pthread_join(old.thread, NULL);
    close(old.listener);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        CLUSTER_TEST(a_lagging_follower_catches_up_by_snapshot),
        CLUSTER_TEST(a_retry_counts_once_after_a_snapshot_and_a_failover),
        CLUSTER_TEST(members_are_added_and_removed),
        CLUSTER_TEST(former_members_are_remembered_in_snapshots),
        CLUSTER_TEST(a_single_node_grows_into_a_cluster),
        CLUSTER_TEST(a_node_that_lost_its_disk_is_replaced),
        CLUSTER_TEST(commands_run_in_order_and_mistakes_are_explained),
        CLUSTER_TEST(a_stale_follower_responds_to_a_leader_that_it_does_not_know),
        CLUSTER_TEST(a_rolling_restart_needs_no_election_timeout),
        CLUSTER_TEST(a_shutdown_does_not_wait_for_long),
        CLUSTER_TEST(a_second_signal_ends_the_shutdown),
        CLUSTER_TEST(a_founder_that_never_started_is_removed_and_may_return),
        CLUSTER_TEST(new_features_wait_until_all_nodes_are_upgraded),
    };
    files_find_built("bin/raftkv", program, sizeof(program));
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests_name("integration/raftkv_admin", tests, NULL, NULL);
}
