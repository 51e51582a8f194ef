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

/* The result is empty if the file cannot be read. */
static struct text read_file(const char *directory, const char *name)
{
    struct text path = {0}, content = {0};
    text_append(&path, "%s/%s", directory, name);
    text_file_read(text_get(&path), FILE_MAX, &content, NULL);
    text_free(&path);
    return content;
}

/* Returns the number after `key`, or 0 if there is none, as for "max" or -1. An empty key selects
 * the start of the file. */
static uint64_t read_number(const char *directory, const char *name, const char *key)
{
    struct text content = read_file(directory, name);
    const char *place = strstr(text_get(&content), key);
    long long value = place ? strtoll(place + strlen(key), NULL, 10) : 0;
    text_free(&content);
    return value > 0 ? (uint64_t)value : 0;
}

/* ---- cgroups --------------------------------------------------------------------------------- */

static const struct cgroup_version {
    const char *quota, *period, *period_key, *memory_limit, *memory_used, *cache_key;
} first_version = {"cpu.cfs_quota_us",      "cpu.cfs_period_us",     "",
                   "memory.limit_in_bytes", "memory.usage_in_bytes", "total_inactive_file "},
  second_version = {"cpu.max", "cpu.max", " ", "memory.max", "memory.current", "inactive_file "};

static void apply_limits(const char *directory, const struct cgroup_version *files,
                         struct machine_state *state)
{
    uint64_t quota = read_number(directory, files->quota, "");
    uint64_t period = quota ? read_number(directory, files->period, files->period_key) : 0;
    if (period && quota * 1000 / period < state->millicores) {
        state->millicores = quota * 1000 / period;
        state->periods = read_number(directory, "cpu.stat", "nr_periods ");
        state->throttled_periods = read_number(directory, "cpu.stat", "nr_throttled ");
    }
    uint64_t limit = read_number(directory, files->memory_limit, "");
    if (!limit)
        return;
    uint64_t used = read_number(directory, files->memory_used, "");
    used -= min_uint64(used, read_number(directory, "memory.stat", files->cache_key));
    state->available_bytes = min_uint64(state->available_bytes, limit - min_uint64(limit, used));
}

/* Every ancestor limits a cgroup too. A container may see only its own, as the topmost one. */
static void apply_hierarchy(const char *root, const char *controllers, char *path,
                            struct machine_state *state)
{
    for (char *end = path + strlen(path); end; end = strrchr(path, '/')) {
        struct text directory = {0};
        *end = '\0';
        text_append(&directory, "%s/sys/fs/cgroup/%s%s", root, controllers, path);
        apply_limits(text_get(&directory), *controllers ? &first_version : &second_version, state);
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
    state->millicores += 1000;
    for (int field = 0; field < FIELDS; field++) {
        uint64_t ticks = strtoull(line, &line, 10);
        state->ticks += ticks;
        state->idle_ticks += field == IDLE ? ticks : 0;
        state->nice_ticks += field == NICE ? ticks : 0;
    }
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
    state.queue_length =
        read_number(root, "proc/stat", "\nprocs_running ") * 1000 / (state.millicores ?: 1000);
    state.available_bytes = read_number(root, "proc/meminfo", "MemAvailable:") * 1024;
    state.kills = read_number(root, "proc/vmstat", "\noom_kill ");
    apply_cgroups(root, &state);
    return state;
}

/* A counter may fall, as when a processor goes offline. */
static uint64_t find_growth(uint64_t before, uint64_t after)
{
    return after - min_uint64(before, after);
}

/* A process with a low priority gives way only within its own session or cgroup. Its time is
 * therefore spare only while few threads wait. */
unsigned machine_find_load_percent(const struct machine_state *before,
                                   const struct machine_state *after)
{
    uint64_t ticks = find_growth(before->ticks, after->ticks);
    uint64_t idle = find_growth(before->idle_ticks, after->idle_ticks);
    if (after->queue_length < LONG_QUEUE)
        idle += find_growth(before->nice_ticks, after->nice_ticks);
    uint64_t periods = find_growth(before->periods, after->periods);
    uint64_t throttled = find_growth(before->throttled_periods, after->throttled_periods);
    if (100 * throttled > THROTTLED_PERCENT * periods)
        return 100;
    return ticks ? (unsigned)(100 - 100 * min_uint64(idle, ticks) / ticks) : 0;
}

bool machine_was_saturated(const struct machine_state *before, const struct machine_state *after)
{
    return machine_find_load_percent(before, after) > MACHINE_SATURATED_PERCENT;
}

/* ---- processes ------------------------------------------------------------------------------- */

/* The fields have their numbers in proc(5). The times include those of reaped children. */
static void add_process(pid_t pid, struct machine_usage *usage)
{
    enum { STATE = 3, FIRST_TIME = 14, LAST_TIME = 17, RESIDENT = 24 };
    char directory[32];
    snprintf(directory, sizeof(directory), "/proc/%d", (int)pid);
    struct text content = read_file(directory, "stat");
    char *rest = content.data ? strrchr(content.data, ')') : NULL;
    for (int field = STATE - 1; rest && field <= RESIDENT; field++) {
        uint64_t value = strtoull(strsep(&rest, " "), NULL, 10);
        if (field >= FIRST_TIME && field <= LAST_TIME)
            usage->processor_ns += value * (NS_PER_S / (uint64_t)sysconf(_SC_CLK_TCK));
        else if (field == RESIDENT)
            usage->resident_bytes += value * (uint64_t)sysconf(_SC_PAGESIZE);
    }
    text_free(&content);
}

struct machine_usage machine_read_descendants(pid_t root)
{
    struct machine_usage usage = {0};
    struct proc_tree tree;
    proc_read_tree(&root, 1, &tree);
    for (size_t i = 0; i < tree.count; i++)
        add_process(tree.items[i].stat.pid, &usage);
    proc_tree_free(&tree);
    return usage;
}
