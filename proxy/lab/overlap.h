/* Checks whether a lab's subnets overlap the host's networks. Both functions examine the network
 * namespace of the calling process. */
#ifndef SEVER_LAB_OVERLAP_H
#define SEVER_LAB_OVERLAP_H

#include "proxy/base/error.h"
#include "proxy/lab/devices.h"

/* Returns -EADDRINUSE and suggests free subnets if an existing route overlaps the device's subnets.
 * Default routes and those of the device itself (`index`) are ignored. Returns -EIO if the routes
 * cannot be read. */
[[nodiscard]]
int overlap_check(const struct device_spec *spec, int index, struct error *error);

/* Takes a lock to hold while checking and adding routes, so that only one of two competing labs
 * gets a subnet. Returns a descriptor, which releases the lock when it is closed. Any user could
 * hold the lock, so this gives up and returns -1 after 5 s. Only a second check then keeps two labs
 * apart, and both may fail it. */
int overlap_lock(void);

#endif
