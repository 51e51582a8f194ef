#include "chaos/terminal/terminal.h"

#include <errno.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "proxy/base/plain.h"
#include "proxy/base/text.h"

enum { WIDTH_DEFAULT = 100 };

void terminal_print_line(FILE *out, const char *format, ...)
{
    struct text message = {0}, line = {0};
    va_list args;
    va_start(args, format);
    text_append_va(&message, format, args);
    va_end(args);
    plain_append(&line, text_get(&message), message.length, PLAIN_LINE);
    fprintf(out, "%s\n", text_get(&line));
    text_free(&message);
    text_free(&line);
}

void terminal_print_error(const struct error *error)
{
    char text[ERROR_MESSAGE_MAX + ERROR_PLACE_MAX];
    terminal_print_line(stderr, "sever: %s", error_text(error, text, sizeof(text)));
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
    if (isatty(STDOUT_FILENO) && ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col >= 40)
        return size.ws_col;
    return WIDTH_DEFAULT;
}
