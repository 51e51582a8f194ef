/* Gives a program what it needs to use a node's clock: the preload library and the clock page. */
#ifndef SEVER_CLOCK_PROGRAM_H
#define SEVER_CLOCK_PROGRAM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proxy/base/error.h"

/* The library beside the running program, as built (../lib) or installed (../lib/sever): an
 * absolute path, "" when there is none. Allocates nothing. */
void clock_program_find_library(char *path, size_t size);

/* Whether the file at `path`, which a severd has named, is a clock page, and one that only this
 * user or root can write to: 0, -EPERM, or another -errno, with the reason. */
int clock_program_check_page(const char *path, struct error *error);

struct clock_program {
    bool is_static, is_go; /* the library does not reach it */
    bool is_movable;       /* position-independent */
    bool is_set_id;
    uintptr_t entry; /* as it is linked */
};
/* Returns all zero, except for is_set_id, if the file is unreadable or not ELF of this class. */
struct clock_program clock_program_inspect(int fd);
struct clock_program clock_program_inspect_path(const char *path);

/* How far the wall clock of this process is ahead of the kernel's, to about a microsecond. */
int64_t clock_program_measure(void);

#endif
