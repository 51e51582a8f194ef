/* Measures the first cluster of a try, and the load of the machine. */
#ifndef SEVER_CHAOS_TRY_METER_H
#define SEVER_CHAOS_TRY_METER_H

#include "chaos/process/machine.h"
#include "chaos/run/watch.h"
#include "chaos/try/pool/scheduler.h"

enum { METER_SAMPLES_MAX = 60 };

struct meter {
    struct pool_resources machine; /* This was available before the first cluster. */
    struct machine_state state;
    struct scheduler_clock clock; /* when that was read */
    unsigned load_percent;        /* This is a moving average over about two seconds. */

    uint64_t file_bytes; /* No run has kept more files than these in memory. */

    pid_t pid; /* The other members describe the run with this process. */
    uint64_t sampled_ns;
    struct machine_usage usage;
    uint64_t start_millicores, memory_bytes;
    bool has_low_priority;               /* A server has lowered its priority. */
    uint64_t samples[METER_SAMPLES_MAX]; /* These millicores under the load are sorted. */
    size_t sample_count;
};

void meter_begin(struct meter *meter);
/* Call this at least a few times a second. */
struct scheduler_clock meter_read_clock(struct meter *meter);
/* Call this as often for the run that is measured, which began at `began_ns`. */
void meter_follow_run(struct meter *meter, const struct run_status *status, uint64_t began_ns);
/* Call this for every run, because a server may change a large file only after a fault. */
void meter_note_files(struct meter *meter, const struct run_status *status);
struct pool_size meter_choose_size(const struct meter *meter);
/* Returns how many of these clusters have room for their files. */
unsigned meter_limit_jobs(const struct meter *meter, unsigned jobs);
/* Returns the size that fits the machine's present load, to which these `players` contribute. */
struct pool_size meter_limit_size(const struct meter *meter, struct pool_size size,
                                  unsigned players);

#endif
