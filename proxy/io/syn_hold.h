/* Keeps the clients of a TCP listener waiting, so that each can be accepted or refused later.
 *
 * The kernel normally completes a handshake before the listener's owner hears of it. During a hold,
 * the listener drops SYNs instead. A client that gets no reply from these functions retransmits its
 * SYN after a second. Only a listener on an IPv4 loopback address can reply sooner. */
#ifndef SEVER_IO_SYN_HOLD_H
#define SEVER_IO_SYN_HOLD_H

#include <netinet/in.h>

#include "proxy/base/address.h"

enum { SYN_HOLD_CLIENTS_MAX = 512 };

struct syn_hold {
    bool is_active;
    int listener;
    int raw; /* This socket receives copies of the SYNs. It is -1 without CAP_NET_RAW. */
    struct address local;
    int64_t drops_seen;
};

struct syn_hold_client {
    struct in_addr host;
    uint16_t port;
    uint32_t sequence; /* Only the raw socket reveals this. */
};

struct syn_hold_clients {
    struct syn_hold_client items[SYN_HOLD_CLIENTS_MAX];
    size_t count;
};

/* Returns whether the clients of this listener can get an early reply. */
bool syn_hold_can_reply(int listener);
/* Both functions do nothing if the hold is already in that state. A zeroed hold is inactive. */
void syn_hold_begin(struct syn_hold *hold, int listener);
void syn_hold_end(struct syn_hold *hold);
/* Returns whether the listener has dropped a packet since the last call. */
bool syn_hold_poll(struct syn_hold *hold);
/* Lists the waiting clients. It also works after the hold has ended. */
void syn_hold_list(const struct syn_hold *hold, struct syn_hold_clients *clients);
/* Makes each client's connect() fail: with ECONNREFUSED if the hold has a raw socket, and otherwise
 * with ECONNRESET. */
void syn_hold_refuse(const struct syn_hold *hold, const struct syn_hold_clients *clients);
/* Returns a non-blocking socket that is connected to the client, or -errno. */
[[nodiscard]]
int syn_hold_accept(const struct syn_hold *hold, const struct syn_hold_client *client,
                    struct address *peer);

#endif
