/* Shortens the time slice of a thread that wakes often, does little and sleeps again. */
#ifndef SEVER_IO_SLICE_H
#define SEVER_IO_SLICE_H

#include <stdint.h>

#define SLICE_NS UINT64_C(300000)

/* Limits the time slice of the calling thread and its future children to SLICE_NS. On a busy
 * machine, the thread then runs soon after it wakes, without waiting for another thread's slice to
 * end. Its CPU share, nice value and policy are unchanged, and no privilege is needed.
 *
 * Returns 0, or -errno without changing anything. -EOPNOTSUPP means that the kernel (before 6.12)
 * or the thread's policy does not support this. */
[[nodiscard]]
int slice_shorten(void);

#endif
