#include "chaos/check/register/zones.h"

#include "proxy/base/sorted.h"

uint32_t zones_return(const struct zones *zones, uint32_t operation)
{
    const struct register_operation *all = zones->operations;
    uint64_t return_ns = all[operation].return_ns;
    uint32_t low = operation + 1, step = 1;
    if (return_ns == HISTORY_NEVER)
        return zones->count + 1;
    while (low + step < zones->count && all[low + step].invoke_ns <= return_ns) {
        low += step;
        step *= 2;
    }
    uint32_t high = low + step < zones->count ? low + step : zones->count;
    return SORTED_SEARCH(middle, low, high, all[middle].invoke_ns <= return_ns) + 1;
}

uint32_t zones_least(const struct zones *zones, uint32_t call, uint32_t except)
{
    return zones->least[call] == except ? zones->other[call] : zones->least[call];
}

bool zones_are_over(const struct zones *zones)
{
    return zones->limits->stop && atomic_load(zones->limits->stop);
}

bool zones_afford(struct zones *zones, uint64_t bytes)
{
    uint64_t left = zones->limits->memory_bytes;
    left -= zones->bytes < left ? zones->bytes : left;
    zones->out_of_memory |= bytes > left;
    zones->bytes += zones->out_of_memory ? 0 : bytes;
    return !zones->out_of_memory;
}
