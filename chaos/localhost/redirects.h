/* Finds the ports of the host's loopback addresses that a NAT rule leads to a server, so that no
 * socket listens on them. Docker's name server at 127.0.0.11 works that way. Only a connection can
 * show this, so only the name servers and the allowed ones (chaos/process/reach.h) are tested. */
#ifndef SEVER_CHAOS_LOCALHOST_REDIRECTS_H
#define SEVER_CHAOS_LOCALHOST_REDIRECTS_H

#include "proxy/base/address.h"

struct redirects {
    struct address *addresses;
    size_t count;
};

/* The caller is in the host's network, to which the NETLINK_SOCK_DIAG socket belongs. */
struct redirects redirects_find(int sock_diag);
bool redirects_contain(const struct redirects *redirects, const struct address *address);
void redirects_free(struct redirects *redirects);

#endif
