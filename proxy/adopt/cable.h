/* A cable is the hook of one adopted device and a port for each direction. Opening ports and any
 * closing take tens of milliseconds, as the kernel waits for all CPUs. Leases change at once. */
#ifndef SEVER_ADOPT_CABLE_H
#define SEVER_ADOPT_CABLE_H

#include "proxy/adopt/hook.h"

struct cable {
    struct hook *hook;
    int senders[PACKET_DIRECTIONS];
    struct packet_port *ports[PACKET_DIRECTIONS];
    struct nat *nat;     /* It is created with the ports. */
    uint64_t renewed_ns; /* 0: it has no lease, and is not missing one */
    bool down;           /* at the last renewal: nothing passes, with a lease or without */
};

/* With request->at_once frames are lost from now until there are ports; else they pass until the
 * first lease. To be closed after a failure, too. */
int cable_open(struct cable *cable, const struct hook_way *way, const struct hook_request *request,
               struct error *error);
int cable_add_ports(struct cable *cable, struct error *error);
void cable_close(struct cable *cable);

/* Both are false, once, when a lease has run out. */
bool cable_check_lease(struct cable *cable);
bool cable_renew(struct cable *cable);
void cable_end_lease(struct cable *cable);

#endif
