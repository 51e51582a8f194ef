/* Theory of operation. A refusal is a RST that acknowledges the client's SYN, which only a raw
 * socket can send. The other replies need no privileges, and use section 3.5 of RFC 9293:
 *
 * - To accept, a socket connects from the listener's port to the client. This is a simultaneous
 *   open, which establishes the connection at both ends.
 * - To make connect() fail, a socket begins a simultaneous open and is closed before it completes.
 *   A second socket then discovers the half-open connection, and its kernel resets it. */
#include "proxy/io/syn_hold.h"

#include <errno.h>
#include <netinet/ip.h>

#include <linux/filter.h>

#include "proxy/base/internet_checksum.h"
#include "proxy/base/kernel.h"
#include "proxy/base/sock_diag.h"
#include "proxy/io/filter.h"
#include "proxy/io/socket.h"

struct syn {
    struct ip ip;
    struct tcphdr tcp;
};

static struct address local_address(int fd)
{
    struct address local = {.length = sizeof(local.storage)};
    getsockname(fd, (struct sockaddr *)&local.storage, &local.length);
    return local;
}

static struct address address_of(const struct syn_hold_client *client)
{
    return address_from_bytes(&client->host, sizeof(client->host), client->port);
}

bool syn_hold_can_reply(int listener)
{
    struct address local = local_address(listener), any = address_from_bytes(&(uint32_t){0}, 4, 0);
    struct sock_diag_socket found; /* Some sandboxes lack sock_diag. */
    return local.storage.ss_family == AF_INET && address_is_loopback(&local) &&
           sock_diag_find(&local, &any, &found);
}

/* The filter passes the packets for the listener's port that have SYN without ACK. */
static int open_raw(const struct address *local)
{
    struct sock_filter code[] = {
        BPF_STMT(BPF_LD | BPF_H | BPF_ABS, offsetof(struct syn, tcp.th_dport)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, address_port(local), 0, 4),
        BPF_STMT(BPF_LD | BPF_B | BPF_ABS, offsetof(struct syn, tcp.th_flags)),
        BPF_STMT(BPF_ALU | BPF_AND | BPF_K, TH_SYN | TH_ACK),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, TH_SYN, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, sizeof(struct syn)),
        BPF_STMT(BPF_RET | BPF_K, 0)};
    struct sock_fprog program = {sizeof(code) / sizeof(code[0]), code};
    int fd = socket(AF_INET, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, IPPROTO_TCP);
    if (fd >= 0 && (setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof(program)) < 0 ||
                    bind(fd, (const struct sockaddr *)&local->storage, local->length) < 0))
        kernel_close(&fd);
    while (fd >= 0 && recv(fd, &(char){0}, 1, 0) >= 0)
        ; /* These packets may have arrived before the filter. */
    return fd;
}

void syn_hold_begin(struct syn_hold *hold, int listener)
{
    if (hold->is_active)
        return;
    *hold = (struct syn_hold){.is_active = true,
                              .listener = listener,
                              .local = local_address(listener),
                              .drops_seen = filter_dropped(listener)};
    hold->raw = syn_hold_can_reply(listener) ? open_raw(&hold->local) : -1;
    (void)socket_set_silent(listener, true);
}

void syn_hold_end(struct syn_hold *hold)
{
    if (!hold->is_active)
        return;
    hold->is_active = false;
    (void)socket_set_silent(hold->listener, false);
    kernel_close(&hold->raw);
}

bool syn_hold_poll(struct syn_hold *hold)
{
    int64_t before = hold->drops_seen;
    hold->drops_seen = filter_dropped(hold->listener);
    return hold->drops_seen != before;
}

struct listing {
    const struct address *server;
    struct syn_hold_clients *clients;
};

