/* `sever report` rebuilds a run's HTML report, and `sever diff` compares two runs. */
#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/page/page.h"
#include "chaos/report/report.h"
#include "chaos/run/commands.h"

enum { FILE_MAX = 1 << 30 };

static void print_usage(FILE *out)
{
    fprintf(out, "usage: sever report RUN-DIR...\n\n"
                 "Rebuilds report.html in each run directory from its journal.json,\n"
                 "history.jsonl and node logs.\n\n"
                 "exit status: 0 success, 2 error\n");
}

static int read_beneath(const char *folder, const char *name, char **content, size_t *length,
                        struct error *error)
{
    struct text path = {0};
    text_append(&path, "%s/%s", folder, name);
    int code = command_read_file(text_get(&path), FILE_MAX, content, length, error);
    text_free(&path);
    return code;
}

struct run {
    json_t *journal;
    char *history; /* NULL: it has none */
    size_t length;
};

static int read_run(const char *path, struct run *run, struct error *error)
{
    char *journal = NULL;
    size_t length;
    json_error_t cause;
    struct text history = {0};
    int code = read_beneath(path, "journal.json", &journal, &length, error);
    run->journal = code < 0 ? NULL : json_loadb(journal, length, 0, &cause);
    if (code == 0 && !run->journal)
        code = error_set_at(error, -EINVAL, path, "journal.json:%d: %s", cause.line, cause.text);
    text_append(&history, "%s/history.jsonl", path);
    if (code == 0 && access(text_get(&history), F_OK) == 0)
        code = read_beneath(path, "history.jsonl", &run->history, &run->length, error);
    text_free(&history);
    free(journal);
    return code;
}

static void free_run(struct run *run)
{
    json_decref(run->journal);
    free(run->history);
}

static int make_page(const char *path, struct error *error)
{
    struct run run = {0};
    int folder = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (folder < 0)
        return error_set_at(error, -errno, path, "cannot open the directory: %s", strerror(errno));
    int code = read_run(path, &run, error);
    if (code == 0)
        code = report_make_page(folder, path, run.journal, run.history ? run.history : "",
                                run.length, error);
    free_run(&run);
    close(folder);
    return code;
}

int report_command(int argc, char **argv)
{
    enum report_outcome outcome = REPORT_PASS;
    bool help = argc > 1 && (strcmp(argv[1], "--help") == 0 || strcmp(argv[1], "-h") == 0);
    if (argc < 2 || help) {
        print_usage(help ? stdout : stderr);
        return help ? REPORT_PASS : REPORT_CANNOT_RUN;
    }
    for (int i = 1; i < argc; i++) {
        struct error error = {0};
        if (make_page(argv[i], &error) < 0) {
            command_print_error(&error);
            outcome = REPORT_CANNOT_RUN;
        } else {
            command_print_line(stdout, "%s/report.html", argv[i]);
        }
    }
    return (int)command_end_output(outcome);
}

int diff_command(int argc, char **argv)
{
    struct run runs[2] = {{0}};
    struct page_run compared[2] = {{0}};
    struct text out = {0};
    struct error error = {0};
    if (argc != 3 || argv[1][0] == '-') {
        bool help = argc == 2 && strcmp(argv[1], "--help") == 0;
        fprintf(help ? stdout : stderr,
                "usage: sever diff RUN-DIR RUN-DIR\n\n"
                "Compares the verdicts, throughput and latency of two runs. A '*' marks each\n"
                "row that differs.\n\n"
                "exit status: 0 success, 2 error\n");
        return help ? REPORT_PASS : REPORT_CANNOT_RUN;
    }
    int code = 0;
    for (size_t i = 0; i < 2 && code == 0; i++) {
        code = read_run(argv[i + 1], &runs[i], &error);
        compared[i] = (struct page_run){runs[i].journal, runs[i].history ? runs[i].history : "",
                                        runs[i].length};
    }
    if (code == 0)
        code = page_compare(compared, &out, &error);
    if (code < 0)
        command_print_error(&error);
    for (const char *line = text_get(&out); *line; line += strcspn(line, "\n") + 1)
        command_print_line(stdout, "%.*s", (int)strcspn(line, "\n"), line);
    text_free(&out);
    free_run(&runs[0]);
    free_run(&runs[1]);
    return (int)command_end_output(code < 0 ? REPORT_CANNOT_RUN : REPORT_PASS);
}
