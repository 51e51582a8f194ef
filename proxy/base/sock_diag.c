/* Theory of operation. A listing takes one dump for each address family. The response is a series
 * of datagrams with many messages each, and ends with NLMSG_DONE. Every request has a new sequence
 * number, so the remains of an abandoned dump on the same socket are ignored. */
#include "proxy/base/sock_diag.h"

#include <errno.h>
#include <netinet/in.h>
#include <string.h>
#include <unistd.h>

#include <linux/inet_diag.h>
#include <linux/rtnetlink.h>
#include <linux/sock_diag.h>

#include "proxy/base/text.h"

enum { DATAGRAM_BYTES = 32768, LOOPBACK_INDEX = 1, LOOKUP_ATTEMPTS = 8 };

static struct address address_of(uint8_t family, const uint32_t host[4], uint16_t port)
{
    return address_from_bytes(host, family == AF_INET ? 4 : 16, ntohs(port));
}

/* Copies as much of an attribute as fits, because its size depends on the kernel's version. Returns
 * false if the message does not have the attribute. */
static bool read_attribute(const struct nlmsghdr *message, unsigned type, void *value, size_t size)
{
    struct rtattr attribute;
    size_t at = NLMSG_LENGTH(sizeof(struct inet_diag_msg)), end = message->nlmsg_len;
    for (; at + sizeof(attribute) <= end; at += RTA_ALIGN(attribute.rta_len)) {
        memcpy(&attribute, (const char *)message + at, sizeof(attribute));
        if (attribute.rta_len < sizeof(attribute) || attribute.rta_len > end - at)
            break;
        size_t length = attribute.rta_len - sizeof(attribute);
        if (attribute.rta_type == type && length > 0) {
            memcpy(value, (const char *)message + at + sizeof(attribute),
                   length < size ? length : size);
            return true;
        }
    }
    return false;
}

/* Returns the same results as sock_diag_parse. */
[[nodiscard]]
static int parse_message(const struct nlmsghdr *message, sock_diag_fn fn, void *context)
{
    const void *payload = (const char *)message + NLMSG_HDRLEN;
    const struct inet_diag_msg *body = payload;
    const struct nlmsgerr *refusal = payload;
    if (message->nlmsg_type == NLMSG_DONE)
        return message->nlmsg_len >= NLMSG_LENGTH(sizeof(int)) && *(const int *)payload == -ENOENT
                   ? -EPROTONOSUPPORT
                   : 0;
    if (message->nlmsg_type == NLMSG_ERROR &&
        message->nlmsg_len >= NLMSG_LENGTH(sizeof(*refusal)) && refusal->error < 0)
        return refusal->error;
    if (message->nlmsg_type != SOCK_DIAG_BY_FAMILY ||
        message->nlmsg_len < NLMSG_LENGTH(sizeof(*body)))
        return -EBADMSG;
    struct tcp_info info = {0};
    struct inet_diag_sockopt options = {0};
    struct sock_diag_socket found = {
        .local = address_of(body->idiag_family, body->id.idiag_src, body->id.idiag_sport),
        .remote = address_of(body->idiag_family, body->id.idiag_dst, body->id.idiag_dport),
        .message = body,
        .state = body->idiag_state,
        .user = body->idiag_uid,
        .device = body->id.idiag_if,
        .inode = body->idiag_inode,
        .unacknowledged = body->idiag_wqueue,
        .has_options = read_attribute(message, INET_DIAG_SOCKOPT, &options, sizeof(options))};
    read_attribute(message, INET_DIAG_INFO, &info, sizeof(info));
    found.retransmits = info.tcpi_total_retrans;
    found.freebind = options.freebind;
    uint8_t ipv6_only = 0;
    read_attribute(message, INET_DIAG_SKV6ONLY, &ipv6_only, sizeof(ipv6_only));
    found.ipv6_only = ipv6_only;
    read_attribute(message, INET_DIAG_MARK, &found.mark, sizeof(found.mark));
    return fn(context, &found) ? 1 : -ECANCELED;
}

int sock_diag_parse(const void *datagram, size_t length, uint32_t sequence, sock_diag_fn fn,
                    void *context)
{
    int result = 1;
    for (size_t at = 0; result == 1 && at < length;) {
        const struct nlmsghdr *message = (const void *)((const char *)datagram + at);
        if (length - at < sizeof(*message) || message->nlmsg_len < sizeof(*message) ||
            message->nlmsg_len > length - at)
            return -EBADMSG;
        if (message->nlmsg_seq == sequence)
            result = parse_message(message, fn, context);
        at += NLMSG_ALIGN(message->nlmsg_len);
    }
    return result;
}

