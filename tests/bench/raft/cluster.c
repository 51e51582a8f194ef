#include "tests/bench/raft/cluster.h"

#include <dirent.h>
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proxy/base/monotonic.h"
#include "proxy/base/text.h"
#include "tests/bench/lib/load.h"
#include "tests/bench/lib/process.h"

enum { TIMEOUT_S = 20 };

/* Runs a shell command, in which $0 is the server's program, and frees it. */
static pid_t spawn(const struct cluster *cluster, struct text *command)
{
    fflush(stdout);
    pid_t pid = fork();
    if (pid == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        execl("/bin/sh", "sh", "-c", text_get(command), cluster->program, (char *)NULL);
        _exit(127);
    }
    if (pid < 0)
        load_fail("cannot start a process");
    text_free(command);
    return pid;
}

/* Both systems sync their logs by default. Pre-vote is etcd's default from version 3.5 on. */
void cluster_start(struct cluster *cluster, unsigned node)
{
    struct text command = {0};
    unsigned n = node + 1, client = cluster->client_port, peer = cluster->peer_port;
    if (cluster->is_etcd)
        text_append(&command,
                    "exec \"$0\" --name n%u --data-dir n%u --pre-vote --logger zap --log-level warn"
                    " --listen-client-urls http://127.0.0.%u:%u"
                    " --advertise-client-urls http://127.0.0.%u:%u"
                    " --listen-peer-urls http://127.0.0.%u:%u"
                    " --initial-advertise-peer-urls http://127.0.0.%u:%u"
                    " --election-timeout %d --heartbeat-interval %d --initial-cluster ",
                    n, n, n, client, n, client, n, peer, n, peer, ELECTION_TIMEOUT_MS,
                    HEARTBEAT_MS);
    else
        text_append(&command,
                    "exec \"$0\" --id n%u --data n%u --bind 127.0.0.%u --port %u --peer-port %u"
                    " --election-timeout %dms --heartbeat %dms --peers ",
                    n, n, n, client, peer, ELECTION_TIMEOUT_MS, HEARTBEAT_MS);
    for (unsigned i = 1; i <= NODES; i++)
        text_append(&command, "%sn%u=%s127.0.0.%u:%u", i > 1 ? "," : "", i,
                    cluster->is_etcd ? "http://" : "", i, peer);
    text_append(&command, " >>n%u.log 2>&1", n);
    cluster->pids[node] = spawn(cluster, &command);
}

void cluster_kill(struct cluster *cluster, unsigned node)
{
    if (kill(cluster->pids[node], SIGKILL) || waitpid(cluster->pids[node], NULL, 0) < 0)
        load_fail("cannot kill a node");
}

bool cluster_connect(const struct cluster *cluster, unsigned node, unsigned depth,
                     struct client *client)
{
    return client_open(client, cluster->is_etcd ? &protocol_grpc : &protocol_redis, node + 1,
                       cluster->client_port, depth);
}

static bool try_once(const struct cluster *cluster, unsigned node, enum operation operation,
                     size_t size)
{
    struct client client;
    const struct call *call = NULL;
    if (!cluster_connect(cluster, node, 1, &client))
        return false;
    struct pollfd readable = {.fd = client.fd, .events = POLLIN};
    client_begin(&client, operation, 0, size);
    while (!call && client_send(&client) && poll(&readable, 1, 2 * ELECTION_TIMEOUT_MS) > 0 &&
           client_receive(&client))
        call = client_next(&client);
    bool succeeded = call && call->succeeded;
    client_close(&client);
    return succeeded;
}

static void wait_to_retry(uint64_t begin_ns)
{
    errno = 0;
    if (monotonic_now_ns() - begin_ns > TIMEOUT_S * NS_PER_S)
        load_fail("the cluster does not serve requests");
    load_wait_until(monotonic_now_ns() + NS_PER_MS);
}

void cluster_await(const struct cluster *cluster, unsigned node, enum operation operation,
                   size_t size)
{
    uint64_t begin_ns = monotonic_now_ns();
    while (!try_once(cluster, node, operation, size))
        wait_to_retry(begin_ns);
}

unsigned cluster_await_leader(const struct cluster *cluster)
{
    uint64_t begin_ns = monotonic_now_ns();
    unsigned node = 0;
    for (; !try_once(cluster, node, OPERATION_IS_LEADER, 0); node = (node + 1) % NODES)
        wait_to_retry(begin_ns);
    return node;
}

pid_t cluster_begin_snapshot(const struct cluster *cluster, unsigned node)
{
    struct text command = {0};
    if (cluster->is_etcd)
        text_append(&command,
                    "exec etcdctl --endpoints 127.0.0.%u:%u snapshot save saved >>saved.log 2>&1",
                    node + 1, cluster->client_port);
    else
        text_append(&command, "exec redis-cli -e -h 127.0.0.%u -p %u raft snapshot >>saved.log",
                    node + 1, cluster->client_port);
    return spawn(cluster, &command);
}

bool cluster_has_finished(pid_t pid)
{
    int status = 0;
    pid_t ended = waitpid(pid, &status, WNOHANG);
    errno = 0;
    if (ended < 0 || status)
        load_fail("the snapshot has failed");
    return ended == pid;
}

double cluster_cpu_seconds(const struct cluster *cluster)
{
    double seconds = 0;
    for (unsigned node = 0; node < NODES; node++)
        seconds += process_cpu_seconds(cluster->pids[node]);
    return seconds;
}

uint64_t cluster_disk_bytes(unsigned node)
{
    char path[16];
    struct stat status;
    uint64_t bytes = 0;
    snprintf(path, sizeof(path), "n%u", node + 1);
    DIR *directory = opendir(path);
    if (!directory)
        load_fail(path);
    for (const struct dirent *entry; (entry = readdir(directory));)
        if (fstatat(dirfd(directory), entry->d_name, &status, 0) == 0 && S_ISREG(status.st_mode))
            bytes += (uint64_t)status.st_blocks * 512;
    closedir(directory);
    return bytes;
}
