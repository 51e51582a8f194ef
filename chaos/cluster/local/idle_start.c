/* Ends the start of a closed cluster that has given up on a server without exiting. A file watcher
 * such as nodemon outlives its application, and only its idleness distinguishes it from a build. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/cluster/local/localhost_internal.h"
#include "chaos/localhost/launcher.h"
#include "chaos/process/reach.h"
#include "proxy/base/kernel_file.h"
#include "proxy/base/monotonic.h"

#define IDLE_CPU_NS (100 * NS_PER_MS) /* Timers may use this much in the meantime. */
enum { IDLE_LIMIT_S = 20 };

static uint64_t read_cpu_ns(pid_t pid)
{
    char path[64], text[1024];
    uint64_t user, system;
    snprintf(path, sizeof(path), "/proc/%d/stat", (int)pid);
    const char *fields = strrchr(kernel_file_read(path, text, sizeof(text)), ')') ?: "";
    if (sscanf(fields, ") %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %" SCNu64 " %" SCNu64, &user,
               &system) != 2)
        return 0;
    return (user + system) * NS_PER_S / (uint64_t)sysconf(_SC_CLK_TCK);
}

static struct localhost_activity measure(struct census *census)
{
    struct localhost_activity activity = {.at_ns = monotonic_now_ns()};
    struct census_process *processes;
    size_t count = census_list_processes(census, &processes);
    for (size_t i = 0; i < count; i++) {
        activity.pid_sum += (uint64_t)processes[i].stat.pid;
        activity.cpu_ns += read_cpu_ns(processes[i].stat.pid);
    }
    free(processes);
    return activity;
}

int localhost_check_idle_start(struct real_cluster *cluster, struct error *error)
{
    struct localhost *self = localhost_of(cluster);
    struct localhost_activity *last = &self->activity;
    if (self->view.changed_ns || !reach_has_refused())
        return 0;
    struct localhost_activity now = measure(self->census);
    if (!last->at_ns || now.pid_sum != last->pid_sum || now.cpu_ns > last->cpu_ns + IDLE_CPU_NS)
        *last = now;
    if (now.at_ns - last->at_ns < IDLE_LIMIT_S * NS_PER_S)
        return 0;
    return error_set(error, -EPERM, "it has been idle for %d s, and has opened no port",
                     IDLE_LIMIT_S);
}
