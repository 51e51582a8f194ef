/* The port may be that of severd, which must not mistake a node for this process's user
 * (proxy/api/access/peer.h). Relayed sockets are therefore marked with IP_FREEBIND. If the kernel
 * does not report the mark, severd trusts only sockets that it finds among a process's descriptors,
 * so the relay's threads have their own descriptor table. */
#include "ctl/lib/relay.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "proxy/base/address.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/text.h"

#define DRAIN_NS (5 * NS_PER_S)
enum { BUFFER_BYTES = 128 << 10 };

struct flow {
    int from, to;
    bool ended;
    size_t sent, received;
    char bytes[BUFFER_BYTES];
};

struct relay {
    struct flow out, in; /* the flows from and to the node */
    bool broken;         /* One end has been reset. */
};

static atomic_uint sending; /* the number of relays whose flow from the node has not ended */
static atomic_uint open_relays;
static atomic_flag shown = ATOMIC_FLAG_INIT;
static int prepare_error; /* If lab_relay_prepare failed, every connection fails with this code. */

/* Until a stream is complete, closing its socket sends RST, so that the peer notices truncation. */
static void set_complete(int fd, bool complete)
{
    struct linger linger = {.l_onoff = !complete};
    setsockopt(fd, SOL_SOCKET, SO_LINGER, &linger, sizeof(linger));
}

static void set_options(int fd)
{
    int on = 1;
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    set_complete(fd, false);
}

[[nodiscard]]
static int dial_address(struct address address)
{
    int on = 1;
    if (prepare_error)
        return prepare_error;
    int fd = socket(address.storage.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return -errno;
    set_options(fd);
    if (setsockopt(fd, IPPROTO_IP, IP_FREEBIND, &on, sizeof(on)) == 0 &&
        connect(fd, (struct sockaddr *)&address.storage, address.length) == 0)
        return fd;
    int result = -errno;
    close(fd);
    return result;
}

[[nodiscard]]
static int dial(bool ipv6, uint16_t port)
{
    struct address address;
    (void)address_parse_host(ipv6 ? "::1" : "127.0.0.1", &address, NULL);
    address_set_port(&address, port);
    return dial_address(address);
}

/* Tries both loopback addresses, because the client is already connected and will not do so. */
[[nodiscard]]
static int dial_for(int accepted)
{
    struct address local = {.length = sizeof(local.storage)};
    getsockname(accepted, (struct sockaddr *)&local.storage, &local.length);
    bool ipv6 = local.storage.ss_family == AF_INET6;
    int first = dial(ipv6, address_port(&local));
    int fd = first < 0 ? dial(!ipv6, address_port(&local)) : first;
    if (fd < 0 && !atomic_flag_test_and_set(&shown))
        dprintf(STDERR_FILENO, "severctl: --host-port %u, on the host: %s\n", address_port(&local),
                strerror(-first));
    return fd;
}

static void end_flow(struct relay *relay, struct flow *flow)
{
    if (flow == &relay->out && !flow->ended)
        atomic_fetch_sub(&sending, 1);
    flow->ended = true;
}

/* A peer that has stopped receiving may already have responded, so the opposite flow continues. */
static void send_some(struct relay *relay, struct flow *flow)
{
    ssize_t sent = send(flow->to, flow->bytes + flow->sent, flow->received - flow->sent,
                        MSG_DONTWAIT | MSG_NOSIGNAL);
    if (sent >= 0) {
        flow->sent += (size_t)sent;
    } else if (errno != EAGAIN) {
        relay->broken = true;
        end_flow(relay, flow);
    }
}

static void receive_some(struct relay *relay, struct flow *flow)
{
    ssize_t got = recv(flow->from, flow->bytes, sizeof(flow->bytes), MSG_DONTWAIT);
    if (got > 0) {
        flow->sent = 0;
        flow->received = (size_t)got;
        send_some(relay, flow);
    } else if (got == 0 && !relay->broken) {
        set_complete(flow->to, true);
        shutdown(flow->to, SHUT_WR);
        end_flow(relay, flow);
    } else if (got == 0 || errno != EAGAIN) {
        end_flow(relay, &relay->out);
        end_flow(relay, &relay->in);
    }
}

static struct pollfd awaited_by(const struct flow *flow)
{
    if (flow->ended)
        return (struct pollfd){.fd = -1};
    return flow->sent < flow->received ? (struct pollfd){.fd = flow->to, .events = POLLOUT}
                                       : (struct pollfd){.fd = flow->from, .events = POLLIN};
}

static void step(struct relay *relay, struct flow *flow, const struct pollfd *polled)
{
    if (!polled->revents || flow->ended)
        return;
    if (polled->events == POLLOUT)
        send_some(relay, flow);
    else
        receive_some(relay, flow);
}

static void close_relay(struct relay *relay)
{
    close(relay->out.from);
    if (relay->out.to >= 0)
        close(relay->out.to);
    end_flow(relay, &relay->out);
    free(relay);
    atomic_fetch_sub(&open_relays, 1);
}

static void *run(void *context)
{
    struct relay *relay = context;
    if (relay->out.to < 0)
        relay->out.to = relay->in.from = dial_for(relay->out.from);
    while (relay->out.to >= 0 && !(relay->out.ended && relay->in.ended)) {
        struct pollfd polled[] = {awaited_by(&relay->out), awaited_by(&relay->in)};
        poll(polled, 2, -1);
        step(relay, &relay->out, &polled[0]);
        step(relay, &relay->in, &polled[1]);
    }
    close_relay(relay);
    return NULL;
}

void lab_relay_prepare(void)
{
    prepare_error = unshare(CLONE_FILES) ? -errno : 0;
}

void lab_relay_join(int inside, int outside)
{
    pthread_t thread;
    struct relay *relay = memory_allocate_zeroed(1, sizeof(*relay));
    relay->out.from = relay->in.to = inside;
    relay->out.to = relay->in.from = outside;
    set_options(inside);
    if (outside >= 0)
        set_options(outside);
    atomic_fetch_add(&sending, 1);
    atomic_fetch_add(&open_relays, 1);
    if (pthread_create(&thread, NULL, run, relay))
        close_relay(relay);
    else
        pthread_detach(thread);
}

void lab_relay_begin(int accepted)
{
    lab_relay_join(accepted, -1);
}

void lab_relay_await_closed(uint64_t timeout_ns)
{
    uint64_t end_ns = monotonic_now_ns() + timeout_ns;
    while (atomic_load(&open_relays) > 0 && monotonic_now_ns() < end_ns)
        poll(NULL, 0, 1);
}

void lab_relay_drain(void)
{
    uint64_t end_ns = monotonic_now_ns() + DRAIN_NS;
    unsigned left;
    while ((left = atomic_load(&sending)) > 0 && monotonic_now_ns() < end_ns)
        poll(NULL, 0, 1);
    if (left)
        fprintf(stderr, "severctl: --host-port: reset %u connection%s that outlived the command\n",
                left, left == 1 ? "" : "s");
}
