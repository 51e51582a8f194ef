/* What a test may expect of the kernel that it runs on. */
#ifndef SEVER_TESTS_LIB_KERNEL_H
#define SEVER_TESTS_LIB_KERNEL_H

#include "proxy/base/kernel.h"

/* From here on this process, and all that it starts, gets `code` for the system call of this
 * number: ENOSYS as of a kernel that is older than the call, EPERM as of a container whose profile
 * is. 0 or -errno. */
int kernel_refuse_call(unsigned number, unsigned code);

#endif
