#include "chaos/try/pool/size.h"

#include "proxy/base/minmax.h"

/* The rest is left for restarts and audits, and for data that grows. A start may use all
 * processors, because it is mostly short. */
enum { PROCESSOR_PERCENT = 75, MEMORY_PERCENT = 50, START_PERCENT = 100 };
enum { LOAD_PERCENT = 85 }; /* Above this load, restarts and audits saturate the machine. */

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

struct pool_size pool_limit_size(struct pool_size size, unsigned players, struct pool_load load)
{
    uint64_t spare_percent = LOAD_PERCENT - min_uint64(load.percent, LOAD_PERCENT);
    uint64_t room = load.machine_millicores * spare_percent / 100 / (load.cluster_millicores ?: 1);
    uint64_t fitting = max_uint64(players + room, POOL_PLAYERS_MIN);
    if (fitting < size.clusters - size.auditors)
        size.auditors = size.clusters - (unsigned)fitting;
    unsigned idle_percent = 100 - (unsigned)min_uint64(load.percent, 100);
    size.starts = (unsigned)min_uint64(
        size.starts, count_fitting(load.machine_millicores, idle_percent, load.start_millicores));
    return size;
}
