/* Relays carry traffic from sockets in the lab's nodes to this process's own network. */
#ifndef SEVER_CHAOS_WITH_RELAYS_H
#define SEVER_CHAOS_WITH_RELAYS_H

#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>

#include "proxy/base/address.h"
#include "proxy/base/error.h"

struct with_relay {
    int fd;
    bool is_udp;
    struct address destination; /* If unset, each connection goes to its original destination. */
};

/* A zeroed value has no relays. */
struct with_relays {
    struct with_relay *items;
    size_t count;
    bool is_running;
    int stop; /* an eventfd */
    pthread_t thread;
};

/* Opens a socket in the calling thread's network, and fills in the port of *listen if it is 0.
 * `type` is SOCK_STREAM, or SOCK_DGRAM for queries that get one response. Returns 0 or -errno. */
int with_relays_add(struct with_relays *relays, int type, struct address *listen,
                    const struct address *destination);
/* Starts to relay, on threads that have the caller's signal mask. */
int with_relays_start(struct with_relays *relays, struct error *error);
/* Waits for up to a second for the data that is on its way, and closes the sockets. */
void with_relays_close(struct with_relays *relays);

#endif
