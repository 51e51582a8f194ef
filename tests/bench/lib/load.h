/* Provides option parsing, blocking sockets and error handling for the load generators.
 *
 * A generator is both ends of the load. It listens on the proxies' upstream port, and connects to
 * the proxy under test, or to itself for the target "direct". It takes one measurement and prints
 * "METRIC VALUE" lines. After an error it exits with status 1.
 *
 * The two ends may be in different network namespaces. Each socket stays in the namespace in which
 * it was created. The far end is created first. */
#ifndef SEVER_TESTS_BENCH_LOAD_H
#define SEVER_TESTS_BENCH_LOAD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

struct load_options {
    uint16_t listen_port;      /* -l: the proxies' upstream port */
    uint16_t connect_port;     /* -c: the proxy's port, or listen_port */
    uint64_t seconds_ns;       /* -s: the length of the measurement */
    uint64_t warmup_ns;        /* -w: the length of the warm-up */
    uint64_t delay_ns;         /* -d: the proxy's configured one-way delay */
    unsigned count;            /* -n: the number of streams, connections or packets */
    unsigned bytes;            /* -b: the size of a datagram */
    unsigned segments;         /* -g: the number of datagrams in a GSO packet */
    bool read;                 /* -r: read the data instead of discarding it */
    bool datagrams;            /* -u: use UDP instead of TCP */
    pid_t pid;                 /* -p: the proxy whose CPU time or memory is measured, or 0 */
    pid_t near_node, far_node; /* -N, -F: a process in each end's namespace, or 0 for ours */
    const char *address;       /* -a: the IPv4 address that the near end connects to */
    const char *congestion;    /* -k: the near end's congestion control, or NULL */
};

/* Parses argv into *options, which holds the defaults, and exits on an unknown option. Times need a
 * unit, as in "2s". It also makes the program end with its parent, raises the open file limit, and
 * enters the ends' user namespace if they have one. */
void load_options_parse(int argc, char **argv, struct load_options *options);

/* Prints the message, with strerror(errno) if errno is set, and exits with status 1. */
_Noreturn void load_fail(const char *what);

/* Starts a detached thread. */
void load_thread(void *(*run)(void *), void *context);

/* These create blocking sockets, with TCP_NODELAY on streams, and exit on failure. `source` is the
 * low three bytes of the source address in 127.0.0.0/8, or 0 for any. */
int load_listen(uint16_t port);
int load_accept(int listener);
int load_connect(uint16_t port, unsigned source);
/* A port of 0 leaves the socket unbound or unconnected. */
int load_datagram(uint16_t bind_port, uint16_t connect_port);
/* Reads exactly `length` bytes. Returns false at the end of the stream. */
bool load_receive(int fd, void *bytes, size_t length);
void load_send(int fd, const void *bytes, size_t length);
/* Opens a connection through the proxy and verifies it with one byte. *near is the client's socket,
 * and *far is the upstream's. */
void load_pair(int listener, uint16_t connect_port, unsigned source, int *near, int *far);

void load_wait_until(uint64_t deadline_ns); /* The deadline is in monotonic time. */

#endif
