/* Forbids a process and its descendants to change files outside some directories. It uses Landlock,
 * which needs Linux 5.13, but neither privileges nor namespaces. */
#ifndef SEVER_CHAOS_PROCESS_WRITE_LIMIT_H
#define SEVER_CHAOS_PROCESS_WRITE_LIMIT_H

#include <stddef.h>

/* A directory that is NULL or does not exist is ignored. The caller must have no other threads.
 * Afterwards, set-user-ID has no effect. Returns 0 or -errno. */
[[nodiscard]]
int write_limit_apply(const char *const *writable, size_t count);

#endif
