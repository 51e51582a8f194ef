#include "tests/lib/histories.h"

static int histories_read_part(const char *text, size_t length, const char *name, unsigned kinds,
                               struct history_part *part, struct error *error)
{
    struct event_source source = {.name = name, .text = text, .length = length, .error = error};
    struct history_file file;
    *part = (struct history_part){0};
    int result = history_file_read(&source, kinds, &file);
    result = result ? result : history_file_next_part(&file, part);
    if (!result && history_file_has_part(&file))
        result = error_set_at(error, -EINVAL, name, "the file has several independent keys");
    if (result)
        history_part_free(part);
    history_file_free(&file);
    return result;
}

int txn_parse(const char *text, size_t length, const char *file, struct txn_history *history,
              struct error *error)
{
    struct history_part part;
    int result = histories_read_part(text, length, file, HISTORY_KIND_TRANSACTIONS, &part, error);
    *history = part.txns;
    return result;
}

int kv_parse(const char *text, size_t length, const char *file, struct kv_history *history,
             struct error *error)
{
    struct history_part part;
    int result = histories_read_part(text, length, file, HISTORY_KIND_STRINGS, &part, error);
    *history = part.strings;
    return result;
}

int history_parse_jepsen(const char *text, size_t length, const char *file, struct history *history,
                         struct error *error)
{
    struct history_part part;
    int result = histories_read_part(text, length, file, HISTORY_KIND_REGISTERS, &part, error);
    *history = part.history;
    return result;
}