[[nodiscard]]
static int query(int fd, uint16_t flags, struct inet_diag_req_v2 body, sock_diag_fn fn,
                 void *context)
{
    static _Atomic uint32_t sequence;
    _Alignas(struct nlmsghdr) char buffer[DATAGRAM_BYTES];
    struct {
        struct nlmsghdr header;
        struct inet_diag_req_v2 body;
    } request = {{sizeof(request), SOCK_DIAG_BY_FAMILY, NLM_F_REQUEST | flags, ++sequence, 0},
                 body};
    if (!body.sdiag_protocol)
        request.body.sdiag_protocol = IPPROTO_TCP;
    int result = send(fd, &request, sizeof(request), MSG_NOSIGNAL) < 0 ? -errno : 1;
    while (result == 1) {
        ssize_t got = TEMP_FAILURE_RETRY(recv(fd, buffer, sizeof(buffer), MSG_DONTWAIT));
        result = got <= 0
                     ? (got ? -errno : 0)
                     : sock_diag_parse(buffer, (size_t)got, request.header.nlmsg_seq, fn, context);
    }
    return result;
}

[[nodiscard]]
static int list(int fd, struct inet_diag_req_v2 body, sock_diag_fn fn, void *context)
{
    body.sdiag_family = AF_INET;
    int result = query(fd, NLM_F_DUMP, body, fn, context);
    if (result)
        return result == -ECANCELED || result == -EPROTONOSUPPORT ? 0 : result;
    body.sdiag_family = AF_INET6; /* The kernel may lack this family. */
    result = query(fd, NLM_F_DUMP, body, fn, context);
    return result == -ECANCELED || result == -ENOENT || result == -EAFNOSUPPORT ? 0 : result;
}

int sock_diag_list_in(int fd, uint32_t states, sock_diag_fn fn, void *context)
{
    struct inet_diag_req_v2 body = {.idiag_ext = 1 << (INET_DIAG_INFO - 1), .idiag_states = states};
    int result = list(fd, body, fn, context);
    /* The rest of a dump that was stopped early would make the next one fail with EBUSY. */
    char rest[DATAGRAM_BYTES];
    while (recv(fd, rest, sizeof(rest), MSG_DONTWAIT) > 0)
        continue;
    return result;
}

int sock_diag_list_servers(int fd, uint8_t family, uint8_t protocol, sock_diag_fn fn, void *context)
{
    uint32_t states = 1U << (protocol == IPPROTO_TCP ? TCP_LISTEN : TCP_CLOSE);
    struct inet_diag_req_v2 body = {
        .sdiag_family = family, .sdiag_protocol = protocol, .idiag_states = states};
    return query(fd, NLM_F_DUMP, body, fn, context);
}

int sock_diag_list(uint32_t states, sock_diag_fn fn, void *context)
{
    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
    if (fd < 0)
        return -errno;
    int result = list(fd, (struct inet_diag_req_v2){.idiag_states = states}, fn, context);
    close(fd);
    return result;
}

static bool append_destroy_request(void *context, const struct sock_diag_socket *found)
{
    struct {
        struct nlmsghdr header;
        struct inet_diag_req_v2 body;
    } request = {{sizeof(request), SOCK_DESTROY, NLM_F_REQUEST, 0, 0},
                 {found->message->idiag_family, IPPROTO_TCP, .id = found->message->id}};
    text_append_bytes(context, (const char *)&request, sizeof(request));
    return true;
}

/* The listing is completed first, because it could skip sockets if others disappeared. */
void sock_diag_destroy_connections(void)
{
    const size_t size = NLMSG_LENGTH(sizeof(struct inet_diag_req_v2));
    const uint32_t states = ((2U << TCP_CLOSING) - 1) & ~(1U << TCP_LISTEN);
    struct text requests = {0};
    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
    if (fd < 0)
        return;
    (void)list(fd, (struct inet_diag_req_v2){.sdiag_protocol = IPPROTO_TCP, .idiag_states = states},
               append_destroy_request, &requests);
    for (size_t at = 0; at < requests.length; at += size)
        send(fd, requests.data + at, size, MSG_NOSIGNAL);
    text_free(&requests);
    close(fd);
}

