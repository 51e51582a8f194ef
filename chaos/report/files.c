/* Writes the files of a run into its directory, and reads what the HTML report needs from there. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/history/file.h"
#include "chaos/report/html/html.h"
#include "chaos/report/html/summary.h"
#include "chaos/report/json_fields.h"
#include "chaos/report/power_losses.h"
#include "chaos/report/render.h"
#include "chaos/report/report.h"
#include "chaos/report/upgrade.h"
#include "proxy/base/safe_path.h"
#include "proxy/base/secret.h"
#include "proxy/base/text_file.h"

static const char *const verdict_files[] = {"junit.xml", "report.txt", "journal.json",
                                            "report.html"};
enum { VERDICT_FILES = sizeof(verdict_files) / sizeof(verdict_files[0]) };

/* Replaces the file atomically. */
[[nodiscard]]
static int replace_file(int directory_fd, const char *directory, const char *name,
                        const struct text *content, struct error *error)
{
    struct text path = {0}, fresh = {0};
    text_append(&fresh, "%s.new", name);
    unlinkat(directory_fd, text_get(&fresh), 0); /* it could be a hard link or a FIFO */
    errno = 0;
    int code = 0;
    int fd = openat(directory_fd, text_get(&fresh), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
    FILE *file = fd < 0 ? NULL : fdopen(fd, "w");
    if (!file || fwrite(text_get(content), 1, content->length, file) != content->length)
        code = errno ? -errno : -EIO;
    if (file && fclose(file) != 0 && code == 0)
        code = -errno;
    if (code == 0 && renameat(directory_fd, text_get(&fresh), directory_fd, name) != 0)
        code = -errno;
    if (code < 0) {
        unlinkat(directory_fd, text_get(&fresh), 0);
        text_append(&path, "%s/%s", directory, name);
        error_set_at(error, code, text_get(&path), "can't be written: %s", strerror(-code));
    }
    text_free(&path);
    text_free(&fresh);
    return code;
}

/* An experiment must still run, so it has references instead (chaos/draft/secrets.h). A binary file
 * only passes from a run to its parent. */
static bool is_masked(const char *name)
{
    const char *extension = strrchr(name, '.') ?: "";
    return strcmp(extension, ".yaml") != 0 && strcmp(extension, ".bin") != 0;
}

[[nodiscard]]
static int write_into(int directory_fd, const char *directory, const char *name,
                      const struct text *content, struct error *error)
{
    if (!is_masked(name))
        return replace_file(directory_fd, directory, name, content, error);
    struct text masked = {.data = secret_copy_masked(text_get(content), content->length),
                          .length = content->length};
    int code = replace_file(directory_fd, directory, name, &masked, error);
    text_free(&masked);
    return code;
}

int report_write_file(const struct report *report, const char *name, const struct text *content,
                      struct error *error)
{
    return write_into(report->directory_fd, report->directory, name, content, error);
}

/* Consumes the reference to `value`. The flags are those of json_dumps. */
static void append_json(json_t *value, size_t flags, struct text *out)
{
    char *json = json_dumps(value, flags);
    text_append(out, "%s\n", json ? json : "{}");
    free(json);
    json_decref(value);
}

int report_write_history(const struct report *report, struct error *error)
{
    struct text history = {0}, logs = {0};
    int code = 0;
    if (report->observed.history) {
        history_write(report->observed.history, &history);
        code = report_write_file(report, "history.jsonl", &history, error);
    }
    if (report->observed.probes && report->observed.probes != report->observed.history &&
        code == 0) {
        text_clear(&history);
        history_write(report->observed.probes, &history);
        code = report_write_file(report, "probes.jsonl", &history, error);
    }
    if (report->observed.responses.length && code == 0)
        code = report_write_file(report, "responses.log", &report->observed.responses, error);
    if (report->observed.logs && code == 0) {
        append_json(report_logs_json(report), JSON_COMPACT, &logs);
        code = report_write_file(report, "logs.json", &logs, error);
    }
    text_free(&history);
    text_free(&logs);
    return code;
}

int report_write_journal(const struct report *report, const struct run_result *result,
                         json_t *journal, struct error *error)
{
    struct text text = {0};
    json_object_set_new(journal, "verdict", run_result_encode(result));
    append_json(json_incref(journal), JSON_INDENT(1) | JSON_REAL_PRECISION(9), &text);
    int code = report_write_file(report, "journal.json", &text, error);
    text_free(&text);
    return code;
}

int report_write_files(const struct report *report, const struct run_result *result,
                       json_t *journal, const char *event_log, struct error *error)
{
    struct text texts[2] = {0};
    int code = 0;
    render_junit(result, &texts[0]);
    text_append(&texts[1], "%s\n", event_log);
    render_text(result, &texts[1]);
    for (size_t i = 0; i < 2; i++) {
        int written = report_write_file(report, verdict_files[i], &texts[i], code ? NULL : error);
        code = code ? code : written;
        text_free(&texts[i]);
    }
    int written = report_write_journal(report, result, journal, code ? NULL : error);
    return code ? code : written;
}

/* A damaged history is reported by whoever reads it for its own sake. */
static void upgrade(int directory_fd, const char *directory, json_t *journal)
{
    struct history history = {0};
    if (upgrade_needs_history(journal) &&
        report_read_history(directory_fd, directory, &history, &(struct error){0}) < 0) {
        history_free(&history);
        history = (struct history){0};
    }
    upgrade_journal(journal, &history);
    history_free(&history);
}

int report_read_journal(int directory_fd, const char *directory, json_t **journal,
                        struct error *error)
{
    struct text text = {0};
    json_error_t cause;
    int code = text_file_read_beneath(directory_fd, directory, "journal.json", REPORT_FILE_MAX,
                                      &text, error);
    if (code == 0 && !(*journal = json_loadb(text_get(&text), text.length, 0, &cause)))
        code =
            error_set_at(error, -EINVAL, directory, "journal.json:%d: %s", cause.line, cause.text);
    if (code == 0)
        upgrade(directory_fd, directory, *journal);
    text_free(&text);
    return code;
}

[[nodiscard]]
static int read_history(int directory_fd, const char *directory, const char *name,
                        struct history *history, struct error *error)
{
    struct text text = {0};
    int code = text_file_read_beneath(directory_fd, directory, name, REPORT_FILE_MAX, &text, error);
    if (code == 0)
        code = history_read_run(text_get(&text), text.length, name, history, error);
    text_free(&text);
    return code == -ENOENT ? 0 : code;
}

int report_read_history(int directory_fd, const char *directory, struct history *history,
                        struct error *error)
{
    return read_history(directory_fd, directory, "history.jsonl", history, error);
}

void report_remove_verdict(const struct report *report)
{
    for (size_t i = 0; i < VERDICT_FILES; i++)
        unlinkat(report->directory_fd, verdict_files[i], 0);
    unlinkat(report->directory_fd, "probes.html", 0);
    unlinkat(report->directory_fd, "index.html", 0);
}

/* ---- the HTML report ------------------------------------------------------------------------- */

/* Reads as many of the part's bytes as the file has. */
static void read_part(int fd, struct html_part *part)
{
    size_t length = (size_t)(part->end - part->begin);
    part->text = memory_allocate(length + 1);
    ssize_t n = pread(fd, part->text, length, (off_t)part->begin);
    part->end = part->begin + (n > 0 ? (uint64_t)n : 0);
}

/* Reads what the HTML report shows of the log of "n1" or "n1/sentinel". It may be missing. */
[[nodiscard]]
static int read_log(int directory_fd, const char *directory, double focus, struct html_log *log,
                    struct error *error)
{
    struct text path = {0};
    struct html_part parts[HTML_PARTS_MAX];
    text_append(&path, "%s%clog", log->node, strchr(log->node, '/') ? '.' : '/');
    int fd = safe_path_open_beneath(directory_fd, directory, text_get(&path), error);
    text_free(&path);
    if (fd < 0)
        return fd == -ENOENT ? 0 : fd;
    off_t size = lseek(fd, 0, SEEK_END);
    log->part_count = size > 0 ? html_choose_parts(log->marks, (uint64_t)size, parts) : 0;
    log->part_count = html_add_focus(log->marks, focus, parts, log->part_count);
    for (size_t i = 0; i < log->part_count; i++)
        read_part(fd, &parts[i]);
    log->parts = memory_copy(parts, log->part_count, sizeof(*parts));
    close(fd);
    return 0;
}

static void free_logs(struct html_log *logs, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        for (size_t k = 0; k < logs[i].part_count; k++)
            free(logs[i].parts[k].text);
        free((void *)(uintptr_t)logs[i].parts);
    }
    free(logs);
}

