/* Growable arrays.
 *
 * An array is a pointer to its items and a count, which both start at zero. The owner frees the
 * pointer with free(). The allocation doubles when it is full, so growing an array invalidates
 * pointers to its items. Like memory_resize, the macros abort the process when memory runs out, so
 * they are not for the data path. They evaluate `items`, `count` and `capacity` more than once. */
#ifndef SEVER_BASE_ARRAY_H
#define SEVER_BASE_ARRAY_H

#include <stddef.h>

#include "proxy/base/text.h"

/* Appends a value to an array that does not store its capacity. The capacity is implied by the
 * count, so only this macro may allocate the array, unless the allocation has
 * array_capacity_for(count) items. The owner may lower the count at any time. */
#define ARRAY_APPEND(items, count, ...)                                                            \
    do {                                                                                           \
        (items) = array_extend((items), (count), sizeof(*(items)));                                \
        (items)[count] = (__VA_ARGS__);                                                            \
        (count)++;                                                                                 \
    } while (0)

/* Makes room for `wanted` items in an array that stores its capacity in a size_t. Use such an array
 * to add several items at once, or to keep the memory of an array that is often emptied. */
#define ARRAY_RESERVE(items, capacity, wanted)                                                     \
    ((items) = array_reserve((items), &(capacity), (wanted), sizeof(*(items))))

/* Appends a value to an array that stores its capacity. */
#define ARRAY_PUSH(items, count, capacity, ...)                                                    \
    do {                                                                                           \
        ARRAY_RESERVE(items, capacity, (size_t)(count) + 1);                                       \
        (items)[count] = (__VA_ARGS__);                                                            \
        (count)++;                                                                                 \
    } while (0)

static inline size_t array_capacity_for(size_t count)
{
    size_t capacity = 1;
    while (capacity < count)
        capacity *= 2;
    return capacity;
}

/* The functions behind the macros take the size of one item, and return the array's new address. */
static inline void *array_extend(void *items, size_t count, size_t size)
{
    return count & (count - 1) ? items : memory_resize(items, count ? 2 * count : 1, size);
}

static inline void *array_reserve(void *items, size_t *capacity, size_t wanted, size_t size)
{
    if (wanted <= *capacity)
        return items;
    *capacity = wanted > 2 * *capacity ? wanted : 2 * *capacity;
    return memory_resize(items, *capacity, size);
}

#endif
