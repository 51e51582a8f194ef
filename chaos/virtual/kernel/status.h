/* Defines the file in which the guest's kernel publishes its progress (the option sever.status).
 * The kernel updates it without a lock, so the fields agree with each other only while the guest
 * is stuck or after it has ended. This header is an interface that both Sever and the kernel
 * include, and it may be used under the licence of either. */
#ifndef SEVER_VIRTUAL_KERNEL_STATUS_H
#define SEVER_VIRTUAL_KERNEL_STATUS_H

#ifndef __KERNEL__
#include <stdint.h>
#endif

struct sever_status {
    uint64_t entries; /* the number of system calls, page faults and emulated instructions */
    uint64_t now_ns;  /* the monotonic time at which user code was last resumed */
    uint32_t pid;     /* the process that was resumed, in the guest's initial PID namespace */
    uint32_t is_in_user_code;
    uint32_t oom_kills;    /* the number of processes that the guest killed for lack of memory */
    uint32_t hides_rdrand; /* This is 0 if the processor cannot trap cpuid. */
    char program[16];      /* the name of the process's main thread */
    char thread[16];
    char preempted[16];      /* the first program that was preempted at an arbitrary instruction */
    char missing_calls[256]; /* a list of the calls that returned ENOSYS, and of their callers */
    uint32_t may_compute;    /* The host sets this to prevent arbitrary preemption. */
};

#endif