/* Sets *value to NULL if the run has no such file. */
[[nodiscard]]
static int read_json(int directory_fd, const char *directory, const char *name, json_t **value,
                     struct error *error)
{
    json_error_t cause;
    int fd = safe_path_open_beneath(directory_fd, directory, name, error);
    *value = NULL;
    if (fd < 0)
        return fd == -ENOENT ? 0 : fd;
    *value = json_loadfd(fd, 0, &cause);
    close(fd);
    if (*value)
        return 0;
    char place[40];
    snprintf(place, sizeof(place), "%s:%d", name, cause.line);
    return error_set_at(error, -EINVAL, place, "%s", cause.text);
}

static void add_power_losses(int directory_fd, json_t *journal)
{
    json_t *losses = power_losses_read(directory_fd, number_of(journal, "history_origin_ns"));
    const json_t *failure = NULL, *interval = json_object_get(journal, "lost_write");
    json_t *guilty =
        power_losses_find_guilty(losses, json_object_get(journal, "verdict"), interval, &failure);
    int64_t violation_ns = (int64_t)number_of(json_object_get(failure, "violation"), "time_ns");
    if (power_loss_is_candidate(guilty, interval, violation_ns)) {
        struct text doubt = {0};
        power_loss_append_doubt(guilty, interval, "", &doubt);
        json_object_set_new(guilty, "doubt", json_string(text_get(&doubt)));
        text_free(&doubt);
    }
    if (guilty)
        json_object_set_new(guilty, "is_guilty", json_true());
    json_object_set_new(journal, "power_losses", losses);
}

