/* Accesses values that one thread writes and other threads read, without ordering other memory. */
#ifndef SEVER_BASE_RELAXED_H
#define SEVER_BASE_RELAXED_H

#include <stdatomic.h>
#include <stdint.h>

#define relaxed_load(value) atomic_load_explicit(value, memory_order_relaxed)
#define relaxed_store(value, to) atomic_store_explicit(value, to, memory_order_relaxed)

/* Only the counter's one writer may call this, so it needs no locked instruction. */
static inline void relaxed_add(_Atomic uint64_t *counter, uint64_t amount)
{
    relaxed_store(counter, relaxed_load(counter) + amount);
}

#endif
