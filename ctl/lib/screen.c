#include "ctl/lib/screen.h"

#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>

#include "proxy/base/memory.h"

enum { WIDTH_MIN = 40 };

size_t screen_width(int fd)
{
    struct winsize size;
    return ioctl(fd, TIOCGWINSZ, &size) == 0 && size.ws_col >= WIDTH_MIN ? size.ws_col : 0;
}

void screen_end_line(struct text *text, size_t indent, size_t width)
{
    const char *newline = strrchr(text_get(text), '\n');
    size_t begin = newline ? (size_t)(newline + 1 - text->data) : 0;
    if (width <= indent || text->length - begin <= width) {
        text_append(text, "\n");
        return;
    }
    char *words = memory_copy_text(text->data + begin + indent);
    text->length = begin + indent;
    text_append_wrapped(text, words, indent, width);
    free(words);
}
