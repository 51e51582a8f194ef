#include "ctl/clock/survey.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "ctl/format/format.h"
#include "ctl/lib/clock_environment.h"
#include "proxy/base/plain.h"
#include "proxy/clock/clock_process.h"
#include "proxy/clock/clock_program.h"
#include "proxy/clock/clock_tracer.h"

static json_t *encode_process(pid_t pid, const struct clock_process *process)
{
    char *name = plain_copy(process->name, PLAIN_LINE);
    json_t *json =
        json_pack("{s:i, s:s, s:s?, s:s?, s:s?}", "pid", (int)pid, "name", name, "readings",
                  process->readings, "waits", process->waits, "why", process->why);
    free(name);
    return json;
}

void clock_survey_processes(json_t *clocks)
{
    json_t *by_page = json_object(), *clock;
    char page[PATH_MAX];
    size_t index;
    json_array_foreach(clocks, index, clock)
    {
        json_t *processes = json_array();
        if (realpath(json_text_at(clock, "page"), page))
            json_object_set_nocheck(by_page, page, processes);
        json_object_set_new(clock, "processes", processes);
    }
    DIR *all = json_object_size(by_page) ? opendir("/proc") : NULL;
    for (const struct dirent *entry; all && (entry = readdir(all));) {
        struct clock_process process;
        pid_t pid = (pid_t)strtol(entry->d_name, NULL, 10);
        if (pid > 0 && clock_process_inspect(pid, &process) &&
            json_object_get(by_page, process.page))
            json_array_append_new(json_object_get(by_page, process.page),
                                  encode_process(pid, &process));
    }
    if (all)
        closedir(all);
    json_decref(by_page);
}

int clock_survey_main(void)
{
    int64_t ahead_ns = clock_program_measure();
    return write(STDOUT_FILENO, &ahead_ns, sizeof(ahead_ns)) != sizeof(ahead_ns);
}

static _Noreturn void become_probe(json_t *clock, int report)
{
    struct session session = {0};
    struct clock_launch launch;
    if (dup2(report, STDOUT_FILENO) == STDOUT_FILENO &&
        clock_environment_prepare(&session, clock, "/proc/self/exe", false, true, &launch) == 0) {
        (void)clock_tracer_join(launch.tracer, true);
        execl("/proc/self/exe", "severctl", CLOCK_SURVEY_ARGUMENT, (char *)NULL);
    }
    _exit(1);
}

static void measure(json_t *clock)
{
    int report[2];
    int64_t ahead_ns;
    if (pipe2(report, O_CLOEXEC))
        return;
    pid_t probe = fork();
    if (probe == 0)
        become_probe(clock, report[1]);
    close(report[1]);
    if (read(report[0], &ahead_ns, sizeof(ahead_ns)) == sizeof(ahead_ns))
        json_object_set_new(clock, "measured_ns", json_integer(ahead_ns));
    close(report[0]);
    if (probe > 0)
        waitpid(probe, NULL, 0);
}

void clock_survey_measure(json_t *clocks)
{
    json_t *clock;
    size_t index;
    json_array_foreach(clocks, index, clock)
    {
        if (format_clock_is_shifted(clock) || json_array_size(json_object_get(clock, "processes")))
            measure(clock);
    }
}
