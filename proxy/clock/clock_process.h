/* Determines from /proc by which mechanism a running process gets its node's clock. */
#ifndef SEVER_CLOCK_PROCESS_H
#define SEVER_CLOCK_PROCESS_H

#include <limits.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "proxy/clock/clock_program.h"

struct clock_maps {
    uintptr_t image; /* This is the replacement vDSO's address, or 0 if there is none. */
    bool has_library;
    bool is_low;         /* The process has code in the lowest 4 GiB (clock_filter.c). */
    char page[PATH_MAX]; /* the path of the mapped clock page, or "" */
};

/* Reads the process's memory map without allocating. Returns 0, -ESRCH if it has exited, or
 * -EACCES. */
[[nodiscard]]
int clock_process_read_maps(pid_t pid, struct clock_maps *maps);

/* These inspect the process's executable, and check whether its LD_PRELOAD names the library.
 * Neither allocates. */
struct clock_program clock_process_program(pid_t pid);
bool clock_process_names_library(pid_t pid);

/* Returns whether `matches` is true for any thread in the same process as `pid`. Allocates
 * nothing. */
bool clock_process_has_thread(pid_t pid, bool (*matches)(const void *context, pid_t thread),
                              const void *context);

struct clock_process {
    char name[16];
    char page[PATH_MAX];  /* the mapped page, or else the one in the environment, or "" */
    const char *readings; /* "vDSO" or "library" shifts clock reads. NULL means true time. */
    /* "library", "tracer" or Go's "runtime" handles deadlines, unless this is NULL. */
    const char *waits;
    const char *why; /* the reason why `readings` or `waits` is NULL, or NULL */
};

/* Returns false if the process has exited. A process in the middle of an exec appears to have no
 * shifted clock. */
bool clock_process_inspect(pid_t pid, struct clock_process *process);

#endif
