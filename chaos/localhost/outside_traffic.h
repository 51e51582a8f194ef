/* Tells chaos/process/reach.h which names a closed cluster has looked up, and whether it still uses
 * an allowed server after its start. Packet sockets in the gateway's network see that traffic. */
#ifndef SEVER_CHAOS_LOCALHOST_OUTSIDE_TRAFFIC_H
#define SEVER_CHAOS_LOCALHOST_OUTSIDE_TRAFFIC_H

#include <stdbool.h>

struct outside_traffic {
    int lookups, uses; /* The caller sets both sockets to -1. */
    bool has_started;
};

/* The caller is in the gateway's network. This does nothing for an open cluster. It returns 0 or a
 * negative errno. */
[[nodiscard]]
int outside_traffic_open(struct outside_traffic *traffic);
/* Call this regularly, in the network of the servers. It never waits. */
void outside_traffic_read(struct outside_traffic *traffic);
void outside_traffic_close(struct outside_traffic *traffic);

#endif
