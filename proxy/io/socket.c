/* Opens sockets, and reads and sets their options. */
#include "proxy/io/socket.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <linux/sockios.h>
#include <linux/tcp.h>

#include "proxy/base/kernel.h"

enum { LISTEN_BACKLOG = 4096 };

[[nodiscard]]
static int fail(int fd, const char *what, const struct address *address, struct error *error)
{
    int code = -errno;
    char text[ADDRESS_TEXT_MAX];
    bool file = code == -EADDRINUSE && address->storage.ss_family == AF_UNIX;
    kernel_close(&fd);
    return error_set(
        error, code, "%s %s: %s%s", what, address_format(address, text), strerror(-code),
        file ? ": the file is in use or belongs to another user: remove it, or choose another path"
             : "");
}

[[nodiscard]]
static int open_bound(const struct address *address, int type, bool share_port,
                      struct address *bound, struct error *error)
{
    int on = 1;
    int family = address->storage.ss_family;
    int fd = socket(family, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return fail(fd, "socket for", address, error);
    if (family != AF_UNIX && type == SOCK_STREAM)
        setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
    if (share_port && setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &on, sizeof(on)))
        return fail(fd, "SO_REUSEPORT on", address, error);
    if (bind(fd, (const struct sockaddr *)&address->storage, address->length))
        return fail(fd, "listen on", address, error);
    if (bound) {
        bound->length = sizeof(bound->storage);
        if (getsockname(fd, (struct sockaddr *)&bound->storage, &bound->length))
            return fail(fd, "getsockname of", address, error);
    }
    return fd;
}

/* A socket keeps a kernel-assigned port only while it listens, so socket_refuse would lose it. An
 * explicitly bound port is kept. A placeholder socket therefore obtains the port, and holds it
 * until the listener has bound it by number. */
[[nodiscard]]
static int open_listener(const struct address *address, bool share_port, struct address *bound,
                         struct error *error)
{
    struct address chosen = {0};
    if (address->storage.ss_family == AF_UNIX || address_port(address) != 0)
        return open_bound(address, SOCK_STREAM, share_port, bound, error);
    int placeholder = open_bound(address, SOCK_STREAM, share_port, &chosen, error);
    if (placeholder < 0)
        return placeholder;
    int fd = open_bound(&chosen, SOCK_STREAM, share_port, bound, error);
    close(placeholder);
    return fd;
}

int socket_listen(const struct address *address, bool share_port, struct address *bound,
                  struct error *error)
{
    int fd = open_listener(address, share_port, bound, error);
    if (fd >= 0 && listen(fd, LISTEN_BACKLOG))
        return fail(fd, "listen on", address, error);
    return fd;
}

/* Sets or clears SO_REUSEADDR. It must be off while the socket is not listening, or another socket
 * could bind the same port. */
static void set_reuse(int fd, int on)
{
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
}

int socket_refuse(int listener)
{
    int domain = AF_UNIX;
    socklen_t length = sizeof(domain);
    if (getsockopt(listener, SOL_SOCKET, SO_DOMAIN, &domain, &length))
        return -errno;
    if (domain == AF_UNIX)
        return -EOPNOTSUPP;
    if (shutdown(listener, SHUT_RD))
        return -errno;
    set_reuse(listener, 0);
    return 0;
}

int socket_listen_again(int listener)
{
    set_reuse(listener, 1);
    return listen(listener, LISTEN_BACKLOG) ? -errno : 0;
}

/* Locates a Unix socket's file. Its directory is held open, so it stays the same while the file is
 * inspected and removed, even if part of the path is renamed. */
struct place {
    int directory;
    const char *name;
    struct stat status;
};

