/* A simulated run has its logs in memory, and a real run has them in its directory. A file is read
 * as a whole, because its size is limited (log_file.h). */
#include "chaos/run/node_logs.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "chaos/check/log_search.h"
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/times.h"
#include "chaos/nemesis/nemesis.h"
#include "chaos/process/crash_reason.h"
#include "chaos/process/log_file.h"
#include "chaos/process/log_writer.h"
#include "chaos/process/new_errors.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/safe_path.h"

enum { COMMAND_LINES = 25, READ_BYTES = 32 * 1024 };

struct log {
    struct text name; /* relative to the run's directory */
    struct text content;
    struct text gap; /* It says why the content is incomplete. */
    bool is_shortened;
};

static void read_file(const struct report *report, struct log *log)
{
    char buffer[READ_BYTES];
    const char *name = text_get(&log->name);
    int fd = report->directory
                 ? safe_path_open_beneath(report->directory_fd, report->directory, name, NULL)
                 : -ENOENT;
    ssize_t length = 0;
    while (fd >= 0 && log->content.length <= LOG_FILE_MAX_BYTES &&
           (length = read(fd, buffer, sizeof(buffer))) > 0)
        text_append_bytes(&log->content, buffer, (size_t)length);
    if (fd < 0 || length != 0)
        text_append(&log->gap, "%s can't be read: %s", name,
                    strerror(fd < 0       ? -fd
                             : length < 0 ? errno
                                          : EFBIG));
    else
        log->is_shortened = log_file_describe_loss(fd, name, &log->gap);
    if (fd >= 0)
        close(fd);
}

/* A NUL byte would hide the rest of its line. */
static void replace_nul_bytes(struct log *log)
{
    for (size_t i = 0; i < log->content.length; i++)
        if (log->content.data[i] == '\0')
            log->content.data[i] = ' ';
}

/* `process` is the name of a sidecar process, or NULL for the node's command. */
static struct log read_log(const struct report *report, size_t node, const char *process)
{
    struct log log = {0};
    text_append(&log.name, "%s/%s%slog", report->experiment->cluster.nodes[node],
                process ? process : "", process ? "." : "");
    if (report->observed.log_texts)
        text_append_bytes(&log.content, text_get(&report->observed.log_texts[node]),
                          report->observed.log_texts[node].length);
    else
        read_file(report, &log);
    replace_nul_bytes(&log);
    return log;
}

static void free_log(struct log *log)
{
    text_free(&log->name);
    text_free(&log->content);
    text_free(&log->gap);
}

static size_t find_length_at(const struct report *report, size_t node, const struct log *log,
                             uint64_t at_ns)
{
    size_t end = log->content.length;
    /* The length of a real log is noted only once in each tick. */
    uint64_t until_ns =
        at_ns + (cluster_mode_of(report->options.mode)->has_simulated_time ? 0 : NEMESIS_TICK_NS);
    const struct nemesis_log *marks =
        report->observed.logs && !log->gap.length ? &report->observed.logs[node] : NULL;
    for (size_t i = marks ? marks->count : 0; i > 1 && marks->marks[i - 1].at_ns > until_ns; i--)
        if (marks->marks[i - 2].length < end)
            end = (size_t)marks->marks[i - 2].length;
    return end;
}

/* A program may exit some time after its panic. Output from before a restart belongs to another
 * process. */
static uint64_t find_crash_begin(const struct report *report, size_t node, uint64_t at_ns)
{
    uint64_t begin_ns = at_ns > TIMES_LAG_NS ? at_ns - TIMES_LAG_NS : 0;
    for (size_t i = 0; i < report->observed.record_count; i++) {
        const struct nemesis_record *record = &report->observed.records[i];
        if (step_starts_nodes(record->step->action) && node_set_has(record->nodes, node) &&
            record->began_ns > begin_ns + NEMESIS_TICK_NS && record->began_ns <= at_ns)
            begin_ns = record->began_ns - NEMESIS_TICK_NS;
    }
    return begin_ns;
}

