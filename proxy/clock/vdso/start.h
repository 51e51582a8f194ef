/* Prepares a new program before its first instruction, so that its waits can be converted. */
#ifndef SEVER_CLOCK_VDSO_START_H
#define SEVER_CLOCK_VDSO_START_H

#include <elf.h>
#include <stdbool.h>
#include <stddef.h>

/* The program as execve has left it. */
struct start {
    uintptr_t *stack; /* argc, argv, NULL, the environment, NULL, the auxiliary vector */
    const char **environment;
    Elf64_auxv_t *vector;
    const Elf64_Phdr *segments;
    size_t segment_count;
    uintptr_t bias; /* what to add to an address in its file */
};

/* The entry of that type, or the last one, whose value is 0. */
static inline Elf64_auxv_t *start_find(const struct start *start, uint64_t type)
{
    Elf64_auxv_t *entry = start->vector;
    while (entry->a_type != type && entry->a_type != AT_NULL)
        entry++;
    return entry;
}

/* Has the dynamic linker load the library. The stack grows by two words; `room`, PATH_MAX zeroes,
 * has to stay writable. False, and nothing is changed, if it can't. */
bool start_lend_library(struct start *start, const char *library, char *room);

/* Moves a static, position-independent program to where the filter sees its waits. Returns what
 * that adds to its addresses: 0 if it can't. */
uintptr_t start_move_down(const struct start *start);

#endif
