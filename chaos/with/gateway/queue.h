/* Reads the packets that nftables holds in queue 0 of a namespace, and gives them verdicts. */
#ifndef SEVER_CHAOS_WITH_GATEWAY_QUEUE_H
#define SEVER_CHAOS_WITH_GATEWAY_QUEUE_H

#include "proxy/packet/conntrack.h"

struct with_packet {
    uint32_t id;
    struct conntrack_tuple key; /* Its protocol is 0 if the headers could not be read. */
    uint32_t sequence;          /* Only TCP has this. */
};

/* Sets the key and sequence number, which must be zero, from the start of an IP packet. */
void with_queue_parse_headers(const uint8_t *bytes, size_t size, struct with_packet *packet);
/* Opens the queue of the calling thread's namespace. Returns its socket or -errno. */
[[nodiscard]]
int with_queue_open(void);
/* Returns false if no packet is waiting. */
bool with_queue_read(int fd, struct with_packet *packet);
/* Lets a packet continue with this mark. */
void with_queue_release(int fd, uint32_t id, uint32_t mark);

#endif
