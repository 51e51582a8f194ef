#include "chaos/process/machine.h"

#include <inttypes.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/process/proc.h"
#include "proxy/base/minmax.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/text_file.h"

enum { FILE_MAX = 1 << 20, THROTTLED_PERCENT = 50, LONG_QUEUE = 4 };

static uint64_t find_tick_ns(void)
{
    return NS_PER_S / (uint64_t)sysconf(_SC_CLK_TCK);
}

/* The result is empty if the file cannot be read. */
static struct text read_file(const char *directory, const char *name)
{
    struct text path = {0}, content = {0};
    text_append(&path, "%s/%s", directory, name);
    (void)text_file_read(text_get(&path), FILE_MAX, &content, NULL);
    text_free(&path);
    return content;
}

/* Returns what follows `key` at the start of a line, or NULL. */
static const char *find_value(const char *content, const char *key)
{
    const char *place = strstr(content, key);
    while (place && place != content && place[-1] != '\n')
        place = strstr(place + 1, key);
    return place ? place + strlen(key) : NULL;
}

/* Returns 0 if there is no positive number, as for NULL, "max" or -1. */
static uint64_t parse_number(const char *text)
{
    long long value = text ? strtoll(text, NULL, 10) : 0;
    return value > 0 ? (uint64_t)value : 0;
}

/* An empty key selects the start of the file. */
static uint64_t read_number(const char *directory, const char *name, const char *key)
{
    struct text content = read_file(directory, name);
    uint64_t value = parse_number(find_value(text_get(&content), key));
    text_free(&content);
    return value;
}

/* The fields have their numbers in proc(5). The times include those of reaped children. */
static void add_process(const char *directory, struct machine_usage *usage)
{
    enum { STATE = 3, FIRST_TIME = 14, LAST_TIME = 17, NICE = 19, RESIDENT = 24 };
    struct text content = read_file(directory, "stat");
    char *rest = content.data ? strrchr(content.data, ')') : NULL;
    for (int field = STATE - 1; rest && field <= RESIDENT; field++) {
        uint64_t value = parse_number(strsep(&rest, " "));
        if (field >= FIRST_TIME && field <= LAST_TIME)
            usage->processor_ns += value * find_tick_ns();
        else if (field == NICE)
            usage->has_low_priority |= value > 0;
        else if (field == RESIDENT)
            usage->resident_bytes += value * (uint64_t)sysconf(_SC_PAGESIZE);
    }
    text_free(&content);
}

/* ---- cgroups --------------------------------------------------------------------------------- */

enum { MEMORY_LIMITS_MAX = 2, CACHES_MAX = 3 };

struct cgroup_version {
    const char *quota, *period; /* The period is the last word of its file. */
    const char *time_used, *time_key;
    uint64_t time_unit_ns;
    const char *memory_limits[MEMORY_LIMITS_MAX + 1], *memory_used, *memory_events;
    const char *cache_keys[CACHES_MAX + 1]; /* The kernel reclaims these before it kills. */
};

static const struct cgroup_version first_version = {
    .quota = "cpu.cfs_quota_us",
    .period = "cpu.cfs_period_us",
    .time_used = "cpuacct.usage",
    .time_key = "",
    .time_unit_ns = 1,
    .memory_limits = {"memory.limit_in_bytes"},
    .memory_used = "memory.usage_in_bytes",
    .memory_events = "memory.oom_control",
    .cache_keys = {"total_inactive_file ", "total_active_file "},
};

/* Above memory.high, the kernel slows a cgroup down so much that its servers seem to hang. */
static const struct cgroup_version second_version = {
    .quota = "cpu.max",
    .period = "cpu.max",
    .time_used = "cpu.stat",
    .time_key = "usage_usec ",
    .time_unit_ns = 1000,
    .memory_limits = {"memory.max", "memory.high"},
    .memory_used = "memory.current",
    .memory_events = "memory.events",
    .cache_keys = {"inactive_file ", "active_file ", "slab_reclaimable "},
};

