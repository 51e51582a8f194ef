/* Relays connections from a node's loopback to the same port on this process's loopback. A FIN is
 * forwarded as a FIN, and an RST as an RST. */
#ifndef SEVER_CTL_LAB_RELAY_H
#define SEVER_CTL_LAB_RELAY_H

/* First, on the thread that accepts, which is not the process's first. */
void lab_relay_prepare(void);
/* Takes the socket, and relays on a thread of its own. It is reset when nobody listens here, and
 * standard error is told of the first. */
void lab_relay_begin(int accepted);
/* Waits until the node's ends have sent all, for up to 5 s; standard error is told of those that
 * have not, which the end of the process resets. */
void lab_relay_drain(void);

#endif
