/* Compares times and counts. Pure modules may not use the macros of <sys/param.h>. */
#ifndef SEVER_PROXY_BASE_MINMAX_H
#define SEVER_PROXY_BASE_MINMAX_H

#include <stdint.h>

static inline uint64_t min_uint64(uint64_t one, uint64_t other)
{
    return one < other ? one : other;
}

static inline uint64_t max_uint64(uint64_t one, uint64_t other)
{
    return one > other ? one : other;
}

#endif
