/* The processes of a lab exchange fixed-size messages and descriptors over a SOCK_SEQPACKET socket
 * pair. Both ends are the same program, so structs are sent without encoding. */
#ifndef SEVER_LAB_MESSAGE_H
#define SEVER_LAB_MESSAGE_H

#include <stddef.h>
#include <stdint.h>

enum { MESSAGE_FDS_MAX = 4 };

/* Creates a socket pair with close-on-exec set. Returns 0 or -errno. */
[[nodiscard]]
int message_pair(int fds[2]);
/* Sends a message without blocking. Returns -EAGAIN if the peer's queue is full, and -EPIPE if the
 * peer has closed its socket. */
[[nodiscard]]
int message_send(int fd, const void *bytes, size_t size, const int *fds, size_t fd_count);
/* Waits until the monotonic deadline for a message of exactly `size` bytes. With a deadline of 0,
 * it does not wait. `fds` receives up to fd_count close-on-exec descriptors, which the caller owns,
 * and its unused entries become -1.
 *
 * Returns 0, -ETIMEDOUT, -EPIPE if the peer has closed its socket, -EPROTO for a wrong size, or
 * -EMFILE if the message arrived but this process could not accept its descriptors. */
[[nodiscard]]
int message_receive(int fd, void *bytes, size_t size, int *fds, size_t fd_count,
                    uint64_t deadline_ns);

/* Closes each descriptor that is not -1, and sets it to -1. */
void message_close_fds(int *fds, size_t fd_count);

#endif