static bool note_client(void *context, const struct sock_diag_socket *found)
{
    const struct listing *listing = context;
    struct syn_hold_client client = {.port = address_port(&found->local)};
    if (address_port(&found->remote) == address_port(listing->server) &&
        address_same_host(&found->remote, listing->server) &&
        address_get_ipv4(&found->local, (uint8_t *)&client.host))
        listing->clients->items[listing->clients->count++] = client;
    return listing->clients->count < SYN_HOLD_CLIENTS_MAX;
}

/* A client is in SYN_RECV if an earlier attempt to reset it did not complete. */
void syn_hold_list(const struct syn_hold *hold, struct syn_hold_clients *clients)
{
    struct syn syn;
    clients->count = 0;
    if (hold->raw < 0) {
        (void)sock_diag_list(1U << TCP_SYN_SENT | 1U << TCP_SYN_RECV, note_client,
                             &(struct listing){&hold->local, clients});
        return;
    }
    while (clients->count < SYN_HOLD_CLIENTS_MAX &&
           recv(hold->raw, &syn, sizeof(syn), 0) == sizeof(syn))
        clients->items[clients->count++] =
            (struct syn_hold_client){syn.ip.ip_src, ntohs(syn.tcp.th_sport), ntohl(syn.tcp.th_seq)};
}

/* The listener shares its port only for the duration of the bind. */
[[nodiscard]]
static int connect_to_client(const struct syn_hold *hold, const struct address *peer, bool silent)
{
    const int on = 1, off = 0;
    int fd = socket_open_stream(AF_INET, NULL);
    if (fd < 0)
        return fd;
    (void)socket_set_silent(fd, silent);
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
    setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &on, sizeof(on));
    setsockopt(hold->listener, SOL_SOCKET, SO_REUSEPORT, &on, sizeof(on));
    int code =
        bind(fd, (const struct sockaddr *)&hold->local.storage, hold->local.length) ? -errno : 0;
    setsockopt(hold->listener, SOL_SOCKET, SO_REUSEPORT, &off, sizeof(off));
    if (code == 0)
        code = socket_start_connect(fd, peer);
    if (code < 0)
        kernel_close(&fd);
    return code < 0 ? code : fd;
}

static void reset_half_open(const struct syn_hold *hold, const struct syn_hold_client *client)
{
    const struct address peer = address_of(client);
    int fd = connect_to_client(hold, &peer, true);
    kernel_close(&fd);
    fd = connect_to_client(hold, &peer, false);
    if (fd >= 0)
        socket_close_reset(fd);
}

static void send_refusal(const struct syn_hold *hold, const struct syn_hold_client *client)
{
    const struct address peer = address_of(client);
    struct {
        struct in_addr source, destination; /* The checksum covers this pseudo-header. */
        uint16_t protocol, length;
        struct tcphdr tcp;
    } packet = {.destination = client->host,
                .protocol = htons(IPPROTO_TCP),
                .length = htons(sizeof(packet.tcp)),
                .tcp = {.th_sport = htons(address_port(&hold->local)),
                        .th_dport = htons(client->port),
                        .th_ack = htonl(client->sequence + 1),
                        .th_off = sizeof(packet.tcp) / 4,
                        .th_flags = TH_RST | TH_ACK}};
    address_get_ipv4(&hold->local, (uint8_t *)&packet.source);
    packet.tcp.th_sum = internet_checksum(&packet, sizeof(packet));
    sendto(hold->raw, &packet.tcp, sizeof(packet.tcp), 0, (const struct sockaddr *)&peer.storage,
           peer.length);
}

void syn_hold_refuse(const struct syn_hold *hold, const struct syn_hold_clients *clients)
{
    for (size_t i = 0; i < clients->count; i++)
        (hold->raw < 0 ? reset_half_open : send_refusal)(hold, &clients->items[i]);
}

int syn_hold_accept(const struct syn_hold *hold, const struct syn_hold_client *client,
                    struct address *peer)
{
    *peer = address_of(client);
    return connect_to_client(hold, peer, false);
}
