/* Limits the rate of rejection replies as the kernel does (icmp_msgs_per_sec, icmp_msgs_burst), so
 * that one flood does not cause another. */
#ifndef SEVER_BASE_REPLY_LIMIT_H
#define SEVER_BASE_REPLY_LIMIT_H

#include <stdbool.h>
#include <stdint.h>

enum {
    REPLY_LIMIT_PER_S = 1000,
    REPLY_LIMIT_BURST = 50, /* the burst size for ICMP messages */
    /* The burst for RSTs is larger, because all connections of a busy node end together. The kernel
     * does not limit RSTs at all. */
    REPLY_LIMIT_RESETS = 1000
};

/* A limit must be zero-initialised. */
struct reply_limit {
    uint64_t used_ns; /* The rate has been used up until this time. */
};

/* Returns whether another reply may be sent now, and counts it if so. `burst` replies may be sent
 * at once. now_ns must never decrease. */
bool reply_limit_allow(struct reply_limit *limit, unsigned burst, uint64_t now_ns);

#endif
