/* Generates IP traffic between nodes: pings, UDP datagrams and TCP streams. */
#ifndef SEVER_TESTS_PACKET_TRAFFIC_H
#define SEVER_TESTS_PACKET_TRAFFIC_H

#include "tests/unit/proxy/packet/rig.h"

static const int families[] = {AF_INET, AF_INET6};

void bind_to(int fd, unsigned node, int family, uint16_t port);
int udp_of(struct rig *rig, unsigned node, int family, uint16_t port);
void udp_send(int fd, unsigned to, int family, uint16_t port, const void *bytes, size_t size);
void ping(struct rig *rig, unsigned from, unsigned to, int family);

struct connection {
    int client, server;
};

struct connection connect_nodes(struct rig *rig, unsigned from, unsigned to, int family);
void disconnect(struct connection *connection);

/* Transfers and verifies `bytes` bytes, and fails if the stream stalls. on_step, if given, is
 * called at the start and after each eighth. */
void pump(struct rig *rig, const struct connection *connection, uint64_t bytes,
          void (*on_step)(struct rig *rig, unsigned step));

#endif
