/* Probes which offloads packet sockets can represent on this kernel. */
#ifndef SEVER_PACKET_PROBE_H
#define SEVER_PACKET_PROBE_H

#include <stdbool.h>

/* Returns whether the virtio-net header supports UDP GSO (UDP_SEGMENT, as QUIC uses), which it does
 * since Linux 6.2 and in backports. Otherwise the kernel drops such packets, so devices must not
 * produce them. The probe runs in the thread's network namespace, where lo must be up and the
 * caller needs CAP_NET_RAW. */
bool packet_probe_udp(void);

#endif
