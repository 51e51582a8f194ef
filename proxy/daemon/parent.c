/* Theory of operation. The kernel signals a parent's exit only if that was requested beforehand. A
 * process that asks too late has been adopted by init or a subreaper and would wait forever. The
 * original parent is unknown by then, but a parent shares its child's session unless the child
 * started a new one, and an adopter usually does not. If it does (a container's first process and
 * its descendants), only a parent PID from the caller reveals the adoption. A parent outside this
 * process's PID namespace has PID 0 and cannot be checked. */
#include "proxy/daemon/parent.h"

#include <errno.h>
#include <signal.h>
#include <stdbool.h>
#include <sys/prctl.h>
#include <unistd.h>

static bool is_in_other_session(pid_t parent)
{
    pid_t session = getsid(0);
    return session != getpid() && getsid(parent) != session;
}

int parent_follow(pid_t starter, struct error *error)
{
    if (prctl(PR_SET_PDEATHSIG, SIGTERM))
        return error_set_at(error, -errno, "--die-with-parent", "prctl failed");
    pid_t parent = getppid(); /* Its exit is signalled from here on. */
    if (parent == 0 || (starter ? parent == starter : !is_in_other_session(parent)))
        return 0;
    return error_set_at(error, -ESRCH, "--die-with-parent",
                        "the process that started severd has already exited");
}
