/* Relays connections from a lab node to this process's network. A FIN is forwarded as a FIN, and an
 * RST as an RST. */
#ifndef SEVER_CTL_LIB_RELAY_H
#define SEVER_CTL_LIB_RELAY_H

#include <stdint.h>

/* The thread that accepts calls this first. It must not be the process's main thread. */
void lab_relay_prepare(void);
/* Takes over the socket, and relays it to the same port of the loopback, on a thread of its own. It
 * resets the socket if no server accepts, and reports the first such failure on standard error. */
void lab_relay_begin(int accepted);
/* Takes over a socket of the node and one of this network, and relays between them. */
void lab_relay_join(int inside, int outside);
/* Waits for up to 5 s until every connection has finished sending from the node, and reports on
 * standard error how many have not. Those connections are reset when this process exits. */
void lab_relay_drain(void);
/* Waits for at most this time until both ends have closed every connection. */
void lab_relay_await_closed(uint64_t timeout_ns);

#endif
