/* `severctl lab exec --host-port` offers TCP ports of the host's loopback on that of a node. */
#ifndef SEVER_CTL_LAB_LOOPBACK_H
#define SEVER_CTL_LAB_LOOPBACK_H

#include <pthread.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "ctl/session.h"

enum { LAB_LOOPBACK_PORTS_MAX = 64 };

/* Zero-initialised it has no ports, and none of the functions does anything. */
struct lab_loopback {
    uint16_t ports[LAB_LOOPBACK_PORTS_MAX];
    size_t port_count;
    int listeners[2 * LAB_LOOPBACK_PORTS_MAX]; /* in the node: IPv4, and IPv6 where it has that */
    size_t listener_count;
    int end; /* an eventfd that tells the thread to */
    pthread_t thread;
};

/* These return an exit code of session.h. list: "5432,6379", or NULL. */
int lab_loopback_parse(struct session *session, const char *list, struct lab_loopback *loopback);
/* Listens in the node whose first process that is. This process must have one thread. */
int lab_loopback_listen(struct session *session, pid_t node, struct lab_loopback *loopback);
/* Relays from now on, on threads that have the caller's mask of signals. */
int lab_loopback_start(struct session *session, struct lab_loopback *loopback);
/* Before the process ends: what was sent to the host gets there (lab_relay_drain). */
void lab_loopback_finish(struct lab_loopback *loopback);

#endif
