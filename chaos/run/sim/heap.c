/* glibc can do this by itself, but only if GLIBC_TUNABLES asks for it when the program starts. */
#include "chaos/run/sim/heap.h"

#include <malloc.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>

enum { HUGE_PAGE_BYTES = 2 << 20, HEAP_BYTES = 12 << 20 };

void heap_use_huge_pages(void)
{
#ifdef __GLIBC__
    /* This block fills the heap up to the first huge page, and is never freed. */
    static void *volatile padding;
    if (padding || !mallopt(M_MMAP_THRESHOLD, HEAP_BYTES + HUGE_PAGE_BYTES) ||
        !mallopt(M_TRIM_THRESHOLD, 2 * HEAP_BYTES))
        return;
    mallopt(M_MXFAST, 0); /* Merging the fast bins costs more than they save. */
    char *block = malloc(HEAP_BYTES);
    if (!block)
        return;
    size_t skipped = HUGE_PAGE_BYTES - (uintptr_t)block % HUGE_PAGE_BYTES;
    madvise(block + skipped, HEAP_BYTES - skipped, MADV_HUGEPAGE);
    padding = realloc(block, skipped) ?: block;
#endif
}
