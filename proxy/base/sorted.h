/* Comparison functions for qsort, and binary search in sorted arrays. */
#ifndef SEVER_BASE_SORTED_H
#define SEVER_BASE_SORTED_H

#include <stdint.h>

/* Yields -1, 0 or 1 if a is below, equal to or above b. It evaluates both more than once. To order
 * by several fields, write `COMPARE(a->x, b->x) ?: COMPARE(a->y, b->y)`. */
#define COMPARE(a, b) ((a) < (b) ? -1 : (a) > (b))

/* Yields the first index from `first` up to `end` for which `is_before` is false, or `end` if there
 * is none. `is_before` is an expression in the variable named by `index`, and it must be true for a
 * prefix of the range only. For example, this counts the times below a limit:
 *
 *     size_t below = SORTED_SEARCH(i, 0, count, times[i] < limit);
 */
#define SORTED_SEARCH(index, first, end, is_before)                                                \
    ({                                                                                             \
        __typeof__((end) + 0) low_ = (first), high_ = (end);                                       \
        while (low_ < high_) {                                                                     \
            __typeof__(low_) index = low_ + (high_ - low_) / 2;                                    \
            if (is_before)                                                                         \
                low_ = (index) + 1;                                                                \
            else                                                                                   \
                high_ = (index);                                                                   \
        }                                                                                          \
        low_;                                                                                      \
    })

static inline int sorted_compare_uint64(const void *a, const void *b)
{
    return COMPARE(*(const uint64_t *)a, *(const uint64_t *)b);
}

static inline int sorted_compare_double(const void *a, const void *b)
{
    return COMPARE(*(const double *)a, *(const double *)b);
}

#endif
