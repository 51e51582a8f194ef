/* Limits the descriptors that all data planes together use for connections, sessions and pipes. The
 * rest is reserved for the control API and listeners, so that a crowd of clients cannot lock out
 * the operator. Any thread may call these functions, and none blocks. */
#ifndef SEVER_IO_DESCRIPTORS_H
#define SEVER_IO_DESCRIPTORS_H

#include <stdbool.h>
#include <stdint.h>

struct descriptors {
    _Atomic int64_t left;
};

/* Allows all open files (RLIMIT_NOFILE) except a reserve of half of them, at most 1024. */
void descriptors_open(struct descriptors *descriptors);
/* Reserves `count` descriptors, or returns false if too few are left. NULL means that there is no
 * limit. */
bool descriptors_take(struct descriptors *descriptors, unsigned count);
void descriptors_give(struct descriptors *descriptors, unsigned count);

#endif
