/* Resolves host names without blocking a loop, by calling getaddrinfo on other threads.
 *
 * A resolver belongs to one loop. Waiters are embedded in the caller's objects and are answered on
 * the loop's thread. All waiters for a name share one lookup, and each name that is being looked up
 * has its own thread, so a slow name never delays another. */
#ifndef SEVER_IO_RESOLVER_H
#define SEVER_IO_RESOLVER_H

#include <stddef.h>

#include "proxy/base/address.h"
#include "proxy/base/error.h"
#include "proxy/io/loop.h"

enum {
    RESOLVER_THREADS_MAX = 4096, /* This is one for each possible route. */
    RESOLVER_ADDRESSES_MAX = 32, /* Further addresses of a name are ignored. */
    RESOLVER_NAME_MAX = 256
};

struct resolver;
struct resolver_lookup;
struct resolver_waiter;

/* Receives `count` addresses with port 0, which are valid during the call. They are in the order in
 * which to try them: getaddrinfo's, but with alternating families (RFC 8305, section 4). If count
 * is 0, `code` is -ENOENT for an unknown name, -EAGAIN if the name server did not answer, or
 * another -errno. The waiter has stopped waiting and may wait again. */
typedef void (*resolver_fn)(struct resolver_waiter *waiter, const struct address *addresses,
                            size_t count, int code);

/* A waiter must be zero-initialised. */
struct resolver_waiter {
    struct resolver_lookup *lookup; /* This is NULL while it is not waiting. */
    struct resolver_waiter *next, *previous;
    resolver_fn fn;
};

/* Returns 0 or -errno. Threads are started when they are needed. */
[[nodiscard]]
int resolver_create(struct loop *loop, struct resolver **resolver, struct error *error);
/* Cancels all waiters. Lookups that hang are left to end by themselves. Accepts NULL. */
void resolver_destroy(struct resolver *resolver);

/* Resolves a name of fewer than RESOLVER_NAME_MAX bytes, which is copied, and calls fn once.
 *
 * Usually fn is called in a later turn. It is called before this function returns in three cases:
 * the name is localhost or ends in .localhost, which always means 127.0.0.1 and ::1 (RFC 6761,
 * section 6.3); no thread can be started (-ENOMEM); or the resolver is NULL (-ENOENT). */
void resolver_wait(struct resolver *resolver, struct resolver_waiter *waiter, const char *name,
                   resolver_fn fn);
/* Does nothing if the waiter is not waiting. */
void resolver_cancel(struct resolver_waiter *waiter);
/* Explains a code that a resolver_fn has received. */
const char *resolver_explain(int code);

#endif