/* Returns false if there is no file. Otherwise the caller must close the directory. */
static bool find_file(const struct address *address, struct place *place)
{
    char directory[sizeof(struct sockaddr_un)];
    const char *path = ((const struct sockaddr_un *)(const void *)&address->storage)->sun_path;
    if (address->storage.ss_family != AF_UNIX)
        return false;
    const char *slash = strrchr(path, '/');
    size_t length = slash ? (size_t)(slash - path) : 0;
    snprintf(directory, sizeof(directory), "%.*s%s", (int)length, path, slash ? "/" : ".");
    place->name = slash ? slash + 1 : path;
    place->directory = open(directory, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (place->directory < 0)
        return false;
    if (fstatat(place->directory, place->name, &place->status, AT_SYMLINK_NOFOLLOW) == 0)
        return true;
    close(place->directory);
    return false;
}

void socket_remember_file(const struct address *bound, struct socket_file *file)
{
    struct place place;
    *file = (struct socket_file){0};
    if (!find_file(bound, &place))
        return;
    *file = (struct socket_file){.device = place.status.st_dev, .inode = place.status.st_ino};
    close(place.directory);
}

void socket_remove_file(const struct address *bound, const struct socket_file *file)
{
    struct place place;
    if (!find_file(bound, &place))
        return;
    if (place.status.st_dev == file->device && place.status.st_ino == file->inode)
        unlinkat(place.directory, place.name, 0);
    close(place.directory);
}

/* Returns whether the socket file has no listener. */
static bool is_dead(const struct place *place)
{
    struct address address = {.storage.ss_family = AF_UNIX, .length = sizeof(struct sockaddr_un)};
    struct sockaddr_un *un = (struct sockaddr_un *)&address.storage;
    if (snprintf(un->sun_path, sizeof(un->sun_path), "/proc/self/fd/%d/%s", place->directory,
                 place->name) >= (int)sizeof(un->sun_path))
        return false;
    int fd = socket_connect(&address, NULL, NULL);
    if (fd >= 0)
        close(fd);
    return fd == -ECONNREFUSED;
}

void socket_remove_stale(const struct address *address)
{
    struct place place;
    if (!find_file(address, &place))
        return;
    /* The file type matters, because connecting to any other kind of file is also refused. */
    if (S_ISSOCK(place.status.st_mode) && place.status.st_uid == geteuid() && is_dead(&place))
        unlinkat(place.directory, place.name, 0);
    close(place.directory);
}

int socket_bind_datagram(const struct address *address, bool share_port, struct address *bound,
                         struct error *error)
{
    return open_bound(address, SOCK_DGRAM, share_port, bound, error);
}

int socket_open_stream(int family, struct error *error)
{
    int fd = socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return error_set(error, -errno, "socket: %s", strerror(errno));
    return fd;
}

int socket_start_connect(int fd, const struct address *address)
{
    if (connect(fd, (const struct sockaddr *)&address->storage, address->length) &&
        errno != EINPROGRESS)
        return -errno;
    return 0;
}

void socket_mark_relayed(int fd)
{
    int on = 1;
    setsockopt(fd, IPPROTO_IP, IP_FREEBIND, &on, sizeof(on));
}

int socket_set_silent(int fd, bool on)
{
    int ttl = on ? UINT8_MAX : 0;
    setsockopt(fd, IPPROTO_IPV6, IPV6_MINHOPCOUNT, &ttl, sizeof(ttl)); /* IPv4 sockets lack it. */
    return setsockopt(fd, IPPROTO_IP, IP_MINTTL, &ttl, sizeof(ttl)) ? -errno : 0;
}

void socket_set_segment_bytes(int fd, int bytes)
{
    setsockopt(fd, IPPROTO_TCP, TCP_MAXSEG, &bytes, sizeof(bytes));
}

int socket_segment_bytes(int fd)
{
    enum { STATE_SYN_SENT = 2, STATE_CLOSE = 7 }; /* <linux/tcp.h> does not name the states. */
    struct tcp_info info = {0};
    socklen_t length = sizeof(info);
    if (getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &length))
        return -errno;
    if (info.tcpi_state == STATE_CLOSE || info.tcpi_state == STATE_SYN_SENT)
        return -ENOTCONN;
    uint32_t allowed = info.tcpi_snd_mss < info.tcpi_advmss ? info.tcpi_snd_mss : info.tcpi_advmss;
    return (int)(allowed > info.tcpi_rcv_mss ? allowed : info.tcpi_rcv_mss);
}

