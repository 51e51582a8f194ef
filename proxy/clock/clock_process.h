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
    bool is_low;         /* it has code in the lowest 4 GiB (clock_filter.c) */
    char page[PATH_MAX]; /* the clock page that it maps; "": none */
};

/* Allocates nothing. -ESRCH: it has ended; -EACCES: it may not be looked at. */
int clock_process_read_maps(pid_t pid, struct clock_maps *maps);

/* What it has executed, and whether with the library in LD_PRELOAD. Neither allocates. */
struct clock_program clock_process_program(pid_t pid);
bool clock_process_names_library(pid_t pid);

/* Whether `matches` is true of any thread of this thread's process. Allocates nothing. */
bool clock_process_has_thread(pid_t pid, bool (*matches)(const void *context, pid_t thread),
                              const void *context);

struct clock_process {
    char name[16];
    char page[PATH_MAX];  /* that it maps, or else that its environment names; "": none */
    const char *readings; /* what shifts them: "vDSO", "library"; NULL: it reads true time */
    const char *waits;    /* what keeps them right: "library", "tracer", Go's "runtime"; or NULL */
    const char *why;      /* one of the two is NULL; else NULL itself */
};

/* False when it has ended. In the middle of an exec a process has nothing yet. */
bool clock_process_inspect(pid_t pid, struct clock_process *process);

#endif