[[nodiscard]]
static int make_html(int directory_fd, const char *directory, const json_t *journal,
                     const struct history *history, struct error *error)
{
    const json_t *nodes = json_object_get(json_object_get(journal, "experiment"), "nodes");
    const json_t *also = json_object_get(json_object_get(journal, "experiment"), "also");
    size_t node_count = json_array_size(nodes), count = node_count + json_array_size(also),
           there = 0;
    struct html_log *logs = memory_allocate_zeroed(count + 1, sizeof(*logs));
    struct text html = {0};
    double focus = html_failure_time(&(struct html_run){journal, history});
    json_t *marks, *lesson = NULL, *extended = json_deep_copy(journal);
    int code = read_json(directory_fd, directory, "logs.json", &marks, error);
    if (code == 0)
        code = read_json(directory_fd, directory, "lesson.json", &lesson, error);
    if (lesson)
        json_object_set_new(extended, "lesson", lesson);
    add_power_losses(directory_fd, extended);
    for (size_t i = 0; i < count && code == 0; i++) {
        const char *node = json_string_value(i < node_count ? json_array_get(nodes, i)
                                                            : json_array_get(also, i - node_count));
        if (!node || (i < node_count && strchr(node, '/')))
            continue;
        logs[there] = (struct html_log){.node = node, .marks = json_object_get(marks, node)};
        code = read_log(directory_fd, directory, focus, &logs[there], error);
        there += logs[there].part_count > 0;
    }
    if (code == 0)
        code = html_write(&(struct html_run){extended, history}, logs, there, &html, error);
    if (code == 0)
        code = write_into(directory_fd, directory, "report.html", &html, error);
    free_logs(logs, there);
    json_decref(marks);
    json_decref(extended);
    text_free(&html);
    return code;
}

