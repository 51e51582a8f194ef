/* Recognizes the formats of isolation checkers, and calls their readers. */
#include "chaos/history/txn_reader.h"

/* dbcop's JSON is a list of lists, alone or as the "data" of an object that is not an event. */
static bool is_dbcop(const struct event_source *source)
{
    struct edn_reader reader = {
        .at = source->text, .end = source->text + source->length, .json = true};
    struct edn name, value;
    if (!edn_skip(&reader))
        return false;
    char first = *reader.at++;
    if (first == '[')
        return edn_skip(&reader) && *reader.at == '[';
    bool has_data = false;
    while (first == '{' && edn_read(&reader, &name) && name.type == EDN_STRING) {
        if (edn_is_named(name, "type"))
            return false;
        has_data |= edn_is_named(name, "data");
        edn_read(&reader, &value);
    }
    return has_data;
}

enum txn_format txn_format_of(const struct event_source *source)
{
    struct edn_reader reader = {.at = source->text, .end = source->text + source->length};
    struct edn letter, next;
    if (txn_is_cobra(source->text, source->length))
        return TXN_FORMAT_COBRA;
    if (txn_is_bincode(source->text, source->length))
        return TXN_FORMAT_BINCODE;
    if (is_dbcop(source))
        return TXN_FORMAT_DBCOP;
    if (event_notation(source) != EVENT_LINES || !edn_read(&reader, &letter) ||
        (!edn_is_named(letter, "r") && !edn_is_named(letter, "w")))
        return TXN_FORMAT_NONE;
    if (reader.at < reader.end && *reader.at == '(')
        return TXN_FORMAT_POLYSI;
    return edn_read(&reader, &next) && next.type == EDN_INTEGER ? TXN_FORMAT_AWDIT
                                                                : TXN_FORMAT_NONE;
}

int txn_read_format(const struct event_source *source, enum txn_format format,
                    struct txn_history *history)
{
    *history = (struct txn_history){0};
    struct txn_reader reader = {.file = source->name,
                                .text = source->text,
                                .length = source->length,
                                .line = 1,
                                .history = history,
                                .error = source->error};
    int result;
    if (format == TXN_FORMAT_AWDIT)
        result = txn_parse_awdit(&reader);
    else if (format == TXN_FORMAT_POLYSI)
        result = txn_parse_polysi(&reader);
    else if (format == TXN_FORMAT_BINCODE)
        result = txn_parse_bincode(&reader);
    else if (format == TXN_FORMAT_DBCOP)
        result = txn_parse_dbcop(&reader);
    else /* By itself, one session would seem to read values that nobody wrote. */
        result = error_set_at(source->error, -EINVAL, source->name,
                              "this is Cobra's log of one session; name the directory that "
                              "contains all of them");
    if (!result && history->count == 0)
        result = txn_refuse(&reader, "the file contains no operations");
    if (result)
        txn_history_free(history);
    return result;
}
