/* Simulates a kernel that lacks or forbids a system call. */
#ifndef SEVER_TESTS_LIB_KERNEL_H
#define SEVER_TESTS_LIB_KERNEL_H

#include "proxy/base/kernel.h"

/* Makes a system call fail with `code` in this process and its descendants. ENOSYS imitates an old
 * kernel, and EPERM an old container profile. Returns 0 or -errno. */
int kernel_refuse_call(unsigned number, unsigned code);

#endif