bool node_logs_append_crash(const struct report *report, size_t node, uint64_t at_ns,
                            struct text *out)
{
    struct log log = read_log(report, node, NULL);
    struct text summary = {0};
    const char *content = text_get(&log.content);
    size_t end = find_length_at(report, node, &log, at_ns);
    size_t begin = find_length_at(report, node, &log, find_crash_begin(report, node, at_ns));
    if (cluster_type_of(report->experiment->cluster.network)->adopts_nodes)
        begin = 0; /* The lines of its log have no times. */
    const char *reason = crash_reason_find(content + begin, end - begin, &summary);
    size_t at = reason ? (size_t)(reason - content) : end;
    for (size_t lines = 0; at < end && lines < LOG_SEARCH_QUOTED_LINES; at++)
        lines += content[at] == '\n';
    if (at < end) {
        text_append(out, "  In %s, the crash begins with:\n", text_get(&log.name));
        log_search_quote(content, at, LOG_SEARCH_QUOTED_LINES, out);
    }
    text_free(&summary);
    free_log(&log);
    return at < end;
}

void node_logs_explain_exits(struct report *report, struct nemesis *nemesis, bool is_run_error)
{
    bool is_explained[EXPERIMENT_NODES_MAX] = {0};
    char *error = report->verdicts.run_error;
    for (size_t i = 0; i < report->observed.exit_count; i++) {
        size_t node = report->observed.exits[i].node;
        if (report->observed.exits[i].excused || is_explained[node])
            continue;
        struct log log = read_log(report, node, NULL);
        struct text reason = {0};
        text_append(&reason, "; its log says: ");
        if (crash_reason_find(text_get(&log.content), log.content.length, &reason)) {
            struct text message = {0};
            crash_reason_identify(text_get(&log.content), log.content.length, false, &message);
            nemesis_amend_exit(nemesis, i, text_get(&reason), text_get(&message));
            text_free(&message);
            if (is_run_error)
                snprintf(error + strlen(error), sizeof(report->verdicts.run_error) - strlen(error),
                         "%s", text_get(&reason));
        }
        is_explained[node] = true;
        is_run_error = false;
        text_free(&reason);
        free_log(&log);
    }
}

void node_logs_warn_of_dead_threads(struct report *report)
{
    const struct experiment_cluster *cluster = &report->experiment->cluster;
    node_set exited = 0;
    for (size_t i = 0; i < report->observed.exit_count; i++)
        exited |= node_set_of(report->observed.exits[i].node);
    for (size_t node = 0; node < cluster->node_count; node++) {
        if (node_set_has(exited, node))
            continue;
        struct log log = read_log(report, node, NULL);
        struct text message = {0};
        if (crash_reason_find_dead_thread(text_get(&log.content), log.content.length, &message))
            text_append(&report->verdicts.warnings,
                        "%s did not exit, but its log says that a thread has died: %s\n",
                        cluster->nodes[node], text_get(&message));
        text_free(&message);
        free_log(&log);
    }
}

void node_logs_append_tail(const struct report *report, size_t node, uint64_t at_ns,
                           struct text *out)
{
    struct log log = read_log(report, node, NULL);
    size_t end = find_length_at(report, node, &log, at_ns);
    if (end > 0)
        text_append(out, "  The last lines of %s at that time were:\n", text_get(&log.name));
    log_search_quote(text_get(&log.content), end, LOG_SEARCH_QUOTED_LINES, out);
    free_log(&log);
}

struct text node_logs_read_command(const struct report *report, const char *name)
{
    struct log log = {0};
    text_append(&log.name, "%s", name);
    read_file(report, &log);
    replace_nul_bytes(&log);
    text_free(&log.name);
    text_free(&log.gap);
    return log.content;
}

void node_logs_append_command_tail(const struct report *report, const char *name, struct text *out)
{
    struct text content = node_logs_read_command(report, name);
    if (content.length)
        text_append(out, "  The last lines of %s were:\n", name);
    log_search_quote(text_get(&content), content.length, COMMAND_LINES, out);
    text_free(&content);
}

