/* Provides a listening socket that pauses, instead of spinning, when file descriptors run out. */
#ifndef COMMON_NET_LISTENER_H
#define COMMON_NET_LISTENER_H

#include "examples/common/bytes.h"
#include "proxy/base/address.h"
#include "proxy/base/error.h"
#include "proxy/io/loop.h"

struct listener { /* Initialize this to zero. */
    struct loop_watch watch;
    struct loop_timer pause; /* This timer ends a pause in accepting. */
};

/* Listens on the address, and calls `ready` with &listener->watch when a connection is waiting.
 * Returns 0 or -errno. */
[[nodiscard]]
int listener_open(struct listener *listener, struct loop *loop, const struct address *address,
                  loop_watch_fn ready, struct error *error);
void listener_close(struct listener *listener); /* The listener need not be open. */

/* Accepts a connection and returns its descriptor. After a negative result, return to the event
 * loop. If descriptors or memory run out, connections wait in the kernel, and `ready` is not called
 * for LISTENER_PAUSE_MS. */
[[nodiscard]]
int listener_accept(struct listener *listener);

enum { LISTENER_PAUSE_MS = 100 };

/* Raises the soft limit of descriptors to the hard one. Returns it, or -errno. */
long listener_raise_limit(void);

/* Appends up to 64 KiB from a socket. Returns the length, 0 at the end of the stream, -EAGAIN if
 * the caller should wait for the next event, or another -errno. */
[[nodiscard]]
ssize_t net_receive(int fd, struct bytes *in);

#endif
