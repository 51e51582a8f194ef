/* raft SYSTEM PROGRAM CLIENT_PORT PEER_PORT SECONDS PART
 *
 * Starts three nodes of raftkv or etcd in the working directory, and measures one part: `speed`,
 * `snapshot`, `failover` or `endurance`. Prints "METRIC VALUE" lines. README.md has the method. */
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "proxy/base/monotonic.h"
#include "tests/bench/lib/load.h"
#include "tests/bench/lib/process.h"
#include "tests/bench/lib/samples.h"
#include "tests/bench/raft/cluster.h"

enum { CONNECTIONS_MAX = 64, SAMPLES_MAX = 1 << 22, SMALL = 100, SILENCE_MS = 10000 };

static struct cluster cluster;
static uint64_t duration_ns;

/* Each connection keeps `depth` calls in flight. Together they go through the keys in order. */
struct load {
    enum operation operation;
    unsigned connections, depth, keys;
    size_t size;
    struct client clients[CONNECTIONS_MAX];
    struct pollfd fds[CONNECTIONS_MAX];
    uint64_t begun, ended;
    struct samples latencies;
};

static void require(bool condition, const char *problem)
{
    errno = 0;
    if (!condition)
        load_fail(problem);
}

static double ms_since(uint64_t begin_ns)
{
    return (double)(monotonic_now_ns() - begin_ns) / 1e6;
}

static void connect_to_leader(struct load *load)
{
    unsigned leader = cluster_await_leader(&cluster);
    for (unsigned i = 0; i < load->connections; i++) {
        require(cluster_connect(&cluster, leader, load->depth, &load->clients[i]),
                "the leader has refused a connection");
        load->fds[i] = (struct pollfd){.fd = load->clients[i].fd, .events = POLLIN};
    }
    samples_create(&load->latencies, SAMPLES_MAX);
}

static void disconnect(struct load *load)
{
    for (unsigned i = 0; i < load->connections; i++)
        client_close(&load->clients[i]);
    free(load->latencies.values);
}

/* Begins calls until `limit` have begun in all, and then waits for some responses. */
static void step(struct load *load, uint64_t limit)
{
    for (unsigned i = 0; i < load->connections; i++) {
        struct client *client = &load->clients[i];
        while (client->begun - client->ended < load->depth && load->begun < limit)
            client_begin(client, load->operation, (unsigned)(load->begun++ % load->keys),
                         load->size);
        require(client_send(client), "the server has closed a connection");
    }
    require(poll(load->fds, load->connections, SILENCE_MS) > 0, "the server does not respond");
    for (unsigned i = 0; i < load->connections; i++) {
        if (!load->fds[i].revents)
            continue;
        require(client_receive(&load->clients[i]), "the server has closed a connection");
        for (const struct call *call; (call = client_next(&load->clients[i])); load->ended++) {
            require(call->succeeded, "a request has failed, or has returned a wrong value");
            samples_add(&load->latencies, (int64_t)(monotonic_now_ns() - call->begin_ns));
        }
    }
}

static void run_until(struct load *load, uint64_t count)
{
    while (load->ended < count)
        step(load, count);
}

static void run_for(struct load *load, uint64_t ns)
{
    for (uint64_t end_ns = monotonic_now_ns() + ns; monotonic_now_ns() < end_ns;)
        step(load, UINT64_MAX);
    run_until(load, load->begun);
}

static void fill(unsigned keys, size_t size)
{
    struct load load = {.operation = OPERATION_WRITE,
                        .connections = 1,
                        .depth = keys < 256 ? 1 : 256,
                        .keys = keys,
                        .size = size};
    connect_to_leader(&load);
    run_until(&load, keys);
    disconnect(&load);
}

static void measure_load(const char *name, struct load *load)
{
    char prefix[64];
    snprintf(prefix, sizeof(prefix), "%s_%s_",
             load->operation == OPERATION_WRITE ? "write" : "read", name);
    connect_to_leader(load);
    run_for(load, duration_ns / 5);
    load->latencies.count = 0;
    double server_s = cluster_cpu_seconds(&cluster);
    clock_t own = clock();
    uint64_t begin_ns = monotonic_now_ns(), before = load->ended;
    run_for(load, duration_ns);
    double seconds = ms_since(begin_ns) / 1e3, count = (double)(load->ended - before);
    printf("%sgenerator_cores %.3f\n", prefix, (double)(clock() - own) / CLOCKS_PER_SEC / seconds);
    printf("%sserver_cores %.3f\n", prefix, (cluster_cpu_seconds(&cluster) - server_s) / seconds);
    printf("%sper_s %.1f\n", prefix, count / seconds);
    samples_print(&load->latencies, prefix);
    disconnect(load);
}

