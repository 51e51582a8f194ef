/* Collects measured times and prints their percentiles. */
#ifndef SEVER_TESTS_BENCH_SAMPLES_H
#define SEVER_TESTS_BENCH_SAMPLES_H

#include <stddef.h>
#include <stdint.h>

struct samples {
    int64_t *values; /* nanoseconds, which are negative for an early event */
    size_t count, capacity;
};

void samples_create(struct samples *samples, size_t capacity); /* The memory is never freed. */
/* Values beyond the capacity are dropped. */
void samples_add(struct samples *samples, int64_t value_ns);
/* Sorts the values, and prints p50, p99, p99.9, the minimum and the maximum as lines such as
 * "PREFIXp50_us 12.3". Exits if there are no values. */
void samples_print(struct samples *samples, const char *prefix);

#endif