int report_rebuild_html(int directory_fd, const char *directory, struct error *error)
{
    json_t *journal = NULL;
    struct history history = {0};
    int code = report_read_journal(directory_fd, directory, &journal, error);
    code = code < 0 ? code : report_read_history(directory_fd, directory, &history, error);
    code = code < 0 ? code : make_html(directory_fd, directory, journal, &history, error);
    json_decref(journal);
    history_free(&history);
    return code;
}

/* Draws the probes that ran beside a workload. The evidence refers to the workload's history. */
[[nodiscard]]
static int write_probes_html(const struct report *report, const json_t *original,
                             const struct history *probes, struct error *error)
{
    json_t *journal = json_deep_copy(original);
    struct text html = {0};
    json_t *item;
    size_t i;
    json_array_foreach(json_object_get(json_object_get(journal, "verdict"), "expectations"), i,
                       item) json_object_del(item, "evidence");
    json_object_set_new(json_object_get(journal, "experiment"), "workload", json_string("probes"));
    int code = html_write(&(struct html_run){journal, probes}, NULL, 0, &html, error);
    if (code == 0)
        code = report_write_file(report, "probes.html", &html, error);
    json_decref(journal);
    text_free(&html);
    return code;
}

static void link_seed(const struct report *report, const json_t *result, const json_t *seed,
                      json_t *links)
{
    char name[TEXT_DECIMAL_MAX], path[64];
    text_format_decimal(json_integer_value(seed), name);
    snprintf(path, sizeof(path), "seed-%s/report.html", name);
    if (faccessat(report->directory_fd, path, F_OK, 0) == 0)
        json_object_set_new(links, name, json_string(path));
    else if (json_equal(seed, json_object_get(result, "seed")) &&
             faccessat(report->directory_fd, "report.html", F_OK, 0) == 0)
        json_object_set_new(links, name, json_string("report.html"));
}

int report_write_search_page(const struct report *report, const json_t *result, struct error *error)
{
    const json_t *searched = json_object_get(result, "searched");
    const json_t *causes = json_object_get(searched, "distinct_causes");
    json_t *links = json_object();
    if (json_object_get(searched, "parts")) /* A merged search has no seeds in its directory. */
        json_object_update(links, json_object_get(searched, "links"));
    struct text html = {0};
    for (size_t i = 0; i < json_array_size(causes); i++) {
        const json_t *seeds = json_object_get(json_array_get(causes, i), "seeds");
        for (size_t k = 0; k < json_array_size(seeds); k++)
            link_seed(report, result, json_array_get(seeds, k), links);
    }
    html_write_search(&html, result, links);
    int code = report_write_file(report, "index.html", &html, error);
    json_decref(links);
    text_free(&html);
    return code;
}

int report_write_html(const struct report *report, const json_t *journal, struct error *error)
{
    const struct history *history = report->observed.history, *probes = report->observed.probes;
    struct history stored = {0}, stored_probes = {0};
    int fd = report->directory_fd, code = 0;
    if (!history) {
        code = report_read_history(fd, report->directory, &stored, error);
        code = code ?: read_history(fd, report->directory, "probes.jsonl", &stored_probes, error);
        history = &stored;
        probes = stored_probes.count ? &stored_probes : NULL;
    }
    code = code ?: make_html(fd, report->directory, journal, history, error);
    if (code == 0 && probes && probes != history)
        code = write_probes_html(report, journal, probes, error);
    if (code == 0 && json_object_get(json_object_get(journal, "verdict"), "searched"))
        code = report_write_search_page(report, json_object_get(journal, "verdict"), error);
    history_free(&stored);
    history_free(&stored_probes);
    return code;
}