int socket_connect(const struct address *address, const struct address *source, struct error *error)
{
    int on = 1;
    int fd = socket_open_stream(address->storage.ss_family, error);
    if (fd < 0)
        return fd;
    if (source && source->storage.ss_family == address->storage.ss_family) {
        /* This defers the choice of port to connect, which knows the whole 4-tuple. */
        setsockopt(fd, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, &on, sizeof(on));
        if (bind(fd, (const struct sockaddr *)&source->storage, source->length))
            return fail(fd, "bind to", source, error);
    }
    int result = socket_start_connect(fd, address);
    if (result) {
        errno = -result;
        return fail(fd, "connect to", address, error);
    }
    return fd;
}

int socket_connect_datagram(const struct address *address, struct error *error)
{
    int fd = socket(address->storage.ss_family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return fail(fd, "socket for", address, error);
    if (connect(fd, (const struct sockaddr *)&address->storage, address->length))
        return fail(fd, "connect to", address, error);
    return fd;
}

int socket_accept(int listener, struct address *peer)
{
    struct address ignored = {0};
    struct address *to = peer ? peer : &ignored;
    to->length = sizeof(to->storage);
    int fd = accept4(listener, (struct sockaddr *)&to->storage, &to->length,
                     SOCK_NONBLOCK | SOCK_CLOEXEC);
    return fd >= 0 ? fd : errno == EWOULDBLOCK ? -EAGAIN : -errno;
}

int socket_take_error(int fd)
{
    int value = 0;
    socklen_t length = sizeof(value);
    if (getsockopt(fd, SOL_SOCKET, SO_ERROR, &value, &length))
        return -errno;
    return -value;
}

bool socket_is_connected(int fd)
{
    struct address peer = {.length = sizeof(peer.storage)};
    return getpeername(fd, (struct sockaddr *)&peer.storage, &peer.length) == 0;
}

bool socket_was_established(int fd)
{
    struct tcp_info info = {0};
    socklen_t length = sizeof(info);
    getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &length);
    return info.tcpi_bytes_acked > 0; /* The SYN counts as one byte. */
}

bool socket_is_tcp(int fd)
{
    int protocol = 0;
    socklen_t length = sizeof(protocol);
    return getsockopt(fd, SOL_SOCKET, SO_PROTOCOL, &protocol, &length) == 0 &&
           protocol == IPPROTO_TCP;
}

void socket_set_nodelay(int fd)
{
    int on = 1;
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
}

void socket_set_receive_bytes(int fd, int bytes)
{
    if (setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &bytes, sizeof(bytes)))
        setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &bytes, sizeof(bytes));
}

int socket_receive_bytes(int fd)
{
    int bytes = 0;
    socklen_t size = sizeof(bytes);
    getsockopt(fd, SOL_SOCKET, SO_RCVBUF, &bytes, &size);
    return bytes;
}

uint32_t socket_segments_received(int fd)
{
    struct tcp_info info = {0};
    socklen_t size = sizeof(info);
    return getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) == 0 ? info.tcpi_segs_in : 0;
}

void socket_prepare_probing(int fd)
{
    int first_s = 5, next_s = 10, count = 90;
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &first_s, sizeof(first_s));
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &next_s, sizeof(next_s));
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &count, sizeof(count));
}

void socket_set_probing(int fd, bool on)
{
    int value = on;
    setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &value, sizeof(value));
}

void socket_close_reset(int fd)
{
    struct linger linger = {.l_onoff = 1, .l_linger = 0};
    setsockopt(fd, SOL_SOCKET, SO_LINGER, &linger, sizeof(linger));
    close(fd);
}

unsigned socket_pending_bytes(int fd)
{
    int bytes = 0;
    if (ioctl(fd, SIOCINQ, &bytes) || bytes < 0)
        return 0;
    return (unsigned)bytes;
}
