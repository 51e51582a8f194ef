/* A test shares this memory page with a program that preloads libsever-failing.so. The page selects
 * the call that must fail, and records whether it has failed. SEVER_FAILING_PAGE names the page's
 * file. */
#ifndef SEVER_TESTS_INTEGRATION_SEVERD_FAILING_H
#define SEVER_TESTS_INTEGRATION_SEVERD_FAILING_H

#include <stdatomic.h>
#include <stdint.h>

#define FAILING_PAGE "SEVER_FAILING_PAGE"

/* Lists each function with its errno, which exhaustion or a peer could really cause. */
/* clang-format off */
#define FAILING_CALLS(call) \
    call(malloc, ENOMEM) \
    call(calloc, ENOMEM) \
    call(realloc, ENOMEM) \
    call(mmap, ENOMEM) \
    call(socket, EMFILE) \
    call(accept4, EMFILE) \
    call(connect, EADDRNOTAVAIL) \
    call(bind, EADDRINUSE) \
    call(listen, EADDRINUSE) \
    call(epoll_create1, EMFILE) \
    call(epoll_ctl, ENOSPC) \
    call(eventfd, EMFILE) \
    call(signalfd, EMFILE) \
    call(pthread_create, EAGAIN) \
    call(setsockopt, ENOMEM) \
    call(getsockopt, ENOMEM) \
    call(getsockname, ENOBUFS) \
    call(recv, ECONNRESET) \
    call(send, ECONNRESET) \
    call(recvmmsg, ENOMEM) \
    call(sendmmsg, ENOBUFS) \
    call(sendmsg, ENOBUFS) \
    call(fcntl, EMFILE) \
    call(open, EMFILE) \
    call(openat, EMFILE) \
    call(mkdir, ENOSPC) \
    call(posix_fallocate, ENOSPC) \
    call(write, ENOSPC) \
    call(pwrite, ENOSPC) \
    call(pipe2, EMFILE)
/* clang-format on */

enum failing_call {
#define FAILING_ENUM(name, code) FAILING_##name,
    FAILING_CALLS(FAILING_ENUM)
#undef FAILING_ENUM
        FAILING_CALLS_END
};

struct failing_page {
    _Atomic uint32_t armed; /* Calls are counted and failed only while this is set. */
    _Atomic uint32_t call;  /* enum failing_call */
    _Atomic uint64_t at;    /* the number of the failing call from 1, or 0 for none */
    _Atomic uint64_t seen[FAILING_CALLS_END];
    _Atomic uint64_t failed;
    char where[128]; /* the calling program or library, and the location in it */
};

#endif
