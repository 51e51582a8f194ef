/* Reserves a run's loopback addresses, one 127.A.B.0/24 that no other run on this machine has.
 *
 *   .1   ... .63    Node i binds to and connects from its private address.
 *   .101 ... .163   severd listens for node i on its public address.
 *   .200 ... .254   Clients use these, and share them if there are too few.
 *
 * The addresses between these ranges are for the routes of the workload's command. */
#ifndef SEVER_CHAOS_CLUSTER_LOCAL_SUBNET_H
#define SEVER_CHAOS_CLUSTER_LOCAL_SUBNET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proxy/base/error.h"

enum { SUBNET_CLIENT_ADDRESSES = 55, SUBNET_ADDRESS_MAX = 16 };

struct subnet {
    uint8_t a, b;
    int lock; /* an abstract Unix socket that is named after the subnet, or -1 */
};

enum subnet_role { SUBNET_OTHER, SUBNET_PRIVATE, SUBNET_PUBLIC, SUBNET_CLIENT };

/* Reserves the first free subnet, starting from one that `hint` selects. It stays reserved until
 * the last process closes the lock. Returns -EADDRINUSE if none is free. */
[[nodiscard]]
int subnet_acquire(uint64_t hint, struct subnet *subnet, struct error *error);
/* Computes the subnet to try in this attempt. A is between 16 and 239, which avoids the 127.0.x
 * addresses that people configure by hand. */
void subnet_candidate(uint64_t hint, unsigned attempt, uint8_t *a, uint8_t *b);
void subnet_release(struct subnet *subnet);

/* These write an address into `buffer` (SUBNET_ADDRESS_MAX bytes) and return it. Nodes and clients
 * are numbered from 0. */
const char *subnet_private(const struct subnet *subnet, size_t node, char *buffer);
const char *subnet_public(const struct subnet *subnet, size_t node, char *buffer);
const char *subnet_for_command(const struct subnet *subnet, size_t node, char *buffer);
const char *subnet_client(const struct subnet *subnet, size_t client, char *buffer);

/* Classifies an address (in host order), and sets *index to its node or client address, from 0. */
enum subnet_role subnet_role_of(const struct subnet *subnet, uint32_t address, size_t *index);

enum subnet_bypass {
    SUBNET_NO_BYPASS,
    SUBNET_DIRECT,         /* One node's private address connected to another's. */
    SUBNET_UNKNOWN_SOURCE, /* An unknown address connected to a route. */
    /* An address that is not a node's connected to a node or its route. That is right for severd,
     * clients and sever's own requests, but a bypass if another node's process has the socket. */
    SUBNET_CHECK_OWNER,
};
/* Determines whether a connection from `local` to `remote` (in host order) bypasses severd. Sets
 * *from and *to to the nodes, if they are known. */
enum subnet_bypass subnet_check(const struct subnet *subnet, size_t node_count, uint32_t local,
                                uint32_t remote, size_t *from, size_t *to);

#endif
