#include "chaos/terminal/terminal.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "chaos/terminal/columns.h"
#include "proxy/base/plain.h"
#include "proxy/base/secret.h"
#include "proxy/base/text.h"

enum { WIDTH_DEFAULT = 100, WIDTH_MIN = 40 };

static unsigned inherited_width;
static _Atomic(FILE *) status_stream; /* This terminal shows a status line, unless it is NULL. */

void terminal_write(FILE *out, const char *text)
{
    char *masked = secret_copy_masked(text, strlen(text));
    fputs(masked, out);
    free(masked);
}

void terminal_print_line(FILE *out, const char *format, ...)
{
    struct text message = {0}, line = {0};
    va_list args;
    va_start(args, format);
    text_append_va(&message, format, args);
    va_end(args);
    plain_append(&line, text_get(&message), message.length, PLAIN_LINE);
    FILE *status = status_stream;
    if (terminal_is_interactive(status)) /* A child process may have redirected it. */
        terminal_show_status(status, "");
    text_append(&line, "\n");
    terminal_write(out, line.data);
    text_free(&message);
    text_free(&line);
}

void terminal_print_wrapped(const char *label, const char *format, ...)
{
    struct text message = {0}, lines = {0};
    va_list arguments;
    va_start(arguments, format);
    text_append_va(&message, format, arguments);
    va_end(arguments);
    if (terminal_is_interactive(stderr))
        terminal_append_wrapped(&lines, label, "%s", text_get(&message));
    else
        terminal_print_line(stderr, "%s%s", label, text_get(&message));
    for (const char *line = text_get(&lines), *end; (end = strchr(line, '\n')); line = end + 1)
        terminal_print_line(stderr, "%.*s", (int)(end - line), line);
    text_free(&lines);
    text_free(&message);
}

void terminal_print_message(const char *message)
{
    terminal_print_wrapped("sever: ", "%s", message);
}

void terminal_print_error(const struct error *error)
{
    char text[ERROR_MESSAGE_MAX + ERROR_PLACE_MAX];
    terminal_print_message(error_text(error, text, sizeof(text)));
}

enum verdict_outcome terminal_end_output(enum verdict_outcome outcome)
{
    bool before = ferror(stdout);
    errno = 0;
    bool now = fflush(stdout) != 0;
    if (!before && !now)
        return outcome;
    fprintf(stderr, "sever: can't write to standard output%s%s\n", errno ? ": " : "",
            errno ? strerror(errno) : "");
    return outcome == VERDICT_FAIL ? VERDICT_FAIL : VERDICT_CANNOT_RUN;
}

unsigned terminal_width(void)
{
    struct winsize size;
    if (isatty(STDOUT_FILENO) && ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 &&
        size.ws_col >= WIDTH_MIN)
        return size.ws_col;
    return inherited_width ?: WIDTH_DEFAULT;
}

void terminal_inherit_width(unsigned width)
{
    inherited_width = width;
}

bool terminal_is_interactive(FILE *out)
{
    return out && isatty(fileno(out)) && strcmp(getenv("TERM") ?: "", "dumb") != 0;
}

bool terminal_has_colour(FILE *out)
{
    return terminal_is_interactive(out) && !*(getenv("NO_COLOR") ?: "");
}

/* A secret must be masked before its line is cut or wrapped. */
static char *copy_printable(const char *line)
{
    char *masked = secret_copy_masked(line, strlen(line));
    char *plain = plain_copy(masked, PLAIN_LINE);
    free(masked);
    return plain;
}

/* The text is written at once, so that the terminal does not flicker. */
void terminal_show_status(FILE *out, const char *line)
{
    struct text text = {0};
    text_append(&text, "\r\033[K");
    columns_append_clipped(line, terminal_width() - 1, &text);
    fputs(text_get(&text), out);
    fflush(out);
    status_stream = *line ? out : NULL;
    text_free(&text);
}

void terminal_append_wrapped(struct text *out, const char *label, const char *format, ...)
{
    struct text message = {0};
    va_list args;
    va_start(args, format);
    text_append_va(&message, format, args);
    va_end(args);
    for (size_t i = 0; i < message.length; i++)
        if (message.data[i] == '\t')
            message.data[i] = ' ';
    char *plain = copy_printable(text_get(&message));
    size_t indent = strspn(plain, " ");
    text_append(out, "%s%.*s%s", label, (int)indent, plain, plain[indent] ? "" : "\n");
    text_append_wrapped(out, plain + indent, strlen(label) + indent, terminal_width());
    free(plain);
    text_free(&message);
}