static void measure_speed(void)
{
    static const struct {
        const char *name;
        unsigned connections, depth, keys;
        size_t size;
    } rows[] = {{"1", 1, 1, 1000, SMALL},
                {"64", 64, 1, 1000, SMALL},
                {"shared", 1, 64, 1000, SMALL},
                {"large", 1, 1, 4, VALUE_MAX}};
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        if (i == 0 || rows[i].size != rows[i - 1].size)
            fill(rows[i].keys, rows[i].size);
        /* Reads go first, so that they do not compete with work that the writes have deferred. */
        for (unsigned writes = 0; writes < 2; writes++)
            measure_load(rows[i].name,
                         &(struct load){.operation = writes ? OPERATION_WRITE : OPERATION_READ,
                                        .connections = rows[i].connections,
                                        .depth = rows[i].depth,
                                        .keys = rows[i].keys,
                                        .size = rows[i].size});
    }
}

/* Returns the longest latency since the last call. */
static double take_longest_ms(struct load *load)
{
    int64_t longest_ns = 0;
    for (; load->latencies.count; load->latencies.count--)
        if (load->latencies.values[load->latencies.count - 1] > longest_ns)
            longest_ns = load->latencies.values[load->latencies.count - 1];
    return (double)longest_ns / 1e6;
}

static void measure_snapshot(void)
{
    enum { KEYS = 100000, SIZE = 1000, TRIALS = 3, REST_MS = 500 };
    struct load load = {
        .operation = OPERATION_WRITE, .connections = 1, .depth = 1, .keys = KEYS, .size = SIZE};
    fill(KEYS, SIZE);
    connect_to_leader(&load);
    run_for(&load, NS_PER_S); /* Work that the filling has caused ends meanwhile. */
    take_longest_ms(&load);
    for (unsigned trial = 0; trial < TRIALS; trial++) {
        run_for(&load, REST_MS * NS_PER_MS);
        printf("ordinary_pause_ms %.2f\n", take_longest_ms(&load));
        pid_t command = cluster_begin_snapshot(&cluster, cluster_await_leader(&cluster));
        uint64_t begin_ns = monotonic_now_ns();
        while (!cluster_has_finished(command))
            run_for(&load, 5 * NS_PER_MS);
        printf("snapshot_ms %.1f\n", ms_since(begin_ns));
        run_for(&load, REST_MS * NS_PER_MS); /* The old files are freed after the snapshot. */
        printf("snapshot_pause_ms %.2f\n", take_longest_ms(&load));
    }
    disconnect(&load);
}

/* Sends a write to a survivor every few milliseconds, each on a new connection, until one succeeds.
 * A write that was forwarded to the dead leader therefore does not hold up the next one. */
static void await_write_without(unsigned dead)
{
    enum { ATTEMPTS = 800, INTERVAL_MS = 5 };
    static struct client clients[ATTEMPTS];
    struct pollfd fds[ATTEMPTS];
    unsigned count = 0;
    bool succeeded = false;
    for (uint64_t due_ns = monotonic_now_ns(); !succeeded;) {
        if (monotonic_now_ns() >= due_ns) {
            require(count < ATTEMPTS && cluster_connect(&cluster, (dead + 1 + count % 2) % NODES, 1,
                                                        &clients[count]),
                    "the cluster has not recovered from the leader's death");
            client_begin(&clients[count], OPERATION_WRITE, 0, SMALL);
            client_send(&clients[count]);
            fds[count] = (struct pollfd){.fd = clients[count].fd, .events = POLLIN};
            count++;
            due_ns += INTERVAL_MS * NS_PER_MS;
        }
        poll(fds, count, 1);
        for (unsigned i = 0; i < count && !succeeded; i++) {
            if (!fds[i].revents)
                continue;
            require(client_receive(&clients[i]), "a survivor has closed a connection");
            const struct call *call = client_next(&clients[i]);
            succeeded = call && call->succeeded;
            client_send(&clients[i]);
        }
    }
    while (count)
        client_close(&clients[--count]);
}

static void measure_failover(void)
{
    enum { TRIALS = 7 };
    for (unsigned trial = 0; trial < TRIALS; trial++) {
        /* The trials are spread over a heartbeat interval, because etcd counts time in those. */
        load_wait_until(monotonic_now_ns() +
                        (2 * HEARTBEAT_MS + trial * HEARTBEAT_MS / TRIALS) * NS_PER_MS);
        unsigned leader = cluster_await_leader(&cluster);
        cluster_await(&cluster, leader, OPERATION_WRITE, SMALL);
        uint64_t begin_ns = monotonic_now_ns();
        cluster_kill(&cluster, leader);
        await_write_without(leader);
        printf("failover_ms %.1f\n", ms_since(begin_ns));
        cluster_start(&cluster, leader);
        cluster_await(&cluster, leader, OPERATION_READ, SMALL);
    }
}

