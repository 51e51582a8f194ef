#include "chaos/localhost/relay.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"
#include "proxy/io/socket.h"
#include "proxy/lab/message.h"
#include "proxy/packet/loopback.h"

#define RESPONSE_NS (10 * NS_PER_S)
#define LIMITS_BYTES (RELAY_PROCESSES_MAX * sizeof(struct gateway_limits))
enum { CONNECTIONS_MAX = 20000, RESERVED_DESCRIPTORS = 1024 };
enum limit { LIMIT_CONNECTIONS, LIMIT_SOURCE_PORTS, LIMIT_DATAGRAMS, LIMIT_SLOTS };

/* *fd is sent unless it is negative, and is otherwise received. `request` may be NULL. */
[[nodiscard]]
static int call(int socket, const struct gateway_request *request, int *fd)
{
    struct gateway_reply reply = {0};
    int code = request ? message_send(socket, request, sizeof(*request), fd, *fd >= 0) : 0;
    if (code == 0)
        code = message_receive(socket, &reply, sizeof(reply), fd, *fd < 0,
                               monotonic_now_ns() + RESPONSE_NS);
    return code ?: reply.result;
}

[[nodiscard]]
static int start_process(struct relay *relay, rlim_t files_max)
{
    struct gateway_options options = {.name = "lab-outlet",
                                      .connections_max = CONNECTIONS_MAX,
                                      .limits = &relay->limits[relay->process_count]};
    if (relay->direction == RELAY_INWARD) {
        options.name = "lab-gateway";
        options.first_spare_port = LOOPBACK_FIRST_SPARE_PORT;
        options.spare_port_count = LOOPBACK_SPARE_PORTS;
    }
    int ends[2], code = message_pair(ends);
    if (code < 0)
        return code;
    if (fork() == 0) {
        sigset_t all;
        sigfillset(&all);
        sigprocmask(SIG_SETMASK, &all, NULL);
        setrlimit(RLIMIT_NOFILE, &(struct rlimit){files_max, files_max});
        dup2(open("/dev/null", O_WRONLY), STDERR_FILENO); /* relay_update reports the limits. */
        gateway_main(&options, ends[1]);
    }
    close(ends[1]);
    relay->sockets[relay->process_count++] = ends[0];
    return call(ends[0], NULL, &(int){-1});
}

