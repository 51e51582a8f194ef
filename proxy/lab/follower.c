#include "proxy/lab/follower.h"

#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <stdlib.h>
#include <unistd.h>

#include "proxy/base/memory.h"
#include "proxy/base/sock_diag.h"
#include "proxy/io/syn_hold.h"
#include "proxy/lab/lab.h"

enum { POLL_MS = 5 };

struct followed {
    bool used;
    struct follower_port port;
    struct syn_hold hold;
};

struct follower {
    pthread_t thread;
    pthread_mutex_t lock; /* This protects the members below. */
    size_t count;         /* The thread ends when this is 0. */
    struct followed slots[LAB_PORTS_MAX];
};

/* The clients are listed first, so each that is refused has come while the port was closed. */
static void update(struct followed *followed)
{
    const struct follower_port *port = &followed->port;
    struct syn_hold_clients clients;
    clients.count = 0;
    if (followed->hold.is_active && syn_hold_poll(&followed->hold))
        syn_hold_list(&followed->hold, &clients);
    if (sock_diag_is_open(port->lookup_fd, port->interface, IPPROTO_TCP, &port->server,
                          &port->client) != 0) {
        syn_hold_end(&followed->hold);
        return;
    }
    syn_hold_begin(&followed->hold, port->listener);
    syn_hold_refuse(&followed->hold, &clients);
}

static void *follow(void *context)
{
    struct follower *self = context;
    for (bool goes_on = true; goes_on;) {
        poll(NULL, 0, POLL_MS);
        pthread_mutex_lock(&self->lock);
        for (size_t i = 0; i < LAB_PORTS_MAX; i++)
            if (self->slots[i].used)
                update(&self->slots[i]);
        goes_on = self->count > 0;
        pthread_mutex_unlock(&self->lock);
    }
    return NULL;
}

static void destroy(struct follower **follower)
{
    pthread_mutex_destroy(&(*follower)->lock);
    free(*follower);
    *follower = NULL;
}

void follower_add(struct follower **follower, unsigned slot, const struct follower_port *port)
{
    bool is_first = !*follower;
    int listener = port->lookup_fd >= 0 && syn_hold_can_reply(port->listener)
                       ? fcntl(port->listener, F_DUPFD_CLOEXEC, 0)
                       : -1;
    if (listener < 0)
        return;
    if (is_first) {
        *follower = memory_allocate_zeroed(1, sizeof(**follower));
        pthread_mutex_init(&(*follower)->lock, NULL);
    }
    struct follower *self = *follower;
    pthread_mutex_lock(&self->lock);
    bool has_thread = !is_first || pthread_create(&self->thread, NULL, follow, self) == 0;
    if (has_thread) {
        self->slots[slot] = (struct followed){.used = true, .port = *port};
        self->slots[slot].port.listener = listener;
        self->count++;
        update(&self->slots[slot]);
    }
    pthread_mutex_unlock(&self->lock);
    if (has_thread)
        return;
    close(listener);
    destroy(follower);
}

void follower_move(struct follower *follower, unsigned slot, const struct address *server)
{
    if (!follower)
        return;
    pthread_mutex_lock(&follower->lock);
    follower->slots[slot].port.server = *server;
    pthread_mutex_unlock(&follower->lock);
}

void follower_remove(struct follower **follower, unsigned slot)
{
    struct follower *self = *follower;
    if (!self || !self->slots[slot].used)
        return;
    pthread_mutex_lock(&self->lock);
    syn_hold_end(&self->slots[slot].hold);
    close(self->slots[slot].port.listener);
    self->slots[slot].used = false;
    bool was_last = --self->count == 0;
    pthread_mutex_unlock(&self->lock);
    if (!was_last)
        return;
    pthread_join(self->thread, NULL);
    destroy(follower);
}
