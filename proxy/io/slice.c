/* Theory of operation. The EEVDF scheduler runs the thread whose slice would end first, so a short
 * slice lowers latency without granting more CPU time. The attribute sched_runtime reads and sets a
 * thread's slice. Kernels without this feature report 0. */
#include "proxy/io/slice.h"

#include <errno.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <linux/sched.h>

/* This copies the first version of the kernel's struct sched_attr. <linux/sched/types.h> cannot be
 * included, because it conflicts with the C library's <sched.h> in ways that depend on their
 * versions. */
struct attributes {
    uint32_t size, policy;
    uint64_t flags;
    int32_t nice;
    uint32_t priority;
    uint64_t runtime_ns, deadline_ns, period_ns;
};

int slice_shorten(void)
{
    struct attributes now;
    if (syscall(SYS_sched_getattr, 0, &now, sizeof(now), 0))
        return -errno;
    if (now.runtime_ns == 0 || (now.policy != SCHED_NORMAL && now.policy != SCHED_BATCH))
        return -EOPNOTSUPP;
    if (now.runtime_ns <= SLICE_NS)
        return 0;
    now.size = sizeof(now);
    now.runtime_ns = SLICE_NS;
    return syscall(SYS_sched_setattr, 0, &now, 0) ? -errno : 0;
}