/* Kills a node while it follows, and returns the time from its start to its first read. */
static double restart_ms(unsigned node)
{
    while (cluster_await_leader(&cluster) == node) {
        cluster_kill(&cluster, node);
        await_write_without(node);
        cluster_start(&cluster, node);
        cluster_await(&cluster, node, OPERATION_READ, SMALL);
    }
    cluster_kill(&cluster, node);
    /* By then, its peers redial at their longest interval. */
    load_wait_until(monotonic_now_ns() + NS_PER_S);
    uint64_t begin_ns = monotonic_now_ns();
    cluster_start(&cluster, node);
    cluster_await(&cluster, node, OPERATION_READ, SMALL);
    return ms_since(begin_ns);
}

/* Writes until the node's files are within 2% of the size at which it takes a snapshot. */
static void approach_snapshot(struct load *load, unsigned node)
{
    uint64_t bytes = 0, limit = 0;
    connect_to_leader(load);
    for (unsigned snapshots = 0; snapshots < 2 || bytes < limit * 98 / 100;) {
        uint64_t before = bytes;
        run_until(load, load->ended + 100);
        bytes = cluster_disk_bytes(node);
        if (bytes < before / 2) {
            snapshots++;
            limit = before;
        }
    }
    disconnect(load);
}

static double larger(double a, double b)
{
    return a > b ? a : b;
}

/* This part is only for raftkv. Each figure is the worst of the three nodes. */
static void measure_endurance(void)
{
    enum { WRITES = 10000000, BETWEEN_SAMPLES = 2000 };
    struct load load = {
        .operation = OPERATION_WRITE, .connections = 4, .depth = 256, .keys = 100, .size = SMALL};
    double memory = 0, disk = 0, restart = 0, worst_restart = 0;
    connect_to_leader(&load);
    uint64_t begin_ns = monotonic_now_ns();
    for (uint64_t sampled = 0; load.ended < WRITES; step(&load, WRITES)) {
        if (load.ended - sampled < BETWEEN_SAMPLES)
            continue;
        sampled = load.ended;
        for (unsigned node = 0; node < NODES; node++)
            disk = larger(disk, (double)cluster_disk_bytes(node));
    }
    printf("endurance_per_s %.0f\n", WRITES / ms_since(begin_ns) * 1e3);
    disconnect(&load);
    for (unsigned node = 0; node < NODES; node++) {
        cluster_await(&cluster, node, OPERATION_READ, SMALL);
        memory = larger(memory, (double)process_peak_bytes(cluster.pids[node]));
    }
    for (unsigned node = 0; node < NODES; node++)
        restart = larger(restart, restart_ms(node));
    for (unsigned node = 0; node < NODES; node++) {
        approach_snapshot(&load, node);
        worst_restart = larger(worst_restart, restart_ms(node));
        memory = larger(memory, (double)process_peak_bytes(cluster.pids[node]));
    }
    printf("peak_memory_mb %.1f\npeak_disk_mb %.1f\n", memory / 1e6, disk / 1e6);
    printf("restart_ms %.1f\nworst_restart_ms %.1f\n", restart, worst_restart);
}

int main(int argc, char **argv)
{
    static const struct {
        const char *name;
        void (*measure)(void);
    } parts[] = {{"speed", measure_speed},
                 {"snapshot", measure_snapshot},
                 {"failover", measure_failover},
                 {"endurance", measure_endurance}};
    void (*measure)(void) = NULL;
    for (size_t i = 0; i < sizeof(parts) / sizeof(*parts) && argc == 7; i++)
        if (strcmp(argv[6], parts[i].name) == 0)
            measure = parts[i].measure;
    if (!measure)
        load_fail("usage: raft raftkv|etcd PROGRAM CLIENT_PORT PEER_PORT SECONDS PART");
    cluster = (struct cluster){.is_etcd = strcmp(argv[1], "etcd") == 0,
                               .program = argv[2],
                               .client_port = (uint16_t)strtoul(argv[3], NULL, 10),
                               .peer_port = (uint16_t)strtoul(argv[4], NULL, 10)};
    duration_ns = (uint64_t)(strtod(argv[5], NULL) * 1e9);
    for (unsigned node = 0; node < NODES; node++)
        cluster_start(&cluster, node);
    for (unsigned node = 0; node < NODES; node++)
        cluster_await(&cluster, node, OPERATION_WRITE, SMALL);
    measure();
    for (unsigned node = 0; node < NODES; node++)
        cluster_kill(&cluster, node);
    return 0;
}
