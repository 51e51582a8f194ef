/* Gives a program what it needs to use a node's clock: the preload library and the clock page. */
#ifndef SEVER_CLOCK_PROGRAM_H
#define SEVER_CLOCK_PROGRAM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proxy/base/error.h"

/* Finds the preload library relative to the running program, in ../lib (build tree) or ../lib/sever
 * (installed). Writes its absolute path, or "" if it is missing. If LD_PRELOAD cannot name that
 * path, this tries to write that of a link in /tmp. Allocates nothing. */
void clock_program_find_library(char *path, size_t size);

/* Returns why LD_PRELOAD cannot name the library at this path, or NULL if it can. */
const char *clock_program_check_library(const char *path);

/* Checks that a path received from severd is a clock page to which only this user or root can
 * write. Returns 0, -EPERM or another -errno. */
[[nodiscard]]
int clock_program_check_page(const char *path, struct error *error);

struct clock_program {
    bool is_static, is_go; /* The preload library has no effect on such programs. */
    bool is_movable;       /* position-independent */
    bool is_set_id;
    uintptr_t entry; /* the link-time entry point */
};
/* Returns all zero, except for is_set_id, if the file is unreadable or not ELF of this class. */
struct clock_program clock_program_inspect(int fd);
struct clock_program clock_program_inspect_path(const char *path);

/* Returns how many nanoseconds this process's wall clock is ahead of the kernel's. It is accurate
 * to about a microsecond. */
int64_t clock_program_measure(void);

#endif
