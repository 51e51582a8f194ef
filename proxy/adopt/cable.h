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
    uint64_t renewed_ns; /* the time of the last renewal, or 0 if no lease is expected */
    uint64_t leased_ns;  /* the start of the lease */
    bool clustered;      /* This is copied from the request. */
    bool down; /* The device was down at the last renewal, so nothing can bypass severd. */
};

/* Installs the hook. With request->at_once, frames are dropped until the ports are added. Otherwise
 * they pass until the first lease. Call cable_close even after a failure. */
[[nodiscard]]
int cable_open(struct cable *cable, const struct hook_method *method,
               const struct hook_request *request, struct error *error);
[[nodiscard]]
int cable_add_ports(struct cable *cable, struct error *error);
void cable_close(struct cable *cable);

/* These two return false once for each lease that has expired. */
bool cable_check_lease(struct cable *cable);
bool cable_renew(struct cable *cable);
void cable_end_lease(struct cable *cable);
/* Returns whether a network plugin takes packets past the hook. */
bool cable_is_bypassed(const struct cable *cable);

#endif
