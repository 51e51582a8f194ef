/* Builds two hosts with pods and Services out of network namespaces. */
#ifndef SEVER_TESTS_INTEGRATION_SEVERD_ADOPT_HOSTS_H
#define SEVER_TESTS_INTEGRATION_SEVERD_ADOPT_HOSTS_H

#include "tests/integration/severd/adopt_network.h"

#define FAR PEERS      /* This place is the second host. */
#define STRANGER WORLD /* This place is a pod of the second host that is not a node. */
enum { HOSTS = 2, NODE_PORT = 30080, HOST_PORT = 8080 };

/* The pods of a host share a bridge, unless they are `routed`. */
void make_hosts(bool routed);
int net_of(enum place place); /* Returns the number of its host, which is 1 or 2. */
const char *pod_address(enum place place, int version);

#endif
