/* What tests run inside nodes: the test program itself, in a role.
 *
 *   serve PORT                 echoes what each connection sends; says "ready" first
 *   talk HOST PORT MS [LIMIT]  connects within MS milliseconds, and for each line "N" on standard
 *                              input sends N bytes and reads them back, within MS; LIMIT: its
 *                              TCP_USER_TIMEOUT, once it is connected
 *   ping HOST COUNT MS         ICMP echo, one each 50 ms; says how many were answered when all
 *                              are, or MS milliseconds after the last
 *   sleep                      waits to be ended; says "ready" first
 *
 * Each says one line a step: "connected US", "echoed US RETRANSMITS", or "failed REASON MS", the
 * reason being an errno's name or "silence". */
#ifndef SEVER_TESTS_INTEGRATION_LIB_LAB_ROLES_H
#define SEVER_TESTS_INTEGRATION_LIB_LAB_ROLES_H

#include <errno.h>
#include <inttypes.h>
#include <netdb.h>
#include <netinet/icmp6.h>
#include <netinet/in.h>
#include <netinet/ip_icmp.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proxy/base/address.h"
#include "proxy/base/monotonic.h"

bool role_find(const char *host, const char *port, struct address *address);
int role_fail(int code, uint64_t begin_ns);
bool role_wait(int fd, short events, uint64_t end_ns);

/* Exits without the leak sanitizer's check, which needs /proc. An ordinary user's node cannot mount
 * its own /proc if parts of the host's are masked, as in containers. */
int role_main(int argc, char **argv);

#endif
