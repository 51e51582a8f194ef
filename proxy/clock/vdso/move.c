/* Theory of operation. The filter recognizes a static program's waits by their address in the
 * lowest 4 GiB (../clock_filter.c). A position-independent program is loaded far higher, but has
 * not relocated itself yet and can run anywhere, so its mappings are moved down. */
#include <sys/mman.h>
#include <sys/prctl.h>

#include "proxy/clock/preload/kernel.h"
#include "proxy/clock/vdso/start.h"

enum { PAGE_BYTES = 4096, ALIGNMENT_BYTES = 2 << 20, MAPPINGS_MAX = 32 };

struct range {
    uintptr_t begin, end;
};

static uintptr_t page_above(uintptr_t address)
{
    return (address + PAGE_BYTES - 1) & -(uintptr_t)PAGE_BYTES;
}

/* Each segment has a file-backed mapping (even index) and a zero-filled one (odd index). Either may
 * be empty. */
static struct range find_mapping(const struct start *start, size_t index)
{
    const Elf64_Phdr *segment = &start->segments[index / 2];
    uintptr_t begin = start->bias + segment->p_vaddr,
              middle = page_above(begin + segment->p_filesz);
    if (segment->p_type != PT_LOAD)
        return (struct range){0};
    return index % 2 ? (struct range){middle, page_above(begin + segment->p_memsz)}
                     : (struct range){begin & -(uintptr_t)PAGE_BYTES, middle};
}

/* Lists the program's mappings and returns their number. Returns 0 if there are too many, or if
 * they share a page or are out of order. */
static size_t list_mappings(const struct start *start, struct range *parts)
{
    size_t count = 0;
    for (size_t i = 0; i < 2 * start->segment_count; i++) {
        struct range part = find_mapping(start, i);
        if (part.begin == part.end)
            continue;
        if (count == MAPPINGS_MAX || (count && part.begin < parts[count - 1].end))
            return 0;
        parts[count++] = part;
    }
    return count;
}

/* Moves the mappings from the displacement `from` to `to`. Returns how many were moved. */
static size_t move_mappings(const struct range *parts, size_t count, uintptr_t from, uintptr_t to)
{
    for (size_t i = 0; i < count; i++) {
        struct range part = parts[i];
        long size = (long)(part.end - part.begin);
        if (kernel_call(SYS_mremap, (long)(part.begin + from), size, size,
                        MREMAP_MAYMOVE | MREMAP_FIXED, (long)(part.begin + to), 0) < 0)
            return i;
    }
    return count;
}

/* Updates the kernel's copy of the auxiliary vector, with which a debugger locates the program in a
 * core file. An unprivileged process can set it only together with all these other fields. The
 * environment ends where the executable's name begins. */
static void update_kernel_auxv(const struct start *start, struct range whole)
{
    uintptr_t heap = (uintptr_t)kernel_call(SYS_brk, 0, 0, 0, 0, 0, 0);
    uintptr_t end = start_find(start, AT_EXECFN)->a_un.a_val;
    uintptr_t middle = start->environment[0] ? (uintptr_t)start->environment[0] : end;
    struct prctl_mm_map map = {
        .start_code = whole.begin,
        .end_code = whole.end,
        .start_data = whole.end,
        .end_data = whole.end,
        .start_brk = heap,
        .brk = heap,
        .start_stack = (uintptr_t)start->stack,
        .arg_start = start->stack[1],
        .arg_end = middle,
        .env_start = middle,
        .env_end = end,
        .auxv = (__u64 *)start->vector,
        .auxv_size =
            (uint32_t)((uintptr_t)(start_find(start, AT_NULL) + 1) - (uintptr_t)start->vector),
        .exe_fd = UINT32_MAX,
    };
    kernel_call(SYS_prctl, PR_SET_MM, PR_SET_MM_MAP, (long)&map, sizeof(map), 0, 0);
}

uintptr_t start_move_down(const struct start *start)
{
    struct range parts[MAPPINGS_MAX];
    size_t count = list_mappings(start, parts);
    if (!count)
        return 0;
    struct range whole = {parts[0].begin, parts[count - 1].end};
    long size = (long)(whole.end - whole.begin) + ALIGNMENT_BYTES;
    long room =
        kernel_call(SYS_mmap, 0, size, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_32BIT, -1, 0);
    if (room < 0)
        return 0;
    uintptr_t distance = -((whole.begin - (uintptr_t)room) & -(uintptr_t)ALIGNMENT_BYTES);
    size_t moved = move_mappings(parts, count, 0, distance);
    if (moved < count) {
        move_mappings(parts, moved, distance, 0);
        return 0;
    }
    start_find(start, AT_PHDR)->a_un.a_val += distance;
    start_find(start, AT_ENTRY)->a_un.a_val += distance;
    update_kernel_auxv(start, (struct range){whole.begin + distance, whole.end + distance});
    return distance;
}
