/* Cuts the part that belongs to one row out of a node's log. */
#include <stdlib.h>
#include <unistd.h>

#include "chaos/process/log_file.h"
#include "chaos/terminal/columns.h"
#include "chaos/try/page_row.h"
#include "proxy/base/minmax.h"
#include "proxy/base/safe_path.h"
#include "proxy/base/secret.h"

enum { END_LINES = 20, LINE_WIDTH = 300 };

/* A mark is a time and the log's length at that time. */
static uint64_t find_length(const json_t *marks, uint64_t at_ns)
{
    json_int_t length = 0;
    for (size_t i = 0; i < json_array_size(marks); i++) {
        const json_t *mark = json_array_get(marks, i);
        if (json_number_value(json_array_get(mark, 0)) <= (double)at_ns)
            length = json_integer_value(json_array_get(mark, 1));
    }
    return length > 0 ? (uint64_t)length : 0;
}

static void append_ends(char *lines, struct text *out)
{
    size_t count = *lines != '\0';
    for (const char *at = lines; (at = strchr(at, '\n')) && *++at;)
        count++;
    for (size_t i = 0; i < count; i++) {
        char *line = strsep(&lines, "\n");
        if (i == END_LINES && count > 2 * END_LINES)
            text_append(out, "[The log has %zu more lines here.]\n", count - 2 * END_LINES);
        if (i >= END_LINES && i + END_LINES < count)
            continue;
        line[strcspn(line, "\r")] = '\0';
        columns_append_clipped(line, LINE_WIDTH, out);
        text_append(out, "\n");
    }
}

static void append_part(int fd, uint64_t begin, uint64_t end, struct text *out)
{
    size_t size = (size_t)min_uint64(end > begin ? end - begin : 0, LOG_FILE_MAX_BYTES);
    char *bytes = memory_allocate(size + 1);
    ssize_t length = pread(fd, bytes, size, (off_t)begin);
    for (ssize_t i = 0; i < length; i++)
        bytes[i] = bytes[i] ?: ' ';
    bytes[length > 0 ? length : 0] = '\0';
    char *masked = secret_copy_masked(bytes, strlen(bytes));
    append_ends(masked, out);
    free(masked);
    free(bytes);
}

/* The marks no longer fit a log that has lost its middle. */
void page_logs_append_lines(const struct trial *trial, const struct page_run *run, const char *name,
                            uint64_t begin_ns, uint64_t end_ns, struct text *out)
{
    const json_t *marks = json_object_get(run->log_marks, name);
    [[gnu::cleanup(text_free)]] struct text path = {};
    text_append(&path, "%s/%s%clog", run->name, name, strchr(name, '/') ? '.' : '/');
    int fd = safe_path_open_beneath(trial->directory_fd, trial->directory, text_get(&path), NULL);
    if (fd < 0)
        return;
    if (!log_file_describe_loss(fd, text_get(&path), out))
        append_part(fd, find_length(marks, begin_ns), find_length(marks, end_ns), out);
    close(fd);
}
