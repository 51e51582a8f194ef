/* Prepares the nodes of a lab that share one loopback network (proxy/packet/loopback.h). */
#ifndef SEVER_PROXY_LAB_LOOPBACK_H
#define SEVER_PROXY_LAB_LOOPBACK_H

#include "proxy/lab/devices.h"

/* Makes the caller's network namespace send the packets of lo through `device`, and take those
 * that arrive there as packets of lo. `socket` is a routing socket of that namespace. */
[[nodiscard]]
int loopback_divert(struct nl_sock *socket, const struct device_spec *spec, const char *device,
                    struct error *error);

#endif
