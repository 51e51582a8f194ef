/* `sever diff` compares two tries or two runs. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/cli/commands.h"
#include "chaos/report/html/html.h"
#include "chaos/report/report.h"
#include "chaos/run/directory.h"
#include "chaos/terminal/terminal.h"
#include "chaos/try/diff.h"
#include "chaos/try/try.h"
#include "proxy/base/safe_path.h"
#include "proxy/base/text_file.h"

struct diff_options {
    bool json;
};

static const struct option_row diff_options[] = {
    {"--json", NULL, "for two tries, print one JSON object and nothing else", option_read_flag,
     OPTION_FIELD(struct diff_options, json)},
    {0}};

static const struct command_line diff_line = {
    .usage = "usage: sever diff FIRST SECOND [OPTION]...\n\n"
             "Compares two tries, each given as its directory or its JSON. It prints the\n"
             "findings that are new or gone, and the times that have changed beyond their\n"
             "spread. For the directories of two runs, it compares the verdicts, throughput\n"
             "and latency, and a '*' marks each row that differs.\n",
    .example = "sever diff sever-results/try sever-results/try.2",
    .options = {diff_options},
    .notes = "exit status: 0 success, 2 error\n",
    .minimum = 2,
    .maximum = 2,
};

/* ---- two runs -------------------------------------------------------------------------------- */

struct run {
    int directory_fd;
    json_t *journal;
    struct history history; /* empty if the run has none */
};

/* The caller frees the run, also after a failure. */
[[nodiscard]]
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

[[nodiscard]]
static int compare_runs(const char *const paths[2], struct text *out, struct error *error)
{
    struct run runs[2] = {{.directory_fd = -1}, {.directory_fd = -1}};
    struct html_run compared[2] = {};
    int code = 0;
    for (size_t i = 0; i < 2 && code == 0; i++) {
        code = read_run(paths[i], &runs[i], error);
        compared[i] = (struct html_run){runs[i].journal, &runs[i].history};
    }
    code = code ?: html_compare(compared, out, error);
    free_run(&runs[0]);
    free_run(&runs[1]);
    return code;
}

/* ---- two tries ------------------------------------------------------------------------------- */

static bool is_file(const char *path)
{
    struct stat status;
    return stat(path, &status) == 0 && !S_ISDIR(status.st_mode);
}

static bool is_try(const char *path)
{
    return is_file(path) || directory_holds(path, TRY_RESULT_FILE);
}

[[nodiscard]]
static int read_try(const char *path, json_t **result, struct error *error)
{
    constexpr size_t FILE_MAX = 16 << 20;
    [[gnu::cleanup(text_free)]] struct text file = {}, content = {};
    if (directory_holds(path, "journal.json"))
        return error_set_at(error, -EINVAL, path,
                            "this is a run, and not a try: name two tries, or two runs without "
                            "--json");
    text_append(&file, "%s%s", path, is_file(path) ? "" : "/" TRY_RESULT_FILE);
    return text_file_read(text_get(&file), FILE_MAX, &content, error)
               ?: diff_parse(&content, text_get(&file), result, error);
}

[[nodiscard]]
static int compare_tries(const char *const paths[2], bool as_json, struct text *out,
                         struct error *error)
{
    json_auto_t *first = nullptr, *second = nullptr;
    int code = read_try(paths[0], &first, error) ?: read_try(paths[1], &second, error);
    if (code < 0)
        return code;
    json_auto_t *difference = diff_compare(first, second);
    if (!as_json) {
        diff_append(difference, out);
        return 0;
    }
    char *json = memory_must(json_dumps(difference, JSON_INDENT(2)));
    text_append(out, "%s\n", json);
    free(json);
    return 0;
}

int cli_diff(int argc, char **argv)
{
    [[gnu::cleanup(text_free)]] struct text out = {};
    struct diff_options options = {};
    struct error error = {};
    struct option_words words;
    int code = command_parse(&diff_line, argc, argv, &options, &words, &error);
    if (code != 0)
        return command_stop(&diff_line, code, &error);
    const char *const paths[2] = {words.operands[0], words.operands[1]};
    if (options.json || is_try(paths[0]) || is_try(paths[1]))
        code = compare_tries(paths, options.json, &out, &error);
    else
        code = compare_runs(paths, &out, &error);
    if (code < 0)
        terminal_print_error(&error);
    for (const char *line = text_get(&out); *line; line += strcspn(line, "\n") + 1)
        terminal_print_line(stdout, "%.*s", (int)strcspn(line, "\n"), line);
    return (int)terminal_end_output(code < 0 ? VERDICT_CANNOT_RUN : VERDICT_PASS);
}
