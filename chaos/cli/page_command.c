/* `sever page` opens the simulator's web UI, which `make page` has put beside the programs. */
#include <errno.h>
#include <limits.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/cli/commands.h"
#include "chaos/terminal/terminal.h"
#include "proxy/base/text_file.h"

enum { PAGE_BYTES_MAX = 16 << 20 };

static const struct option_row rows[] = {
    {"--out", "FILE", "copy the page to FILE instead, for example to publish it", option_read_text,
     .size = sizeof(const char *)},
    {0}};

static const struct command_line line = {
    .usage = "usage: sever page [--out FILE]\n\n"
             "Opens the simulator in a browser, where you can partition a cluster with the\n"
             "mouse and watch the servers react. The page is a single HTML file that works\n"
             "offline, and its path is printed. Sever starts the browser named by $BROWSER,\n"
             "or else the desktop's default browser.\n",
    .example = "sever page --out simulator.html",
    .options = {rows},
    .notes = "exit status: 0 success, 2 error\n",
};

/* Finds PREFIX/share/sever/page.html from PREFIX/bin/sever. A build directory has the same
 * layout. */
[[nodiscard]]
static int find_page(struct text *path, struct error *error)
{
    char self[PATH_MAX] = "";
    if (readlink("/proc/self/exe", self, sizeof(self) - 1) < 0)
        return error_set_at(error, -errno, "/proc/self/exe", "%s", strerror(errno));
    for (int up = 0; up < 2; up++) {
        char *slash = strrchr(self, '/');
        if (slash)
            *slash = '\0';
    }
    text_append(path, "%s/share/sever/page.html", self);
    if (access(text_get(path), R_OK) == 0)
        return 0;
    return error_set_at(error, -errno, text_get(path),
                        "%s; run `make page` in Sever's source directory, and then `make install`",
                        strerror(errno));
}

[[nodiscard]]
static int write_file(const char *path, const struct text *content, struct error *error)
{
    FILE *file = fopen(path, "we");
    bool whole = file && fwrite(text_get(content), 1, content->length, file) == content->length;
    if (file && fclose(file) == 0 && whole)
        return 0;
    return error_set_at(error, -EIO, path, "cannot write the file: %s", strerror(errno));
}

[[nodiscard]]
static int copy_page(const char *from, const char *to, struct error *error)
{
    struct text content = {0};
    int code = text_file_read(from, PAGE_BYTES_MAX, &content, error);
    if (code == 0)
        code = write_file(to, &content, error);
    text_free(&content);
    return code;
}

/* Does not wait, because a newly started browser runs until the user closes it. */
void command_open_browser(char *path)
{
    static char desktop[] = "xdg-open";
    char *chosen = getenv("BROWSER");
    char *argv[] = {chosen && *chosen ? chosen : desktop, path, NULL};
    pid_t pid;
    if (argv[0] == desktop && !getenv("DISPLAY") && !getenv("WAYLAND_DISPLAY")) {
        terminal_print_line(stderr, "sever: no desktop was found; open this file in a browser");
        return;
    }
    int code = posix_spawnp(&pid, argv[0], NULL, NULL, argv, environ);
    if (code != 0)
        terminal_print_line(stderr, "sever: %s: %s; open this file in a browser", argv[0],
                            strerror(code));
}

int cli_page(int argc, char **argv)
{
    struct text path = {0};
    struct error error = {0};
    struct option_words words;
    const char *out = NULL;
    int code = command_parse(&line, argc, argv, &out, &words, &error);
    if (code != 0)
        return command_stop(&line, code, &error);
    code = find_page(&path, &error);
    if (code == 0 && out)
        code = copy_page(text_get(&path), out, &error);
    else if (code == 0)
        command_open_browser(path.data);
    if (code == 0)
        terminal_print_line(stdout, "%s", out ? out : text_get(&path));
    else
        terminal_print_error(&error);
    text_free(&path);
    return (int)terminal_end_output(code == 0 ? VERDICT_PASS : VERDICT_CANNOT_RUN);
}
