#include "chaos/try/pool/size.h"

#include "proxy/base/minmax.h"

/* The rest is left for restarts and audits, and for data that grows. A start may use all
 * processors, because it is mostly short. */
enum { PROCESSOR_PERCENT = 75, MEMORY_PERCENT = 50, START_PERCENT = 100 };

static unsigned count_fitting(uint64_t available, unsigned percent, uint64_t needed)
{
    uint64_t count = available / 100 * percent / (needed ?: 1);
    return (unsigned)max_uint64(1, min_uint64(count, POOL_CLUSTERS_MAX));
}

struct pool_size pool_choose_size(struct pool_resources machine, struct pool_resources usual,
                                  uint64_t start_millicores)
{
    unsigned by_processors = count_fitting(machine.millicores, PROCESSOR_PERCENT, usual.millicores);
    unsigned by_memory = count_fitting(machine.memory_bytes, MEMORY_PERCENT, usual.memory_bytes);
    unsigned players = by_processors < by_memory ? by_processors : by_memory;
    unsigned clusters = 2 * players < by_memory ? 2 * players : by_memory;
    return (struct pool_size){
        .clusters = clusters,
        .starts = count_fitting(machine.millicores, START_PERCENT, start_millicores),
        .auditors = clusters - players};
}
