/* Checks whether a lab's subnets overlap the host's networks. Both functions examine the network
 * namespace of the calling process. */
#ifndef SEVER_LAB_OVERLAP_H
#define SEVER_LAB_OVERLAP_H

#include "proxy/base/error.h"
#include "proxy/lab/devices.h"

/* -EADDRINUSE, with networks that are free, when some address of the device's networks leads
 * elsewhere: by a route, other than a default one, that is not the device's own (index). -EIO when
 * that can't be known. */
int overlap_check(const struct device_spec *spec, int index, struct error *error);

/* Waits until no other lab is between its check and its routes, so that one of two has the network.
 * Returns a descriptor to close afterwards. Any user could hold this lock, so it is -1 after 5 s:
 * then only a second check keeps two labs apart, and both may fail it. */
int overlap_lock(void);

#endif
