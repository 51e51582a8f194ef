/* Implements qsort and qsort_r as a stable merge sort of pointers. WASI's qsort is not stable,
 * unlike glibc's, so the browser would otherwise find different evidence than the terminal. */
#include "chaos/web/wasm/sort.h"

#include <stdlib.h>
#include <string.h>

#include "proxy/base/text.h"

struct order {
    int (*plain)(const void *, const void *); /* qsort's comparator, or NULL for qsort_r */
    int (*compare)(const void *, const void *, void *);
    void *context;
};

static int compare_by(const struct order *order, const void *a, const void *b)
{
    return order->plain ? order->plain(a, b) : order->compare(a, b, order->context);
}

/* Merges each pair of adjacent runs of `width` items. */
static void merge(const struct order *order, char **from, char **to, size_t count, size_t width)
{
    for (size_t at = 0; at < count;) {
        size_t middle = count - at > width ? at + width : count;
        size_t end = count - middle > width ? middle + width : count;
        for (size_t left = at, right = middle; at < end; at++) {
            int first =
                right == end || (left < middle && compare_by(order, from[left], from[right]) <= 0);
            to[at] = from[first ? left++ : right++];
        }
    }
}

static void sort(char *base, size_t count, size_t size, const struct order *order)
{
    if (count < 2)
        return;
    char *copy = memory_copy(base, count, size);
    char **pointers = memory_allocate_zeroed(count, 2 * sizeof(*pointers));
    char **from = pointers, **to = pointers + count;
    for (size_t i = 0; i < count; i++)
        from[i] = copy + i * size;
    for (size_t width = 1; width < count; width *= 2) {
        char **merged = to;
        merge(order, from, to, count, width);
        to = from;
        from = merged;
    }
    for (size_t i = 0; i < count; i++)
        memcpy(base + i * size, from[i], size);
    free(pointers);
    free(copy);
}

void qsort_r(void *base, size_t count, size_t size,
             int (*compare)(const void *, const void *, void *), void *context)
{
    sort(base, count, size, &(struct order){.compare = compare, .context = context});
}

void qsort(void *base, size_t count, size_t size, int (*compare)(const void *, const void *))
{
    sort(base, count, size, &(struct order){.plain = compare});
}
