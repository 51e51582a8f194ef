/* `severctl lab exec --host-port` forwards TCP ports from a node's loopback to the host's. */
#ifndef SEVER_CTL_LAB_LOOPBACK_H
#define SEVER_CTL_LAB_LOOPBACK_H

#include <pthread.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "ctl/lib/session.h"

enum { LAB_LOOPBACK_PORTS_MAX = 64 };

/* A zeroed struct has no ports, so listening, starting and finishing do nothing. */
struct lab_loopback {
    uint16_t ports[LAB_LOOPBACK_PORTS_MAX];
    size_t port_count;
    int listeners[2 * LAB_LOOPBACK_PORTS_MAX]; /* the IPv4 and IPv6 sockets inside the node */
    size_t listener_count;
    int end; /* an eventfd that stops the thread */
    pthread_t thread;
};

/* These return an exit code of session.h. `list` has the form "5432,6379", or is NULL. */
int lab_loopback_parse(struct session *session, const char *list, struct lab_loopback *loopback);
/* Listens in the node whose init process is `node`. The caller must be single-threaded. */
int lab_loopback_listen(struct session *session, pid_t node, struct lab_loopback *loopback);
/* Starts relaying, on threads that inherit the caller's signal mask. */
int lab_loopback_start(struct session *session, struct lab_loopback *loopback);
/* Stops accepting, and waits for pending data to reach the host. Call this before exiting. */
void lab_loopback_finish(struct lab_loopback *loopback);

#endif
