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

static void keep_end(struct text *line)
{
    memmove(line->data, line->data + line->length - OVERLAP_BYTES, OVERLAP_BYTES + 1);
    line->length = OVERLAP_BYTES;
}

static bool match_patterns(struct log_writer *writer, int flags)
{
    const char *line = text_get(&writer->line), *masked = text_get(&writer->masked_line);
    size_t length = writer->line.length;
    bool is_masked = memcmp(line, masked, length) != 0, any = false;
    for (size_t i = 0; (is_masked || !any) && i < writer->pattern_count; i++) {
        struct log_pattern *pattern = &writer->patterns[i];
        bool matches = log_pattern_matches(pattern, line, length, flags);
        if (is_masked && matches != log_pattern_matches(pattern, masked, length, flags))
            text_append(&writer->notes, "%s", text_get(&pattern->notes[matches]));
        any |= matches;
    }
    return any;
}

/* Appends the notes to `stored` if the line is complete. */
static void match_line(struct log_writer *writer, bool is_complete, struct text *stored,
                       struct text *copies)
{
    int flags = (writer->is_continued ? REG_NOTBOL : 0) | (is_complete ? 0 : REG_NOTEOL);
    bool matches = match_patterns(writer, flags);
    if (matches || (writer->following && !flags)) {
        writer->following = matches ? FOLLOWING_LINES : writer->following - 1;
        text_append_bytes(copies, text_get(&writer->masked_line), writer->masked_line.length);
        text_append(copies, "%s\n", text_get(&writer->notes));
    }
    writer->is_continued = !is_complete;
    if (!is_complete) {
        keep_end(&writer->line);
        keep_end(&writer->masked_line);
        return;
    }
    text_append_bytes(stored, text_get(&writer->notes), writer->notes.length);
    text_clear(&writer->line);
    text_clear(&writer->masked_line);
    text_clear(&writer->notes);
}

/* The log is written first, which chaos/cluster/log_reader.c relies on. */
static void pass_on(struct log_writer *writer, size_t length, bool is_last)
{
    struct text stored = {0}, copies = {0};
    if (!writer->pattern_count) {
        if (length)
            log_file_append(writer->log_fd, writer->buffer, length);
        return;
    }
    for (size_t at = 0; at < length;) {
        const char *newline = memchr(writer->original + at, '\n', length - at);
        size_t count = newline ? (size_t)(newline - writer->original) - at : length - at;
        text_append_bytes(&writer->line, writer->original + at, count);
        text_append_bytes(&writer->masked_line, writer->buffer + at, count);
        text_append_bytes(&stored, writer->buffer + at, count);
        if (newline || writer->line.length > LINE_BYTES_MAX)
            match_line(writer, newline != NULL, &stored, &copies);
        text_append_bytes(&stored, "\n", newline != NULL);
        at += count + 1;
    }
    if (is_last && writer->line.length) {
        size_t before = stored.length;
        match_line(writer, true, &stored, &copies);
        text_append_bytes(&stored, "\n", stored.length > before); /* A note must end its line. */
    }
    if (stored.length)
        log_file_append(writer->log_fd, stored.data, stored.length);
    if (copies.length)
        log_file_append(writer->matches_fd, copies.data, copies.length);
    text_free(&stored);
    text_free(&copies);
}

void log_writer_write(struct log_writer *writer, const char *bytes, size_t length)
{
    assert(length <= LOG_WRITER_BYTES);
    memcpy(writer->buffer + writer->held, bytes, length);
    if (writer->pattern_count)
        memcpy(writer->original + writer->held, bytes, length);
    length += writer->held;
    size_t held = secret_mask(writer->buffer, length);
    writer->held = held < LOG_WRITER_BYTES ? held : LOG_WRITER_BYTES;
    pass_on(writer, length - writer->held, false);
    memmove(writer->buffer, writer->buffer + length - writer->held, writer->held);
    if (writer->pattern_count)
        memmove(writer->original, writer->original + length - writer->held, writer->held);
}

void log_writer_finish(struct log_writer *writer)
{
    pass_on(writer, writer->held, true);
    for (size_t i = 0; i < writer->pattern_count; i++)
        log_pattern_free(&writer->patterns[i]);
    free(writer->patterns);
    text_free(&writer->line);
    text_free(&writer->masked_line);
    text_free(&writer->notes);
}