/* Replaces a shortened log with the lines that matched as they arrived (log_writer.h). Returns the
 * number of lines that the log had kept. */
static size_t replace_with_matches(const struct report *report, struct log *log)
{
    size_t lines = 0;
    for (size_t i = 0; i < log->content.length; i++)
        lines += log->content.data[i] == '\n';
    text_append(&log->name, LOG_MATCHES_SUFFIX);
    text_clear(&log->content);
    text_clear(&log->gap);
    read_file(report, log);
    replace_nul_bytes(log);
    return lines;
}

/* Returns when a log was first seen with this length, or 0 if it never was. */
static uint64_t find_time_of(const struct nemesis_log *marks, size_t length)
{
    for (size_t i = 0; marks && i < marks->count; i++)
        if (marks->marks[i].length >= length)
            return marks->marks[i].at_ns;
    return 0;
}

/* `process` is 0 for the node's command, and counts its sidecar processes from 1. */
static const struct nemesis_log *find_marks(const struct observations *observed, size_t node,
                                            size_t process)
{
    if (process)
        return observed->sidecar_logs ? &observed->sidecar_logs[node][process - 1] : NULL;
    return observed->logs ? &observed->logs[node] : NULL;
}

void node_logs_search(const struct report *report, const char *pattern,
                      struct check_log_search *search)
{
    const struct experiment_cluster *cluster = &report->experiment->cluster;
    for (size_t node = 0; node < cluster->node_count; node++) {
        const struct experiment_launch *launch =
            cluster->launches ? &cluster->launches[node] : NULL;
        for (size_t i = 0; i <= (launch ? launch->also_count : 0); i++) {
            struct log log = read_log(report, node, i ? launch->also[i - 1].name : NULL);
            struct check_log_search own = {.node = node};
            bool has_offsets = !log.is_shortened;
            if (log.is_shortened)
                own.lines = replace_with_matches(report, &log);
            log_search_add(&own, pattern, text_get(&log.name), &log.content);
            if (own.gap.length == 0)
                text_append(&own.gap, "%s", text_get(&log.gap));
            if (own.matches && has_offsets)
                own.at_ns = find_time_of(find_marks(&report->observed, node, i), own.end);
            log_search_merge(search, &own);
            free_log(&log);
        }
    }
}

struct text node_logs_read_until(const struct report *report, size_t node, uint64_t since_ns,
                                 uint64_t until_ns, size_t *offset)
{
    struct log log = read_log(report, node, NULL);
    struct text part = {0};
    text_append_bytes(&part, text_get(&log.content), find_length_at(report, node, &log, until_ns));
    *offset =
        min_uint64(part.length, find_length_at(report, node, &log, since_ns - NEMESIS_TICK_NS));
    free_log(&log);
    return part;
}

void node_logs_append_new_errors(const struct report *report, size_t node, uint64_t since_ns,
                                 struct text *out)
{
    struct log log = read_log(report, node, NULL);
    new_errors_find(text_get(&log.content),
                    find_length_at(report, node, &log, since_ns - NEMESIS_TICK_NS), out);
    free_log(&log);
}

void node_logs_append_excerpt(const struct report *report, size_t node, uint64_t since_ns,
                              struct text *out)
{
    enum { EXCERPT_LINES = 60, EXCERPT_BYTES = 12000 };
    struct log log = read_log(report, node, NULL);
    const char *begin =
        text_get(&log.content) + find_length_at(report, node, &log, since_ns - NEMESIS_TICK_NS);
    size_t length = 0;
    for (size_t lines = 0; length < EXCERPT_BYTES && begin[length] && lines < EXCERPT_LINES;
         length++)
        lines += begin[length] == '\n';
    text_append(out, "%.*s%s", (int)length, begin, begin[length] ? "..." : "");
    free_log(&log);
}
