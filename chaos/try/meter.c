#include "chaos/try/meter.h"

#include "proxy/base/minmax.h"
#include "proxy/base/monotonic.h"

#define INTERVAL_NS (500 * NS_PER_MS)
/* A process that was killed for a lack of memory weighs as much as this time of saturation. */
#define KILL_NS (60 * NS_PER_S)

void meter_begin(struct meter *self)
{
    *self = (struct meter){.state = machine_read(""), .clock.now_ns = monotonic_now_ns()};
    self->machine = (struct pool_resources){self->state.millicores, self->state.available_bytes};
}

struct scheduler_clock meter_read_clock(struct meter *self)
{
    uint64_t now_ns = monotonic_now_ns();
    if (now_ns >= self->clock.now_ns + INTERVAL_NS) {
        struct machine_state state = machine_read("");
        state.has_low_priority |= self->has_low_priority;
        if (machine_was_saturated(&self->state, &state))
            self->clock.saturated_ns += now_ns - self->clock.now_ns;
        self->load_percent =
            (2 * self->load_percent + machine_find_load_percent(&self->state, &state)) / 3;
        if (state.kills > self->state.kills)
            self->clock.saturated_ns += KILL_NS;
        self->state = state;
        self->clock.now_ns = now_ns;
    }
    return (struct scheduler_clock){now_ns, self->clock.saturated_ns};
}

static void add_sample(struct meter *self, uint64_t millicores)
{
    size_t index = self->sample_count++;
    for (; index > 0 && self->samples[index - 1] > millicores; index--)
        self->samples[index] = self->samples[index - 1];
    self->samples[index] = millicores;
}

/* The first sample covers the whole start. A process that is killed may take its time with it. */
void meter_follow_run(struct meter *self, const struct run_status *status, uint64_t began_ns)
{
    uint64_t now_ns = monotonic_now_ns();
    if (status->stage == RUN_STARTS || status->stage == RUN_ENDS)
        return;
    bool is_first = status->pid != self->pid;
    if (is_first) {
        self->pid = status->pid;
        self->sampled_ns = began_ns;
        self->usage = (struct machine_usage){0};
    } else if (now_ns < self->sampled_ns + INTERVAL_NS || self->sample_count == METER_SAMPLES_MAX) {
        return;
    }
    const struct machine_usage usage = machine_read_descendants(self->pid);
    uint64_t used_ns =
        usage.processor_ns - min_uint64(usage.processor_ns, self->usage.processor_ns);
    uint64_t millicores = used_ns * 1000 / (now_ns - self->sampled_ns);
    if (is_first)
        self->start_millicores = millicores;
    else if (usage.processor_ns >= self->usage.processor_ns)
        add_sample(self, millicores);
    self->memory_bytes = max_uint64(self->memory_bytes, usage.resident_bytes);
    self->has_low_priority |= usage.has_low_priority;
    self->usage = usage;
    self->sampled_ns = now_ns;
}

void meter_note_files(struct meter *self, const struct run_status *status)
{
    self->file_bytes = max_uint64(self->file_bytes, status->file_bytes);
}

/* The median ignores a restart, and the time in which a JVM warms up. It says little while the
 * machine is saturated, because the cluster may then get less time than it needs. */
static uint64_t find_usual_millicores(const struct meter *self)
{
    return self->sample_count ? self->samples[self->sample_count / 2] : self->start_millicores;
}

struct pool_size meter_choose_size(const struct meter *self)
{
    if (!self->memory_bytes)
        return (struct pool_size){.clusters = 1};
    const struct pool_resources usual = {find_usual_millicores(self),
                                         self->memory_bytes + self->file_bytes};
    struct pool_size size = pool_choose_size(self->machine, usual, self->start_millicores);
    if (self->load_percent > MACHINE_SATURATED_PERCENT && size.clusters > POOL_PLAYERS_MIN)
        size = (struct pool_size){.clusters = POOL_PLAYERS_MIN, .starts = size.starts};
    return size;
}

/* Resident memory counts shared pages repeatedly, so it is no reason to overrule the user. */
unsigned meter_limit_jobs(const struct meter *self, unsigned jobs)
{
    uint64_t fitting = self->machine.memory_bytes / (self->file_bytes ?: 1);
    return (unsigned)max_uint64(1, min_uint64(jobs, fitting));
}

struct pool_size meter_limit_size(const struct meter *self, struct pool_size size, unsigned players)
{
    return pool_limit_size(size, players,
                           (struct pool_load){.percent = self->load_percent,
                                              .machine_millicores = self->machine.millicores,
                                              .cluster_millicores = find_usual_millicores(self),
                                              .start_millicores = self->start_millicores});
}
