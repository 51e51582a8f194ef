/* Measures the CPU time of one exchange: a connection that echoes one byte, or with -u the round
 * trip of a datagram. Exchanges follow one another, as in a test suite.
 *
 *     exchanges -l PORT [-u] -- [WRAPPER...] exchanges -c PORT [-u]
 *
 * The server starts the client, and counts the time of both and of all the wrapper's processes. */
#include <spawn.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proxy/base/monotonic.h"
#include "tests/bench/lib/load.h"
#include "tests/bench/lib/process.h"

enum { GO_ON = 'g', STOP = 's', PATIENCE_S = 30 };

static void run_client(const struct load_options *options)
{
    int session = options->datagrams ? load_datagram(0, options->connect_port) : -1;
    for (char byte = GO_ON; byte == GO_ON;) {
        int fd = options->datagrams ? session : load_connect(options->connect_port, 0);
        load_send(fd, &byte, 1);
        if (!load_receive(fd, &byte, 1))
            load_fail("the stream ended");
        if (!options->datagrams)
            close(fd);
    }
}

static void answer(int listener, bool is_udp, char reply)
{
    struct sockaddr_storage peer;
    socklen_t length = sizeof(peer);
    char byte;
    int fd = is_udp ? listener : load_accept(listener);
    if (recvfrom(fd, &byte, 1, 0, (struct sockaddr *)&peer, &length) != 1 ||
        sendto(fd, &reply, 1, MSG_NOSIGNAL, (struct sockaddr *)&peer, length) != 1)
        load_fail("answer");
    if (!is_udp)
        close(fd);
}

static int run_server(const struct load_options *options, char **client)
{
    bool is_udp = options->datagrams;
    int status, listener = is_udp ? load_datagram(options->listen_port, 0)
                                  : load_listen(options->listen_port);
    const struct timeval patience = {.tv_sec = PATIENCE_S};
    unsigned count = 0;
    pid_t pid;
    setsockopt(listener, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience));
    if (posix_spawnp(&pid, client[0], NULL, NULL, client, environ) != 0)
        load_fail(client[0]);
    answer(listener, is_udp, GO_ON);
    double cpu = process_cpu_seconds(getpid());
    uint64_t end_ns = monotonic_now_ns() + options->seconds_ns;
    for (; monotonic_now_ns() < end_ns && (is_udp || count < options->count); count++)
        answer(listener, is_udp, GO_ON);
    cpu = process_cpu_seconds(getpid()) - cpu;
    answer(listener, is_udp, STOP);
    printf("cpu_us %.1f\n", cpu * 1e6 / count);
    return waitpid(pid, &status, 0) < 0 || status != 0;
}

int main(int argc, char **argv)
{
    /* With many more connections, the kernel's search for a free port would be measured. */
    struct load_options options = {.seconds_ns = 2 * NS_PER_S, .count = 5000};
    load_options_parse(argc, argv, &options);
    if (optind < argc)
        return run_server(&options, argv + optind);
    run_client(&options);
    return 0;
}
