/* In a cluster on localhost, these calls wait for Sever too (exec.c). None of them fails with EINTR
 * otherwise.
 *
 * Before Linux 6.15, only a parent can learn an exit status, so a server announces its own. The
 * filter cannot report exit_group instead, because libc crashes if that call is interrupted. */
#include <errno.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "proxy/clock/clock_filter.h"
#include "proxy/clock/preload/kernel.h"
#include "proxy/clock/preload/preload.h"

#pragma weak on_exit /* musl lacks it. */

static atomic_bool is_server;

static void announce_exit(int status, void *unused)
{
    (void)unused;
    while (is_server &&
           kernel_call(SYS_listen, CLOCK_FILTER_EXIT_DESCRIPTOR, status, 0, 0, 0, 0) == -EINTR)
        continue;
}

static int note_server(int result)
{
    if (result == 0 && !is_server && getenv(CLOCK_FILTER_EXIT_ENVIRONMENT) &&
        !atomic_exchange(&is_server, true) && on_exit)
        on_exit(announce_exit, NULL);
    return result;
}

#define PRELOAD_REPEAT(function, parameters, arguments, finish)                                    \
    PRELOAD_EXPORTED int function parameters;                                                      \
    static _Atomic uintptr_t next_##function;                                                      \
    static void __attribute__((constructor)) find_##function(void)                                 \
    {                                                                                              \
        preload_find_next(&next_##function, #function);                                            \
    }                                                                                              \
    int function parameters                                                                        \
    {                                                                                              \
        __typeof__(&(function)) next = PRELOAD_NEXT(&next_##function, function);                   \
        int result;                                                                                \
        while ((result = next arguments) < 0 && errno == EINTR)                                    \
            ;                                                                                      \
        return finish(result);                                                                     \
    }

PRELOAD_REPEAT(socket, (int family, int type, int protocol), (family, type, protocol), )
PRELOAD_REPEAT(bind, (int fd, const void *address, unsigned size), (fd, address, size), note_server)
PRELOAD_REPEAT(listen, (int fd, int backlog), (fd, backlog), note_server)
PRELOAD_REPEAT(kill, (pid_t pid, int number), (pid, number), )

static _Atomic uintptr_t next_exit;

static void __attribute__((constructor)) find_exit(void)
{
    preload_find_next(&next_exit, "_exit");
}

PRELOAD_EXPORTED void _exit(int status)
{
    announce_exit(status, NULL);
    PRELOAD_NEXT(&next_exit, _exit)(status);
    __builtin_unreachable();
}
