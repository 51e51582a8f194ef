#include "chaos/process/log_writer.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/process/log_file.h"
#include "proxy/base/secret.h"

enum { FOLLOWING_LINES = 20 };
enum { LINE_BYTES_MAX = 1 << 20, OVERLAP_BYTES = 64 * 1024 }; /* Longer lines are split. */

void log_writer_set_patterns(struct log_writer *writer, char *const *patterns, size_t count)
{
    writer->patterns = count ? memory_allocate_zeroed(count, sizeof(*writer->patterns)) : NULL;
    writer->pattern_count = count;
    for (size_t i = 0; i < count; i++)
        if (!log_pattern_compile(&writer->patterns[i], patterns[i]))
            abort(); /* Only a lack of memory can cause this. */
}

static void match_line(struct log_writer *writer, bool is_complete, struct text *copies)
{
    struct text *line = &writer->line;
    int flags = (writer->is_continued ? REG_NOTBOL : 0) | (is_complete ? 0 : REG_NOTEOL);
    bool matches = false;
    for (size_t i = 0; !matches && i < writer->pattern_count; i++)
        matches = log_pattern_matches(&writer->patterns[i], text_get(line), line->length, flags);
    if (matches || (writer->following && !flags)) {
        writer->following = matches ? FOLLOWING_LINES : writer->following - 1;
        text_append_bytes(copies, text_get(line), line->length);
        text_append_bytes(copies, "\n", 1);
    }
    writer->is_continued = !is_complete;
    if (is_complete) {
        text_clear(line);
    } else {
        memmove(line->data, line->data + line->length - OVERLAP_BYTES, OVERLAP_BYTES + 1);
        line->length = OVERLAP_BYTES;
    }
}

/* The log is written first, which chaos/cluster/log_reader.c relies on. */
static void pass_on(struct log_writer *writer, size_t length, bool is_last)
{
    struct text copies = {0};
    if (length)
        log_file_append(writer->log_fd, writer->buffer, length);
    if (!writer->pattern_count)
        return;
    for (const char *at = writer->buffer, *end = at + length; at < end;) {
        const char *newline = memchr(at, '\n', (size_t)(end - at));
        text_append_bytes(&writer->line, at, (size_t)((newline ?: end) - at));
        if (newline || writer->line.length > LINE_BYTES_MAX)
            match_line(writer, newline != NULL, &copies);
        at = newline ? newline + 1 : end;
    }
    if (is_last && writer->line.length)
        match_line(writer, true, &copies);
    if (copies.length)
        log_file_append(writer->matches_fd, copies.data, copies.length);
    text_free(&copies);
}

void log_writer_write(struct log_writer *writer, const char *bytes, size_t length)
{
    assert(length <= LOG_WRITER_BYTES);
    memcpy(writer->buffer + writer->held, bytes, length);
    length += writer->held;
    size_t held = secret_mask(writer->buffer, length);
    writer->held = held < LOG_WRITER_BYTES ? held : LOG_WRITER_BYTES;
    pass_on(writer, length - writer->held, false);
    memmove(writer->buffer, writer->buffer + length - writer->held, writer->held);
}

void log_writer_finish(struct log_writer *writer)
{
    pass_on(writer, writer->held, true);
    for (size_t i = 0; i < writer->pattern_count; i++)
        log_pattern_free(&writer->patterns[i]);
    free(writer->patterns);
    text_free(&writer->line);
}
