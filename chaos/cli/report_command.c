/* `sever report` rebuilds a run's HTML report, and `sever diff` compares two runs. */
#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "chaos/cli/commands.h"
#include "chaos/report/html/html.h"
#include "chaos/report/report.h"
#include "chaos/terminal/terminal.h"
#include "proxy/base/safe_path.h"

static const struct command_line report_line = {
    .usage = "usage: sever report RUN-DIR...\n\n"
             "Rebuilds report.html in each run directory from its journal.json,\n"
             "history.jsonl and node logs.\n",
    .notes = "exit status: 0 success, 2 error\n",
    .minimum = 1,
    .maximum = SIZE_MAX,
};

static const struct command_line diff_line = {
    .usage = "usage: sever diff RUN-DIR RUN-DIR\n\n"
             "Compares the verdicts, throughput and latency of two runs. A '*' marks each\n"
             "row that differs.\n",
    .notes = "exit status: 0 success, 2 error\n",
    .minimum = 2,
    .maximum = 2,
};

struct run {
    int directory_fd;
    json_t *journal;
    struct history history; /* empty if the run has none */
};

/* The caller frees the run, also after a failure. */
static int read_run(const char *path, struct run *run, struct error *error)
{
    *run = (struct run){.directory_fd = safe_path_find_directory(path, error)};
    if (run->directory_fd < 0)
        return run->directory_fd;
    int code = report_read_journal(run->directory_fd, path, &run->journal, error);
    return code < 0 ? code : report_read_history(run->directory_fd, path, &run->history, error);
}

static void free_run(struct run *run)
{
    if (run->directory_fd >= 0)
        close(run->directory_fd);
    json_decref(run->journal);
    history_free(&run->history);
}

static int rebuild_report(const char *path, struct error *error)
{
    int fd = safe_path_find_directory(path, error);
    if (fd < 0)
        return fd;
    int code = report_rebuild_html(fd, path, error);
    close(fd);
    return code;
}

int cli_report(int argc, char **argv)
{
    enum verdict_outcome outcome = VERDICT_PASS;
    struct option_words runs;
    struct error error = {0};
    int code = command_parse(&report_line, argc, argv, NULL, &runs, &error);
    if (code != 0)
        return command_stop(&report_line, code, &error);
    for (size_t i = 0; i < runs.operand_count; i++) {
        if (rebuild_report(runs.operands[i], &error) < 0) {
            terminal_print_error(&error);
            outcome = VERDICT_CANNOT_RUN;
        } else {
            terminal_print_line(stdout, "%s/report.html", runs.operands[i]);
        }
    }
    return (int)terminal_end_output(outcome);
}

int cli_diff(int argc, char **argv)
{
    struct run runs[2] = {{.directory_fd = -1}, {.directory_fd = -1}};
    struct html_run compared[2] = {{0}};
    struct text out = {0};
    struct error error = {0};
    struct option_words words;
    int code = command_parse(&diff_line, argc, argv, NULL, &words, &error);
    if (code != 0)
        return command_stop(&diff_line, code, &error);
    for (size_t i = 0; i < 2 && code == 0; i++) {
        code = read_run(words.operands[i], &runs[i], &error);
        compared[i] = (struct html_run){runs[i].journal, &runs[i].history};
    }
    if (code == 0)
        code = html_compare(compared, &out, &error);
    if (code < 0)
        terminal_print_error(&error);
    for (const char *line = text_get(&out); *line; line += strcspn(line, "\n") + 1)
        terminal_print_line(stdout, "%.*s", (int)strcspn(line, "\n"), line);
    text_free(&out);
    free_run(&runs[0]);
    free_run(&runs[1]);
    return (int)terminal_end_output(code < 0 ? VERDICT_CANNOT_RUN : VERDICT_PASS);
}
