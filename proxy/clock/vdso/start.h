/* Prepares a new program before its first instruction, so that its waits can be converted. */
#ifndef SEVER_CLOCK_VDSO_START_H
#define SEVER_CLOCK_VDSO_START_H

#include <elf.h>
#include <stdbool.h>
#include <stddef.h>

/* Describes the program's state immediately after execve. */
struct start {
    uintptr_t *stack; /* argc, argv, NULL, the environment, NULL, the auxiliary vector */
    const char **environment;
    Elf64_auxv_t *vector;
    const Elf64_Phdr *segments;
    size_t segment_count;
    uintptr_t bias; /* the run-time address minus the link-time address */
};

/* Returns the auxiliary vector's entry of this type, or else the final entry, whose value is 0. */
static inline Elf64_auxv_t *start_find(const struct start *start, uint64_t type)
{
    Elf64_auxv_t *entry = start->vector;
    while (entry->a_type != type && entry->a_type != AT_NULL)
        entry++;
    return entry;
}

/* Adds an LD_PRELOAD that makes the dynamic linker load the library. The stack grows by two words.
 * `room` must hold PATH_MAX zero bytes and stay writable. Returns false and leaves the stack
 * unchanged if the variable does not fit. */
bool start_lend_library(struct start *start, const char *library, char *room);

/* Moves a static, position-independent program into the lowest 4 GiB, where the filter reports its
 * waits. Returns the displacement, or 0 on failure. */
uintptr_t start_move_down(const struct start *start);

#endif
