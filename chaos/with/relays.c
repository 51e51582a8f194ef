/* One thread accepts on all sockets. Each connection and each DNS query then gets a thread. */
#include "chaos/with/relays.h"

#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/resource.h>
#include <unistd.h>

#include <linux/netfilter_ipv4.h>

#include "ctl/lab/relay.h"
#include "proxy/base/array.h"
#include "proxy/base/monotonic.h"

enum { ACCEPT_RETRY_MS = 100, RESPONSE_MS = 10000, DATAGRAM_MAX = 65535 };

int with_relays_add(struct with_relays *relays, int type, struct address *listen_address,
                    const struct address *destination)
{
    struct sockaddr *address = (struct sockaddr *)&listen_address->storage;
    struct with_relay relay = {.is_udp = type == SOCK_DGRAM};
    relay.fd = socket(address->sa_family, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (relay.fd < 0)
        return -errno;
    if (destination)
        relay.destination = *destination;
    if (bind(relay.fd, address, listen_address->length) < 0 ||
        (!relay.is_udp && listen(relay.fd, SOMAXCONN) < 0) ||
        getsockname(relay.fd, address, &listen_address->length) < 0) {
        int code = -errno;
        close(relay.fd);
        return code;
    }
    ARRAY_APPEND(relays->items, relays->count, relay);
    return 0;
}

/* ---- queries --------------------------------------------------------------------------------- */

struct query {
    struct with_relay relay;
    struct address client;
    ssize_t length;
    char bytes[DATAGRAM_MAX];
};

static void *forward_query(void *context)
{
    struct query *query = context;
    struct address *server = &query->relay.destination, *client = &query->client;
    int fd = socket(server->storage.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd >= 0 && connect(fd, (struct sockaddr *)&server->storage, server->length) == 0 &&
        send(fd, query->bytes, (size_t)query->length, 0) >= 0 &&
        poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, RESPONSE_MS) == 1 &&
        (query->length = recv(fd, query->bytes, sizeof(query->bytes), MSG_DONTWAIT)) >= 0)
        sendto(query->relay.fd, query->bytes, (size_t)query->length, 0,
               (struct sockaddr *)&client->storage, client->length);
    if (fd >= 0)
        close(fd);
    free(query);
    return NULL;
}

static void receive_query(const struct with_relay *relay)
{
    pthread_t thread;
    struct query *query = memory_allocate(sizeof(*query));
    query->relay = *relay;
    query->client.length = sizeof(query->client.storage);
    query->length = recvfrom(relay->fd, query->bytes, sizeof(query->bytes), 0,
                             (struct sockaddr *)&query->client.storage, &query->client.length);
    if (query->length >= 0 && pthread_create(&thread, NULL, forward_query, query) == 0)
        pthread_detach(thread);
    else
        free(query);
}

/* ---- connections ----------------------------------------------------------------------------- */

/* A connection that was not translated, such as a port scan's, has no other destination. */
static bool find_original_destination(int fd, struct address *destination)
{
    destination->length = sizeof(struct sockaddr_in);
    return getsockopt(fd, IPPROTO_IP, SO_ORIGINAL_DST, &destination->storage,
                      &destination->length) == 0 &&
           !address_is_loopback(destination);
}

static void accept_waiting(const struct with_relay *relay)
{
    for (int i = 0; i < SOMAXCONN; i++) {
        struct address destination = relay->destination;
        int fd = accept4(relay->fd, NULL, NULL, SOCK_CLOEXEC);
        if (fd < 0 && errno != EAGAIN)
            poll(NULL, 0, ACCEPT_RETRY_MS); /* The connection waits for a free descriptor. */
        if (fd < 0)
            return;
        if (destination.length || find_original_destination(fd, &destination))
            lab_relay_begin(fd, &destination);
        else
            close(fd);
    }
}

static void *serve(void *context)
{
    const struct with_relays *relays = context;
    size_t count = relays->count;
    struct pollfd *polled = memory_allocate_zeroed(count + 1, sizeof(*polled));
    for (size_t i = 0; i <= count; i++)
        polled[i] =
            (struct pollfd){.fd = i < count ? relays->items[i].fd : relays->stop, .events = POLLIN};
    lab_relay_prepare();
    while (!polled[count].revents) {
        poll(polled, count + 1, -1);
        for (size_t i = 0; i < count; i++)
            if (polled[i].revents)
                (relays->items[i].is_udp ? receive_query : accept_waiting)(&relays->items[i]);
    }
    free(polled);
    return NULL;
}

int with_relays_start(struct with_relays *relays, struct error *error)
{
    struct rlimit files;
    if (relays->count == 0)
        return 0;
    if (getrlimit(RLIMIT_NOFILE, &files) == 0) { /* Each connection needs two descriptors. */
        files.rlim_cur = files.rlim_max;
        setrlimit(RLIMIT_NOFILE, &files);
    }
    relays->stop = eventfd(0, EFD_CLOEXEC);
    int code = relays->stop < 0 ? errno : pthread_create(&relays->thread, NULL, serve, relays);
    relays->is_running = code == 0;
    return code ? error_set(error, -code, "can't start the relays: %s", strerror(code)) : 0;
}

void with_relays_close(struct with_relays *relays)
{
    if (relays->is_running) {
        eventfd_write(relays->stop, 1);
        pthread_join(relays->thread, NULL);
        close(relays->stop);
        lab_relay_await_closed(NS_PER_S);
    }
    for (size_t i = 0; i < relays->count; i++)
        close(relays->items[i].fd);
    free(relays->items);
    *relays = (struct with_relays){0};
}
