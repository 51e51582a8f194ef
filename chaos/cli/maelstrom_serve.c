/* `sever maelstrom serve` lists the runs of ./sever-results in one HTML file, newest first.
 * Maelstrom starts a web server for this, but a file opens no port to other users. */
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "chaos/cli/commands.h"
#include "chaos/report/html/html.h"
#include "chaos/run/directory.h"
#include "chaos/terminal/terminal.h"
#include "proxy/base/safe_path.h"
#include "proxy/base/sorted.h"
#include "proxy/base/text_file.h"

#define PAGE_NAME "maelstrom.html"

enum { RESULTS_BYTES_MAX = 16 << 20 };

struct past_run {
    const char *results; /* the path of its results.txt */
    struct timespec ended;
};

static int newest_first(const void *left, const void *right)
{
    const struct past_run *a = left, *b = right;
    return COMPARE(b->ended.tv_sec, a->ended.tv_sec) ?: COMPARE(b->ended.tv_nsec, a->ended.tv_nsec);
}

[[nodiscard]]
static int append_run(const struct report *place, const struct past_run *run, struct text *page,
                      struct error *error)
{
    static const char *const files[] = {"node-logs/", "messages.txt", "operations.jsonl",
                                        "results.json"};
    struct text results = {0}, name = {0};
    struct tm local;
    char when[32];
    const char *beneath = run->results + strlen(place->directory) + 1;
    int code = text_file_read_beneath(place->directory_fd, place->directory, beneath,
                                      RESULTS_BYTES_MAX, &results, error);
    if (code < 0)
        return code;
    char *run_name = memory_copy_text(beneath);
    *strchr(run_name, '/') = '\0';
    html_append_text(&name, run_name);
    strftime(when, sizeof(when), "%F %T", localtime_r(&run->ended.tv_sec, &local));
    text_append(page, "<h2>%s, %s</h2>\n<p>", text_get(&name), when);
    for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++)
        text_append(page, "%s<a href=\"./%s/%s\">%s</a>", i ? " · " : "", text_get(&name), files[i],
                    files[i]);
    text_append(page, "</p>\n<pre>");
    html_append_text(page, text_get(&results));
    text_append(page, "</pre>\n");
    free(run_name);
    text_free(&name);
    text_free(&results);
    return 0;
}

[[nodiscard]]
static int append_runs(const struct report *place, const glob_t *found, struct text *page,
                       struct error *error)
{
    struct past_run *runs = memory_allocate_zeroed(found->gl_pathc, sizeof(*runs));
    int code = 0;
    for (size_t i = 0; i < found->gl_pathc; i++) {
        struct stat file = {0};
        lstat(found->gl_pathv[i], &file); /* A failure is reported when the file is read. */
        runs[i] = (struct past_run){found->gl_pathv[i], file.st_mtim};
    }
    qsort(runs, found->gl_pathc, sizeof(*runs), newest_first);
    text_append(page, "<!doctype html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n"
                      "<meta name=\"color-scheme\" content=\"light dark\">\n"
                      "<title>sever maelstrom</title>\n<h1>Runs of sever maelstrom</h1>\n");
    for (size_t i = 0; i < found->gl_pathc && code == 0; i++)
        code = append_run(place, &runs[i], page, error);
    free(runs);
    return code;
}

[[nodiscard]]
static int write_page(const char *directory, const glob_t *found, struct error *error)
{
    struct text page = {0};
    struct report place = {.directory_fd = safe_path_open_directory(AT_FDCWD, directory, error),
                           .directory = directory};
    if (place.directory_fd < 0)
        return place.directory_fd;
    int code = append_runs(&place, found, &page, error);
    if (code == 0)
        code = report_write_file(&place, PAGE_NAME, &page, error);
    close(place.directory_fd);
    text_free(&page);
    return code;
}

int cli_maelstrom_serve(struct error *error)
{
    const struct directory_results results = directory_choose_results();
    char path[2 * sizeof(results.path)], pattern[2 * sizeof(results.path)];
    snprintf(path, sizeof(path), "%s/" PAGE_NAME, results.path);
    snprintf(pattern, sizeof(pattern), "%s/maelstrom-*/results.txt", results.path);
    glob_t found = {0};
    int code = glob(pattern, 0, NULL, &found)
                   ? error_set_at(error, -ENOENT, results.path,
                                  "no results yet: run `sever maelstrom test` first")
                   : write_page(results.path, &found, error);
    globfree(&found);
    if (code == 0) {
        command_open_browser(path);
        terminal_print_line(stdout, "%s", path);
    }
    return code;
}
