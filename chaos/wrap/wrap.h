/* `sever wrap` runs any cluster, while the user injects faults with severctl.
 *
 * Theory of operation
 *
 * A wrap is an ordinary run whose steps arrive from outside (chaos/run/wrap.h). This module talks
 * to the user, and observes the session: the store that the nodes run, the user's GET requests, the
 * traffic between the nodes, and the files that appear. At the end, chaos/draft/recorded.h turns
 * those facts into a test. */
#ifndef SEVER_CHAOS_WRAP_WRAP_H
#define SEVER_CHAOS_WRAP_WRAP_H

#include "chaos/survey/options.h"

/* Returns the exit status of the command. */
int wrap_run(const struct cluster_options *options);

/* Formats the host address that publishes a node's port. It is the node's lab address with 127 as
 * its first byte, so all nodes can keep the port number. Returns false unless `address` is IPv4. */
bool wrap_listen_address(const char *address, unsigned port, char *buffer, size_t size);

#endif
