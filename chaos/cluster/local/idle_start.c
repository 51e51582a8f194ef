/* Ends the start of a closed cluster that waits for a blocked server. It may repeat its attempt for
 * ever, or a file watcher such as nodemon may have outlived its application. Unlike a build or a
 * slow server, such a cluster does nothing new, and mostly sleeps. */
#include <errno.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>

#include "chaos/cluster/local/activity.h"
#include "chaos/cluster/local/localhost_internal.h"
#include "chaos/localhost/launcher.h"
#include "chaos/process/reach.h"
#include "proxy/base/kernel_file.h"
#include "proxy/base/monotonic.h"

#define SAMPLE_NS (100 * NS_PER_MS)
enum { IDLE_LIMIT_S = 10 };
enum { BUSY_SAMPLES = 20 }; /* A loop that sleeps is rarely awake this often in a row. */

/* On a busy machine, a thread that computes may get little processor time, but it never sleeps. */
static bool has_awake_thread(pid_t pid)
{
    char pattern[64], text[1024];
    glob_t threads = {0};
    bool is_awake = false;
    snprintf(pattern, sizeof(pattern), "/proc/%d/task/*/stat", (int)pid);
    glob(pattern, GLOB_NOSORT, NULL, &threads);
    for (size_t i = 0; !is_awake && i < threads.gl_pathc; i++) {
        struct proc_stat stat;
        is_awake =
            proc_parse_stat(kernel_file_read(threads.gl_pathv[i], text, sizeof(text)), &stat) &&
            (stat.state == 'R' || stat.state == 'D');
    }
    globfree(&threads);
    return is_awake;
}

static bool is_awake(struct census *census)
{
    struct census_process *processes;
    size_t count = census_list_processes(census, &processes);
    bool is = false;
    for (size_t i = 0; !is && i < count; i++)
        is = has_awake_thread(processes[i].stat.pid);
    free(processes);
    return is;
}

int localhost_check_idle_start(struct real_cluster *cluster, struct error *error)
{
    struct localhost *self = localhost_of(cluster);
    struct localhost_idleness *idleness = &self->idleness;
    uint64_t now_ns = monotonic_now_ns();
    if (self->section->states_ready_limit || now_ns < idleness->sampled_ns + SAMPLE_NS ||
        !reach_has_refused())
        return 0;
    if (!idleness->activity) {
        idleness->activity = activity_create(cluster);
        idleness->since_ns = now_ns;
    }
    idleness->sampled_ns = now_ns;
    idleness->awake_samples = is_awake(self->census) ? idleness->awake_samples + 1 : 0;
    if (activity_is_starting(idleness->activity, SAMPLE_NS) ||
        idleness->awake_samples >= BUSY_SAMPLES)
        idleness->since_ns = now_ns;
    if (now_ns - idleness->since_ns < IDLE_LIMIT_S * NS_PER_S)
        return 0;
    return error_set(error, -EPERM, "it has been idle for %d s, and a server has opened no port",
                     IDLE_LIMIT_S);
}
