/* Theory of operation. The kernel tells of the parent's end only who has asked for it before; who
 * asks later has init, or another one that takes in orphans, for a parent, and waits for ever. Who
 * it was can't be seen any more. But a parent is in the session of its child, unless the child has
 * begun one of its own; a stranger that has taken it in mostly isn't. Where it is (the first
 * process of a container, and what came from it), only one who is told whose child this was finds
 * out. A parent outside of this process's PID namespace reads 0, and nothing can be said of it. */
#include "proxy/daemon/parent.h"

#include <errno.h>
#include <signal.h>
#include <stdbool.h>
#include <sys/prctl.h>
#include <unistd.h>

static bool is_stranger(pid_t parent)
{
    pid_t session = getsid(0);
    return session != getpid() && getsid(parent) != session;
}

int parent_follow(pid_t starter, struct error *error)
{
    if (prctl(PR_SET_PDEATHSIG, SIGTERM))
        return error_set_at(error, -errno, "--die-with-parent", "prctl failed");
    pid_t parent = getppid(); /* from here on its end is told */
    if (parent == 0 || (starter ? parent == starter : !is_stranger(parent)))
        return 0;
    return error_set_at(error, -ESRCH, "--die-with-parent",
                        "the process that started severd has already exited");
}