int relay_start(struct relay *relay, enum relay_direction direction, bool has_clients)
{
    struct rlimit files;
    if (getrlimit(RLIMIT_NOFILE, &files) < 0)
        return -errno;
    void *limits =
        mmap(NULL, LIMITS_BYTES, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (limits == MAP_FAILED)
        return -errno;
    relay->limits = limits;
    relay->direction = direction;
    relay->active_count = 1;
    bool needs_spares = has_clients && files.rlim_max < 2 * CONNECTIONS_MAX + RESERVED_DESCRIPTORS;
    int code = start_process(relay, files.rlim_max);
    while (code == 0 && needs_spares && relay->process_count < RELAY_PROCESSES_MAX)
        code = start_process(relay, files.rlim_max);
    return code;
}

void relay_stop(struct relay *relay)
{
    while (relay->process_count)
        close(relay->sockets[--relay->process_count]);
    if (relay->limits)
        munmap(relay->limits, LIMITS_BYTES);
}

/* ---- ports ----------------------------------------------------------------------------------- */

/* All datagrams of a session must reach the same process, so only the first one relays UDP. */
static unsigned count_processes(const struct relay *relay, unsigned slot)
{
    if (!relay->slots[slot].port.address.length)
        return 0;
    return relay->slots[slot].port.is_udp ? 1 : relay->active_count;
}

[[nodiscard]]
static int send_listener(const struct relay *relay, unsigned process, unsigned slot, int fd)
{
    const struct host_port *port = &relay->slots[slot].port;
    const struct gateway_request request = {
        .add = true, .slot = (uint16_t)slot, .upstream = port->address, .is_udp = port->is_udp};
    return call(relay->sockets[process], &request, &fd);
}

void relay_remove(struct relay *relay, unsigned slot)
{
    bool is_udp = relay->slots[slot].port.is_udp;
    const struct gateway_request request = {
        .slot = (uint16_t)slot, .is_udp = is_udp, .keeps_connections = !is_udp};
    for (unsigned i = 0; i < count_processes(relay, slot); i++)
        (void)call(relay->sockets[i], &request, &(int){-1});
    relay->slots[slot] = (struct relay_slot){0};
}

/* A TCP port is preferred, because its connections outlive it. */
static unsigned evict(struct relay *relay)
{
    unsigned slot = relay->next_evicted++ % GATEWAY_SLOTS;
    for (unsigned i = 0; i < GATEWAY_SLOTS && relay->slots[slot].port.is_udp; i++)
        slot = relay->next_evicted++ % GATEWAY_SLOTS;
    relay->has_evicted_udp |= relay->slots[slot].port.is_udp;
    relay_remove(relay, slot);
    return slot;
}

int relay_add(struct relay *relay, const struct relay *other, struct relay_slot slot)
{
    const struct gateway_request request = {.listen = slot.port.address,
                                            .is_udp = slot.port.is_udp};
    unsigned index = GATEWAY_SLOTS;
    int fd = -1;
    for (unsigned i = 0; i < GATEWAY_SLOTS; i++) {
        if (host_port_equals(&relay->slots[i].port, &slot.port))
            return 0;
        if (!relay->slots[i].port.address.length)
            index = i;
    }
    if (index == GATEWAY_SLOTS && relay->direction == RELAY_INWARD)
        return -ENOSPC;
    int code = call(other->sockets[0], &request, &fd);
    if (code < 0)
        return code;
    if (index == GATEWAY_SLOTS)
        index = evict(relay);
    socket_mark_relayed(fd);
    relay->slots[index] = slot;
    for (unsigned i = 0; code == 0 && i < count_processes(relay, index); i++)
        code = send_listener(relay, i, index, fd);
    if (code < 0)
        relay_remove(relay, index);
    close(fd);
    return code;
}

/* ---- limits ---------------------------------------------------------------------------------- */

static void activate_spare(struct relay *relay)
{
    unsigned process = relay->active_count++;
    for (unsigned slot = 0; slot < GATEWAY_SLOTS; slot++) {
        const struct gateway_request request = {.slot = (uint16_t)slot, .lends_listener = true};
        int fd = -1;
        if (process < count_processes(relay, slot) && call(relay->sockets[0], &request, &fd) == 0)
            (void)send_listener(relay, process, slot, fd);
        kernel_close(&fd);
    }
}

static bool is_first_report(struct relay *relay, enum limit limit)
{
    bool is_first = !(relay->reported & 1U << limit);
    relay->reported |= 1U << limit;
    return is_first;
}

void relay_update(struct relay *relay, struct text *notices)
{
    const char *name = relay->direction == RELAY_INWARD ? "the relay from the host into the cluster"
                                                        : "the relay from the cluster to the host";
    unsigned connections = 0;
    bool is_full = true, lacked_port = false;
    for (unsigned i = 0; i < relay->active_count; i++) {
        unsigned own = atomic_load(&relay->limits[i].full_connections);
        connections += own;
        is_full &= own > 0;
        lacked_port |= atomic_load(&relay->limits[i].lacked_source_port);
    }
    if (is_full && relay->active_count < relay->process_count)
        activate_spare(relay);
    else if (is_full && is_first_report(relay, LIMIT_CONNECTIONS))
        text_append(notices,
                    "%s has reached its limit of %u connections, so new ones wait until others "
                    "end: %s\n",
                    name, connections,
                    connections < CONNECTIONS_MAX
                        ? "raise the hard limit of open files (ulimit -Hn)"
                        : "let the launcher start both client and server");
    if (lacked_port && is_first_report(relay, LIMIT_SOURCE_PORTS))
        text_append(notices,
                    "%s has reached its limit of source ports, and has reset new connections: "
                    "keep at most %d open\n",
                    name, CONNECTIONS_MAX);
    if (atomic_load(&relay->limits->dropped_datagrams) && is_first_report(relay, LIMIT_DATAGRAMS))
        text_append(notices,
                    "%s has reached its limit of UDP sessions, and has dropped "
                    "datagrams: send from fewer sockets\n",
                    name);
    if (relay->has_evicted_udp && is_first_report(relay, LIMIT_SLOTS))
        text_append(notices,
                    "%s has reached its limit of %d UDP destinations, so late responses from the "
                    "oldest ones are lost\n",
                    name, GATEWAY_SLOTS);
}
