/* Each worker has a bounded pool of memory blocks for bytes in flight, for its own thread only.
 *
 * The pool reserves its address space at creation, and carves blocks from it by size class. Pages
 * are touched on first use, and are returned to the kernel when a run of them is empty. Taking or
 * releasing a block costs a few loads, and never allocates. */
#ifndef SEVER_IO_POOL_H
#define SEVER_IO_POOL_H

#include <stddef.h>
#include <stdint.h>

#include "proxy/base/error.h"

enum {
    POOL_SLAB_BYTES = 1024 * 1024,
    POOL_BLOCK_MAX = 65536 + 512, /* 64 KiB of data and the caller's header */
};

struct pool;

/* Creates a pool. limit_bytes is rounded up to whole slabs, and to at least one for each size
 * class. Returns -ENOMEM if the address space cannot be reserved. */
[[nodiscard]]
int pool_create(uint64_t limit_bytes, struct pool **pool, struct error *error);
void pool_destroy(struct pool *pool); /* Accepts NULL. Blocks still in use become invalid. */

/* Returns an uninitialised, 64-byte aligned block of at least `size` bytes (1 to POOL_BLOCK_MAX),
 * or NULL if the pool is exhausted. */
void *pool_take(struct pool *pool, size_t size);
void pool_give(struct pool *pool, void *block);

/* Returns how many bytes of the pool a request of this size uses. */
size_t pool_block_bytes(size_t size);
/* Returns the size of a block that was taken. */
size_t pool_bytes_of(const struct pool *pool, const void *block);
/* Returns how many blocks of this size are available. */
uint64_t pool_available(const struct pool *pool, size_t size);
/* Returns the total size of the blocks in use. Any thread may call it. */
uint64_t pool_used_bytes(const struct pool *pool);
uint64_t pool_limit_bytes(const struct pool *pool);

#endif
