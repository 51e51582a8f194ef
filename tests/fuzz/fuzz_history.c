/* Fuzzes the history readers. A history in Sever's format must survive being written and read
 * again. It must also give the same result with a space after each line, which forces the slower
 * JSON parser. */
#include <assert.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "chaos/history/file.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_round(const struct history *history)
{
    struct history again;
    struct text once = {0}, twice = {0};
    struct error error = {0};
    history_write(history, &once);
    int result = history_parse(text_get(&once), once.length, "again", &again, &error);
    assert(result == 0 && again.count == history->count);
    history_write(&again, &twice);
    assert(once.length == twice.length &&
           memcmp(text_get(&once), text_get(&twice), once.length) == 0);
    text_free(&once);
    text_free(&twice);
    history_free(&again);
}

static void check_slow_way(const char *bytes, size_t size, const struct history *history,
                           const struct error *error)
{
    struct history again;
    struct text slow = {0}, one = {0}, other = {0};
    struct error cause = {0};
    for (size_t at = 0; at < size; at++)
        text_append_bytes(&slow, bytes[at] == '\n' ? " \n" : bytes + at, bytes[at] == '\n' ? 2 : 1);
    text_append_bytes(&slow, " ", 1);
    (void)history_parse(text_get(&slow), slow.length, "f", &again, &cause);
    assert(cause.code == error->code && strcmp(cause.place, error->place) == 0);
    history_write(history, &one);
    history_write(&again, &other);
    assert(strcmp(text_get(&one), text_get(&other)) == 0);
    text_free(&slow);
    text_free(&one);
    text_free(&other);
    history_free(&again);
}

static int take_parts(struct history_file *file)
{
    int code = 0;
    while (code == 0 && history_file_has_part(file)) { /* The last part checks the counts. */
        struct history_part part;
        code = history_file_next_part(file, &part);
        history_part_free(&part);
    }
    return code;
}

static void read_any_format(const char *text, size_t size)
{
    struct error error = {0};
    struct event_source source = {.name = "f", .text = text, .length = size, .error = &error};
    struct history_file file;
    int code = history_file_read(&source, HISTORY_KIND_ANY, &file);
    code = code ? code : take_parts(&file);
    if (code == 0 && file.calls.conflict_line) {
        history_file_restart_by_time(&file);
        code = take_parts(&file);
    }
    assert(code == 0 ? file.counts.total > 0 : error.message[0] && error.place[0] == 'f');
    history_file_free(&file);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct history history;
    struct error error = {0};
    int code = history_parse((const char *)data, size, "f", &history, &error);
    check_slow_way((const char *)data, size, &history, &error);
    if (code == 0)
        check_round(&history);
    else
        assert(error.message[0] && error.place[0] == 'f' && !history.operations);
    history_free(&history);
    read_any_format((const char *)data, size);
    return 0;
}
