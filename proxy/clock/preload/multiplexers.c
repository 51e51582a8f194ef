/* tmux and screen continue the command of a window as soon as it stops. They would thereby undo the
 * steps `pause` and `cpu`, so their SIGCONT is dropped. */
#include <errno.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/syscall.h>

#include "proxy/clock/preload/kernel.h"
#include "proxy/clock/preload/preload.h"

static bool is_multiplexer(void)
{
    char name[16] = "";
    kernel_call(SYS_prctl, PR_GET_NAME, (long)name, 0, 0, 0, 0);
    const char *rest = preload_after(name, "tmux: server") ?: preload_after(name, "screen");
    return rest && !*rest;
}

PRELOAD_EXPORTED int killpg(pid_t group, int number)
{
    if (number == SIGCONT && is_multiplexer())
        return 0;
    long code = group < 0 ? -EINVAL : kernel_call(SYS_kill, -group, number, 0, 0, 0, 0);
    while (code == -EINTR) /* The call waits for Sever (sockets.c). */
        code = kernel_call(SYS_kill, -group, number, 0, 0, 0, 0);
    if (code < 0)
        errno = (int)-code;
    return code < 0 ? -1 : 0;
}
