/* Theory of operation. The kernel notes on a unix socket who has connected it. Of TCP it tells the
 * owner of any socket, asked for by its addresses and ports (sock_diag(7)), which on loopback is
 * the peer's. Two answers look like root's and are not: a socket that its process has closed has no
 * inode any more, and its owner reads 0; and when none is connected, whoever listens there is told.
 *
 * A severd marks what it connects for its routes by IP_FREEBIND (io/socket.h), which means nothing
 * to a socket that isn't bound, and which the kernel tells too. One that does not, or has no
 * tcp_diag, has to be asked by its files (peer_files.h). */
#include "proxy/api/access/peer.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <linux/sock_diag.h>

#include "proxy/api/access/peer_files.h"
#include "proxy/base/address.h"

enum { STATE_LISTEN = 10 };

#define USERS_OF_A_MACHINE UINT32_MAX

/* The first numbers of a file, as many as are there. */
static int read_numbers(const char *path, unsigned long numbers[3])
{
    FILE *file = fopen(path, "re");
    int count = file ? fscanf(file, "%lu %lu %lu", &numbers[0], &numbers[1], &numbers[2]) : 0;
    if (file)
        fclose(file);
    return count;
}

/* Where not all users have a number, those without are all told as one, which may be somebody's. */
static bool is_ambiguous(uid_t user)
{
    unsigned long map[3], overflow[3] = {65534};
    if (read_numbers("/proc/self/uid_map", map) == 3 && map[2] == USERS_OF_A_MACHINE)
        return false;
    read_numbers("/proc/sys/kernel/overflowuid", overflow);
    return user == overflow[0];
}

static enum api_peer judge(uid_t user)
{
    if (user == 0)
        return API_PEER_OWN;
    if (is_ambiguous(user))
        return API_PEER_UNKNOWN;
    return user == geteuid() ? API_PEER_OWN : API_PEER_OTHER;
}

/* --- TCP --- */

struct request {
    struct nlmsghdr header;
    struct inet_diag_req_v2 body;
};

struct answer {
    struct nlmsghdr header;
    struct inet_diag_msg body;
    char attributes[1024];
};

static void fill_host(const struct address *address, uint8_t family, void *host)
{
    uint8_t bytes[16] = {0};
    if (family == AF_INET)
        address_get_ipv4(address, bytes);
    else
        address_get_ipv6(address, bytes);
    memcpy(host, bytes, sizeof(bytes));
}

/* The socket whose own address is `peer`, connected to `own`. */
static struct request ask_for(const struct address *own, const struct address *peer)
{
    uint8_t ignored[4], family = address_get_ipv4(peer, ignored) ? AF_INET : AF_INET6;
    struct request request = {
        .header = {.nlmsg_len = sizeof(request),
                   .nlmsg_type = SOCK_DIAG_BY_FAMILY,
                   .nlmsg_flags = NLM_F_REQUEST},
        .body = {.sdiag_family = family,
                 .sdiag_protocol = IPPROTO_TCP,
                 .idiag_states = UINT32_MAX,
                 .id = {.idiag_sport = htons(address_port(peer)),
                        .idiag_dport = htons(address_port(own)),
                        .idiag_cookie = {INET_DIAG_NOCOOKIE, INET_DIAG_NOCOOKIE}}}};
    fill_host(peer, family, request.body.id.idiag_src);
    fill_host(own, family, request.body.id.idiag_dst);
    return request;
}

/* False: the kernel does not tell them, as older ones. */
static bool read_options(const struct answer *answer, size_t length,
                         struct inet_diag_sockopt *options)
{
    struct rtattr attribute;
    const char *bytes = (const char *)answer;
    size_t at = offsetof(struct answer, attributes);
    for (; at + sizeof(attribute) <= length; at += RTA_ALIGN(attribute.rta_len)) {
        memcpy(&attribute, bytes + at, sizeof(attribute));
        if (attribute.rta_len < sizeof(attribute) || attribute.rta_len > length - at)
            return false;
        if (attribute.rta_type != INET_DIAG_SOCKOPT ||
            attribute.rta_len < RTA_LENGTH(sizeof(*options)))
            continue;
        memcpy(options, bytes + at + RTA_LENGTH(0), sizeof(*options));
        return true;
    }
    return false;
}

static bool get_addresses(int fd, struct address *own, struct address *peer)
{
    own->length = peer->length = sizeof(own->storage);
    return getsockname(fd, (struct sockaddr *)&own->storage, &own->length) == 0 &&
           getpeername(fd, (struct sockaddr *)&peer->storage, &peer->length) == 0;
}

/* How many bytes of answer there are; 0 when there is no such socket, or nobody to be asked. */
static size_t ask(const struct request *request, struct answer *answer)
{
    ssize_t got = -1;
    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
    if (fd >= 0 && send(fd, request, sizeof(*request), 0) == sizeof(*request))
        got = recv(fd, answer, sizeof(*answer), MSG_DONTWAIT); /* it answers within the call */
    if (fd >= 0)
        close(fd);
    return got >= (ssize_t)offsetof(struct answer, attributes) &&
                   answer->header.nlmsg_type == SOCK_DIAG_BY_FAMILY
               ? (size_t)got
               : 0;
}

static enum api_peer tcp_peer_of(const struct address *own, const struct address *peer, uid_t *user)
{
    struct answer answer = {0};
    struct inet_diag_sockopt options;
    struct request request = ask_for(own, peer);
    size_t length = ask(&request, &answer);
    if (length == 0 || !read_options(&answer, length, &options))
        return peer_files_owner(own, peer, user) ? judge(*user) : API_PEER_UNKNOWN;
    bool told = answer.body.idiag_state != STATE_LISTEN && answer.body.idiag_inode != 0 &&
                answer.body.id.idiag_dport == request.body.id.idiag_dport && !options.freebind;
    *user = answer.body.idiag_uid;
    return told ? judge(*user) : API_PEER_UNKNOWN;
}

enum api_peer api_peer_of(int fd, uid_t *user)
{
    struct address own, peer;
    struct ucred credentials;
    socklen_t length = sizeof(credentials);
    if (!get_addresses(fd, &own, &peer))
        return API_PEER_UNKNOWN;
    if (own.storage.ss_family != AF_UNIX)
        return tcp_peer_of(&own, &peer, user);
    if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &credentials, &length))
        return API_PEER_UNKNOWN;
    *user = credentials.uid;
    return judge(*user);
}

/* 0 when it is not told. */
static uint64_t namespace_of(int fd)
{
    uint64_t cookie = 0;
    socklen_t length = sizeof(cookie);
    return getsockopt(fd, SOL_SOCKET, SO_NETNS_COOKIE, &cookie, &length) ? 0 : cookie;
}

bool api_peer_is_elsewhere(int fd, int listener)
{
    /* an accepted unix socket has the namespace of the one that connected */
    return namespace_of(fd) != namespace_of(listener);
}