/* Version 1 may count the time in another hierarchy, whose directory is `accounting`. */
static void apply_quota(const char *directory, const char *accounting,
                        const struct cgroup_version *files, struct machine_state *state)
{
    uint64_t quota = read_number(directory, files->quota, "");
    if (!quota)
        return;
    struct text content = read_file(directory, files->period);
    uint64_t period = parse_number(strrchr(text_get(&content), ' ') ?: content.data);
    text_free(&content);
    if (!period || quota * 1000 / period >= state->millicores)
        return;
    state->millicores = quota * 1000 / period;
    state->periods = read_number(directory, "cpu.stat", "nr_periods ");
    state->throttled_periods = read_number(directory, "cpu.stat", "nr_throttled ");
    uint64_t used = read_number(directory, files->time_used, files->time_key)
                        ?: read_number(accounting, files->time_used, files->time_key);
    state->used_ns = used * files->time_unit_ns;
}

static void apply_memory_limits(const char *directory, const struct cgroup_version *files,
                                struct machine_state *state)
{
    uint64_t limit = UINT64_MAX;
    for (const char *const *name = files->memory_limits; *name; name++)
        limit = min_uint64(limit, read_number(directory, *name, "") ?: UINT64_MAX);
    if (limit == UINT64_MAX)
        return;
    uint64_t used = read_number(directory, files->memory_used, "");
    struct text statistics = read_file(directory, "memory.stat");
    for (const char *const *key = files->cache_keys; *key; key++)
        used -= min_uint64(used, parse_number(find_value(text_get(&statistics), *key)));
    text_free(&statistics);
    state->available_bytes = min_uint64(state->available_bytes, limit - min_uint64(limit, used));
}

/* Returns whether this cgroup counts its kills. */
static bool read_kills(const char *directory, const struct cgroup_version *files,
                       struct machine_state *state)
{
    struct text content = read_file(directory, files->memory_events);
    const char *kills = find_value(text_get(&content), "oom_kill ");
    bool counts = kills;
    if (counts)
        state->kills = parse_number(kills);
    text_free(&content);
    return counts;
}

/* Every ancestor limits a cgroup too. A container may see only its own, as the topmost one. The
 * kills are those of the innermost cgroup that counts them, because the others include
 * neighbours. */
static void apply_hierarchy(const char *root, const char *controllers, char *path,
                            struct machine_state *state)
{
    const struct cgroup_version *files = *controllers ? &first_version : &second_version;
    bool has_kills = false;
    for (char *end = path + strlen(path); end; end = strrchr(path, '/')) {
        struct text directory = {0}, accounting = {0};
        *end = '\0';
        text_append(&directory, "%s/sys/fs/cgroup/%s%s", root, controllers, path);
        text_append(&accounting, "%s/sys/fs/cgroup/cpuacct%s", root, path);
        apply_quota(directory.data, accounting.data, files, state);
        apply_memory_limits(directory.data, files, state);
        has_kills = has_kills || read_kills(directory.data, files, state);
        text_free(&accounting);
        text_free(&directory);
    }
}

/* Each line is NUMBER:CONTROLLERS:PATH. Only version 1 names its controllers. */
static void apply_cgroups(const char *root, struct machine_state *state)
{
    struct text content = read_file(root, "proc/self/cgroup");
    for (char *rest = content.data; rest && *rest;) {
        char *line = strsep(&rest, "\n");
        strsep(&line, ":");
        const char *controllers = strsep(&line, ":");
        if (line && (!*controllers || strstr(controllers, "cpu") || strstr(controllers, "memory")))
            apply_hierarchy(root, controllers, line, state);
    }
    text_free(&content);
}

/* ---- the machine ----------------------------------------------------------------------------- */

static void add_processor(char *line, const cpu_set_t *allowed, struct machine_state *state)
{
    enum { NICE = 1, IDLE = 3, FIELDS = 8 };
    if (strncmp(line, "cpu", strlen("cpu")) != 0 || line[strlen("cpu")] == ' ')
        return;
    unsigned long number = strtoul(line + strlen("cpu"), &line, 10);
    if (number >= CPU_SETSIZE || !CPU_ISSET(number, allowed))
        return;
    state->processors++;
    for (int field = 0; field < FIELDS; field++) {
        uint64_t ticks = strtoull(line, &line, 10);
        state->ticks += ticks;
        state->idle_ticks += field == IDLE ? ticks : 0;
        state->nice_ticks += field == NICE ? ticks : 0;
    }
}

