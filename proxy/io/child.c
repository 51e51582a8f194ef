#include "proxy/io/child.h"

#include <errno.h>
#include <sched.h>
#include <stdlib.h>
#include <sys/wait.h>

/* ThreadSanitizer treats clone as a fork of a multithreaded process, and then stops tracking the
 * calling thread. It does not intercept glibc's alias __clone. */
#ifdef __SANITIZE_THREAD__
int __clone(int (*run)(void *), void *stack, int flags, void *context, ...);
#define clone __clone
#endif

enum { STACK_BYTES = 256 * 1024 };

struct call {
    int (*run)(void *context);
    void *context;
    int result;
};

static int child_main(void *context)
{
    struct call *call = context;
    call->result = call->run(call->context);
    return 0;
}

int child_call(int flags, int (*run)(void *context), void *context)
{
    _Alignas(16) char stack[STACK_BYTES];
    struct call call = {run, context, -ECHILD};
    int child =
        clone(child_main, stack + STACK_BYTES, CLONE_VM | CLONE_VFORK | SIGCHLD | flags, &call);
    if (child < 0)
        return -errno;
    while (waitpid(child, NULL, 0) < 0 && errno == EINTR)
        ;
    return call.result;
}
