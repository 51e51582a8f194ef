#include "proxy/fault/ruleset/shared_values.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/base/memory.h"

struct shared {
    atomic_size_t users;
    int32_t values[];
};

static struct shared *shared_of(int32_t *values)
{
    return (struct shared *)(void *)((char *)values - offsetof(struct shared, values));
}

int32_t *shared_values_create(const int32_t *values, size_t count)
{
    struct shared *shared = memory_allocate(sizeof(*shared) + count * sizeof(*values));
    atomic_init(&shared->users, 1);
    if (count)
        memcpy(shared->values, values, count * sizeof(*values));
    return shared->values;
}

int32_t *shared_values_take(int32_t *values)
{
    atomic_fetch_add_explicit(&shared_of(values)->users, 1, memory_order_relaxed);
    return values;
}

void shared_values_drop(int32_t *values)
{
    struct shared *shared = shared_of(values);
    if (atomic_fetch_sub_explicit(&shared->users, 1, memory_order_acq_rel) == 1)
        free(shared);
}
