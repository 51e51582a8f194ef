#include "chaos/run/sim/logs.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "chaos/experiment/experiment.h"

static void add_mark(struct nemesis_log *log, uint64_t at_ns, uint64_t length)
{
    if (log->count == 0 || log->marks[log->count - 1].at_ns != at_ns) {
        log->marks = memory_resize(log->marks, log->count + 1, sizeof(*log->marks));
        log->marks[log->count++].at_ns = at_ns;
    }
    log->marks[log->count - 1].length = length;
}

void run_sim_logs_add(struct sim_logs *logs, size_t node, uint64_t at_ns, const char *line)
{
    text_append(&logs->lines[node], "%s\n", line);
    add_mark(&logs->marks[node], at_ns, logs->lines[node].length);
}

/* Moves the first mark to the start of the workload, as in a real run. */
static void begin_at(struct nemesis_log *log, uint64_t start_ns)
{
    struct nemesis_log all = *log;
    uint64_t length = 0;
    size_t before = 0;
    for (; before < all.count && all.marks[before].at_ns <= start_ns; before++)
        length = all.marks[before].length;
    *log = (struct nemesis_log){0};
    add_mark(log, start_ns, length);
    for (size_t i = before; i < all.count; i++)
        add_mark(log, all.marks[i].at_ns, all.marks[i].length);
    free(all.marks);
}

[[nodiscard]]
static int write_log(const struct report *report, const char *node, const struct text *lines,
                     struct error *error)
{
    struct text name = {0};
    int code = mkdirat(report->directory_fd, node, 0755) < 0 && errno != EEXIST ? -errno : 0;
    if (code < 0)
        return error_set_at(error, code, node, "can't be created: %s", strerror(-code));
    text_append(&name, "%s/log", node);
    code = report_write_file(report, text_get(&name), lines, error);
    text_free(&name);
    return code;
}

int run_sim_logs_write(struct sim_logs *logs, struct report *report, struct error *error)
{
    const struct experiment_cluster *cluster = &report->experiment->cluster;
    int code = 0;
    for (size_t i = 0; i < cluster->node_count && code == 0; i++) {
        begin_at(&logs->marks[i], report->observed.start_ns);
        code = write_log(report, cluster->nodes[i], &logs->lines[i], error);
    }
    report->observed.logs = code == 0 ? logs->marks : NULL;
    return code;
}

void run_sim_logs_free(struct sim_logs *logs)
{
    for (size_t i = 0; i < EXPERIMENT_NODES_MAX; i++) {
        text_free(&logs->lines[i]);
        free(logs->marks[i].marks);
    }
}
