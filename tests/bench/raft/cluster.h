/* Runs three nodes of raftkv or etcd on 127.0.0.1 to 127.0.0.3. Their data and their logs go into
 * the working directory, and they end with this program. Any failure ends the program. */
#ifndef SEVER_TESTS_BENCH_RAFT_CLUSTER_H
#define SEVER_TESTS_BENCH_RAFT_CLUSTER_H

#include <sys/types.h>

#include "tests/bench/raft/client.h"

enum { NODES = 3, ELECTION_TIMEOUT_MS = 300, HEARTBEAT_MS = 50 };

struct cluster {
    bool is_etcd;
    const char *program;
    uint16_t client_port, peer_port;
    pid_t pids[NODES];
};

void cluster_start(struct cluster *cluster, unsigned node);
void cluster_kill(struct cluster *cluster, unsigned node); /* It sends SIGKILL, and waits. */
bool cluster_connect(const struct cluster *cluster, unsigned node, unsigned depth,
                     struct client *client);
/* Repeats an operation on key 0 until it succeeds on this node. */
void cluster_await(const struct cluster *cluster, unsigned node, enum operation operation,
                   size_t size);
unsigned cluster_await_leader(const struct cluster *cluster);

/* Starts the system's own command-line client, which makes the node write a snapshot. */
pid_t cluster_begin_snapshot(const struct cluster *cluster, unsigned node);
/* Returns whether that process has ended. */
bool cluster_has_finished(pid_t pid);

double cluster_cpu_seconds(const struct cluster *cluster);
uint64_t cluster_disk_bytes(unsigned node); /* It leaves out subdirectories. */

#endif