static bool has_low_priority(const char *root)
{
    struct machine_usage usage = {0};
    struct text directory = {0};
    text_append(&directory, "%s/proc/self", root);
    add_process(directory.data, &usage);
    text_free(&directory);
    return usage.has_low_priority;
}

struct machine_state machine_read(const char *root)
{
    struct machine_state state = {0};
    cpu_set_t allowed;
    if (*root || sched_getaffinity(0, sizeof(allowed), &allowed) < 0)
        memset(&allowed, 0xff, sizeof(allowed));
    struct text content = read_file(root, "proc/stat");
    for (char *rest = content.data; rest && *rest;)
        add_processor(strsep(&rest, "\n"), &allowed, &state);
    text_free(&content);
    state.millicores = 1000 * state.processors;
    state.has_low_priority = has_low_priority(root);
    state.queue_length = read_number(root, "proc/stat", "procs_running ") / (state.processors ?: 1);
    state.available_bytes = read_number(root, "proc/meminfo", "MemAvailable:") * 1024;
    state.kills = read_number(root, "proc/vmstat", "oom_kill ");
    apply_cgroups(root, &state);
    return state;
}

/* A counter may fall, as when a processor goes offline. */
static uint64_t find_growth(uint64_t before, uint64_t after)
{
    return after - min_uint64(before, after);
}

/* A process with a low priority gives way only within its own session or cgroup. Its time is
 * therefore spare only while few threads wait, and only if it cannot be one of ours. */
static uint64_t find_processor_percent(const struct machine_state *before,
                                       const struct machine_state *after)
{
    uint64_t ticks = find_growth(before->ticks, after->ticks);
    uint64_t idle = find_growth(before->idle_ticks, after->idle_ticks);
    if (after->queue_length < LONG_QUEUE && !after->has_low_priority)
        idle += find_growth(before->nice_ticks, after->nice_ticks);
    return ticks ? 100 - 100 * min_uint64(idle, ticks) / ticks : 0;
}

/* Work of every priority uses up a quota. The ticks of one processor serve as the clock. */
static uint64_t find_quota_percent(const struct machine_state *before,
                                   const struct machine_state *after)
{
    uint64_t periods = find_growth(before->periods, after->periods);
    uint64_t throttled = find_growth(before->throttled_periods, after->throttled_periods);
    if (100 * throttled > THROTTLED_PERCENT * periods)
        return 100;
    uint64_t elapsed_ns =
        find_growth(before->ticks, after->ticks) * find_tick_ns() / (after->processors ?: 1);
    uint64_t quota_ns = elapsed_ns / 1000 * after->millicores;
    uint64_t used_ns = min_uint64(find_growth(before->used_ns, after->used_ns), quota_ns);
    return 100 * used_ns / (quota_ns ?: 1);
}

unsigned machine_find_load_percent(const struct machine_state *before,
                                   const struct machine_state *after)
{
    return (unsigned)max_uint64(find_processor_percent(before, after),
                                find_quota_percent(before, after));
}

bool machine_was_saturated(const struct machine_state *before, const struct machine_state *after)
{
    return machine_find_load_percent(before, after) > MACHINE_SATURATED_PERCENT;
}

/* ---- processes ------------------------------------------------------------------------------- */

struct machine_usage machine_read_descendants(pid_t root)
{
    struct machine_usage usage = {0};
    struct proc_tree tree;
    proc_read_tree(&root, 1, &tree);
    for (size_t i = 0; i < tree.count; i++) {
        char directory[32];
        snprintf(directory, sizeof(directory), "/proc/%d", (int)tree.items[i].stat.pid);
        add_process(directory, &usage);
    }
    proc_tree_free(&tree);
    return usage;
}
