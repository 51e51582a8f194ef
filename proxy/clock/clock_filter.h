/* This seccomp filter reports a node's execs and the waits of static programs to the tracer.
 * It can also report sync and syncfs (sync_trap.h). */
#ifndef SEVER_CLOCK_FILTER_H
#define SEVER_CLOCK_FILTER_H

#include <stdbool.h>
#include <stdint.h>

/* These flags select what the filter reports. */
enum {
    CLOCK_FILTER_CLOCK = 1,
    CLOCK_FILTER_SYNC = 2,
    CLOCK_FILTER_SERVERS = 4,
    CLOCK_FILTER_RENAMES = 8,
    CLOCK_FILTER_DIRECTORIES = 16, /* This reports their creation and removal. */
    CLOCK_FILTER_ACCESSES = 32     /* This reports the calls that access_table.h needs. */
};

/* The third flag adds execs, IP sockets, bind, listen, the sending of SIGTERM, SIGINT and SIGQUIT,
 * and before Linux 6.15 the exits of static programs. If the variable is set, the preload library
 * announces the exit of another server with listen(CLOCK_FILTER_EXIT_DESCRIPTOR, status). The flag
 * implies CLOCK_FILTER_ACCESSES. */
enum { CLOCK_FILTER_EXIT_DESCRIPTOR = -0x5e5e };
#define CLOCK_FILTER_EXIT_ENVIRONMENT "SEVER_ANNOUNCE_EXIT"

/* Installs the filter permanently on the calling thread and its descendants. Returns the descriptor
 * for notifications, or -errno: -EACCES without CAP_SYS_ADMIN or no_new_privs, -EBUSY if another
 * filter already has a listener, or -ENOSYS on an unsupported processor or kernel. */
[[nodiscard]]
int clock_filter_install(unsigned parts);

/* Returns whether a call ignores signals between the read of its notification and the response. */
bool clock_filter_holds_calls(void);

/* Returns whether the filter reports this system call when it has a wall-clock deadline. */
bool clock_filter_is_wait(long number);
bool clock_filter_is_open(long number);
bool clock_filter_is_rename(long number);
/* Returns whether access_calls_read can read this call. */
bool clock_filter_is_access(long number);
bool clock_filter_is_about_directory(long number);
/* Returns whether an instruction belongs to a program itself, and not to its C library. */
bool clock_filter_is_in_program(uint64_t address);

#endif