static bool keep_first(void *context, const struct sock_diag_socket *found)
{
    *(struct sock_diag_socket *)context = *found;
    return false;
}

/* Returns -ECANCELED if the socket exists, and -ENOENT if it does not. */
[[nodiscard]]
static int find(int fd, int interface, uint8_t protocol, const struct address *local,
                const struct address *remote, struct sock_diag_socket *found)
{
    if (protocol == IPPROTO_UDP) { /* The kernel expects these addresses in the opposite order. */
        const struct address *other = local;
        local = remote;
        remote = other;
    }
    struct inet_diag_req_v2 body = {
        .sdiag_protocol = protocol,
        .idiag_states = UINT32_MAX,
        .id = {.idiag_sport = htons(address_port(local)),
               .idiag_dport = htons(address_port(remote)),
               /* This also finds a socket that is bound to the device. */
               .idiag_if = address_is_loopback(local) ? LOOPBACK_INDEX : (uint32_t)interface,
               .idiag_cookie = {INET_DIAG_NOCOOKIE, INET_DIAG_NOCOOKIE}}};
    uint8_t *source = (uint8_t *)body.id.idiag_src, *destination = (uint8_t *)body.id.idiag_dst;
    body.sdiag_family = address_get_ipv4(local, source) ? AF_INET : AF_INET6;
    if (body.sdiag_family == AF_INET)
        address_get_ipv4(remote, destination);
    else if (address_get_ipv6(local, source))
        address_get_ipv6(remote, destination);
    return query(fd, 0, body, keep_first, found);
}

bool sock_diag_find_in(int fd, uint8_t protocol, const struct address *local,
                       const struct address *remote, struct sock_diag_socket *found)
{
    return find(fd, 0, protocol, local, remote, found) == -ECANCELED;
}

bool sock_diag_find(const struct address *local, const struct address *remote,
                    struct sock_diag_socket *found)
{
    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
    if (fd < 0)
        return false;
    bool exists = sock_diag_find_in(fd, IPPROTO_TCP, local, remote, found);
    close(fd);
    return exists;
}

/* A lookup gives the same error for a missing module as for a missing socket, unlike a dump. */
bool sock_diag_supports(uint8_t protocol)
{
    enum { UNKNOWN, SUPPORTED, UNSUPPORTED };
    static _Atomic int known[2];
    _Atomic int *support = &known[protocol == IPPROTO_UDP];
    int fd =
        *support == UNKNOWN ? socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_SOCK_DIAG) : -1;
    if (fd >= 0) {
        struct inet_diag_req_v2 body = {.sdiag_family = AF_INET, .sdiag_protocol = protocol};
        struct sock_diag_socket found;
        *support = query(fd, NLM_F_DUMP, body, keep_first, &found) ? UNSUPPORTED : SUPPORTED;
        close(fd);
    }
    return *support == SUPPORTED;
}

/* The kernel queues the response before send returns. If it is missing, another thread has read
 * and discarded it, and the request is repeated. No thread ever waits for another. */
int sock_diag_is_open(int fd, int interface, uint8_t protocol, const struct address *server,
                      const struct address *client)
{
    struct sock_diag_socket found;
    struct address remote = *client;
    if (protocol == IPPROTO_TCP)
        address_set_port(&remote, 0); /* Only a listener matches this port. */
    int result = sock_diag_supports(protocol) ? -EAGAIN : -EPROTONOSUPPORT;
    for (int i = 0; i < LOOKUP_ATTEMPTS && result == -EAGAIN; i++)
        result = find(fd, interface, protocol, server, &remote, &found);
    return result == -ECANCELED ? 1 : result == -ENOENT ? 0 : result;
}

static bool note_any(void *context, const struct sock_diag_socket *found)
{
    (void)found;
    *(bool *)context = true;
    return true;
}

bool sock_diag_connects_ports(int fd, uint16_t local, uint16_t remote)
{
    struct inet_diag_req_v2 body = {
        .sdiag_protocol = IPPROTO_UDP,
        .idiag_states = 1U << TCP_ESTABLISHED,
        .id = {.idiag_sport = htons(local), .idiag_dport = htons(remote)}};
    bool exists = false;
    if (local && remote) /* The kernel takes 0 for any port. */
        (void)list(fd, body, note_any, &exists);
    return exists;
}
