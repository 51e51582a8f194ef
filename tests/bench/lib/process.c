#include "tests/bench/lib/process.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tests/bench/lib/load.h"

/* Reads a file in /proc/PID. Returns false if the process has ended. */
static bool read_file(const char *pid, const char *name, char *text, size_t size)
{
    char path[64];
    snprintf(path, sizeof(path), "/proc/%.16s/%s", pid, name);
    FILE *file = fopen(path, "r");
    if (!file)
        return false;
    size_t length = fread(text, 1, size - 1, file);
    text[length] = '\0';
    fclose(file);
    return length > 0;
}

struct process_stat {
    pid_t pid, parent;
    uint64_t ticks;
};

static bool read_stat(const char *pid, struct process_stat *stat)
{
    char text[1024];
    if (!read_file(pid, "stat", text, sizeof(text)))
        return false;
    char *at = strrchr(text, ')'); /* The process name may contain any character. */
    if (!at || strlen(at) < 4)
        return false;
    at += 3; /* Skip ") S". Field 4 is the parent, and fields 14 and 15 are the CPU times. */
    stat->pid = (pid_t)strtol(pid, NULL, 10);
    stat->parent = (pid_t)strtol(at, &at, 10);
    for (int field = 5; field < 14; field++)
        strtol(at, &at, 10);
    stat->ticks = strtoull(at, &at, 10);
    stat->ticks += strtoull(at, &at, 10);
    return true;
}

static bool is_in_family(struct process_stat stat, pid_t head)
{
    char parent[16];
    while (stat.pid != head) {
        snprintf(parent, sizeof(parent), "%d", (int)stat.parent);
        if (!read_stat(parent, &stat))
            return false;
    }
    return true;
}

typedef void (*visit_fn)(const char *name, const struct process_stat *stat, uint64_t *sum);

static uint64_t sum_family(pid_t pid, visit_fn visit)
{
    uint64_t sum = 0;
    bool found = false;
    DIR *directory = opendir("/proc");
    if (!directory)
        load_fail("/proc");
    for (struct dirent *entry; (entry = readdir(directory));) {
        struct process_stat stat;
        if (entry->d_name[0] < '0' || entry->d_name[0] > '9' || !read_stat(entry->d_name, &stat) ||
            !is_in_family(stat, pid))
            continue;
        found = found || stat.pid == pid;
        visit(entry->d_name, &stat, &sum);
    }
    closedir(directory);
    errno = 0;
    if (!found)
        load_fail("the proxy is gone");
    return sum;
}

static void add_ticks(const char *name, const struct process_stat *stat, uint64_t *sum)
{
    (void)name;
    *sum += stat->ticks;
}

/* Returns a size from a file that has lines such as "Pss: 12 kB". */
static uint64_t read_size(const char *pid, const char *name, const char *label)
{
    char text[4096];
    const char *line = read_file(pid, name, text, sizeof(text)) ? strstr(text, label) : NULL;
    return line ? strtoull(line + strlen(label), NULL, 10) * 1024 : 0;
}

static void add_memory(const char *name, const struct process_stat *stat, uint64_t *sum)
{
    (void)stat;
    *sum += read_size(name, "smaps_rollup", "\nPss:");
}

static void add_peak(const char *name, const struct process_stat *stat, uint64_t *sum)
{
    (void)stat;
    *sum += read_size(name, "status", "\nVmHWM:");
}

double process_cpu_seconds(pid_t pid)
{
    return pid ? (double)sum_family(pid, add_ticks) / (double)sysconf(_SC_CLK_TCK) : 0.0;
}

uint64_t process_private_bytes(pid_t pid)
{
    return pid ? sum_family(pid, add_memory) : 0;
}

uint64_t process_peak_bytes(pid_t pid)
{
    return pid ? sum_family(pid, add_peak) : 0;
}
