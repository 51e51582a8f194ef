#include "proxy/io/sparse.h"

#include <stdalign.h>
#include <stdint.h>
#include <sys/mman.h>

/* This header precedes the table, and aligns it to a cache line. */
struct head {
    alignas(64) size_t mapped_bytes;
};

void *sparse_allocate(size_t count, size_t size)
{
    if (size > 0 && count > (SIZE_MAX - sizeof(struct head)) / size)
        return NULL;
    size_t bytes = sizeof(struct head) + count * size;
    struct head *head =
        mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (head == MAP_FAILED)
        return NULL;
    head->mapped_bytes = bytes;
    return head + 1;
}

void sparse_free(void *table)
{
    if (!table)
        return;
    struct head *head = (struct head *)table - 1;
    munmap(head, head->mapped_bytes);
}
