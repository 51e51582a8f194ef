/* Reads dbcop's histories, which are sessions of transactions on registers, without times. */
#include <errno.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/history/txn_reader.h"

/* ---- In bincode, numbers have 8 bytes in little-endian order, and booleans have one. -------- */

enum { BINCODE_NUMBERS = 5, BINCODE_TEXTS = 3 }; /* the fields of the header */

/* The header's numbers are small, so their upper halves are NUL bytes, which no text contains. */
bool txn_is_bincode(const char *text, size_t length)
{
    for (size_t i = 0; i < BINCODE_NUMBERS; i++)
        if (length < 8 * BINCODE_NUMBERS || memcmp(text + 8 * i + 4, "\0\0\0", 4) != 0)
            return false;
    return true;
}

/* Reads zeros beyond the end of the file. reader->at then exceeds the length. */
static uint64_t take_bytes(struct txn_reader *reader, unsigned count)
{
    uint64_t number = 0;
    for (unsigned i = 0; i < count; i++, reader->at++)
        if (reader->at < reader->length)
            number |= (uint64_t)(unsigned char)reader->text[reader->at] << 8 * i;
    return number;
}

/* Reads the events, and then the commit flag. An event is a write flag, a key, a value and a
 * success flag. */
static void take_transaction(struct txn_reader *reader, uint32_t session)
{
    txn_begin_untimed(reader, session, HISTORY_OK);
    for (uint64_t left = take_bytes(reader, 8); left && reader->at <= reader->length; left--) {
        bool write = take_bytes(reader, 1);
        int64_t key = (int64_t)take_bytes(reader, 8), value = (int64_t)take_bytes(reader, 8);
        if (take_bytes(reader, 1))
            txn_add_numbered(reader, write, key, value, value != 0);
    }
    if (!take_bytes(reader, 1))
        reader->history->txns[reader->history->count - 1].outcome = HISTORY_FAIL;
}

int txn_parse_bincode(struct txn_reader *reader)
{
    reader->at = 8 * BINCODE_NUMBERS;
    for (int i = 0; i < BINCODE_TEXTS; i++) {
        uint64_t length = take_bytes(reader, 8);
        reader->at += length < reader->length ? length : reader->length;
    }
    uint64_t sessions = take_bytes(reader, 8);
    for (uint32_t session = 0; session < sessions && reader->at <= reader->length; session++)
        for (uint64_t left = take_bytes(reader, 8); left && reader->at <= reader->length; left--)
            take_transaction(reader, session);
    if (reader->at == reader->length)
        return 0;
    const char *what = reader->at > reader->length ? "is truncated" : "has bytes after its end";
    reader->at = 0; /* A binary file has no line numbers. */
    return txn_refuse(reader, "this file in dbcop's bincode %s", what);
}

/* ---- JSON: a list of sessions, alone or as "data"; each is a list of transactions ---- */

/* Reads {"Read": {"variable": 1, "version": 2}} or ["r", 1, 2], or the same with "Write" or "w". */
static bool take_event(struct txn_reader *reader, json_t *event)
{
    const char *kind = "";
    json_int_t key = 0;
    json_t *version = NULL;
    if (json_is_array(event)) {
        if (json_unpack(event, "[sIo!]", &kind, &key, &version))
            return false;
    } else {
        kind = json_object_get(event, "Write") ? "w" : "r";
        if (json_unpack(event, "{s{sIso!}!}", kind[0] == 'w' ? "Write" : "Read", "variable", &key,
                        "version", &version))
            return false;
    }
    bool write = strcmp(kind, "w") == 0, found = json_is_integer(version);
    if (write ? !found : strcmp(kind, "r") != 0 || !(found || json_is_null(version)))
        return false;
    txn_add_numbered(reader, write, key, json_integer_value(version), found);
    return true;
}

[[nodiscard]]
static int take_session(struct txn_reader *reader, const json_t *session, size_t number)
{
    if (!json_is_array(session))
        return error_set_at(reader->error, -EINVAL, reader->file,
                            "session %zu must be a list of transactions", number + 1);
    for (size_t i = 0; i < json_array_size(session); i++) {
        const json_t *events = json_object_get(json_array_get(session, i), "events");
        const json_t *committed = json_object_get(json_array_get(session, i), "committed");
        if (!json_is_array(events) || !json_is_boolean(committed) ||
            json_object_size(json_array_get(session, i)) != 2)
            return error_set_at(reader->error, -EINVAL, reader->file,
                                "session %zu, transaction %zu must have exactly two fields: a "
                                "list of \"events\", and \"committed\": true or false",
                                number + 1, i + 1);
        txn_begin_untimed(reader, (uint32_t)number,
                          json_is_true(committed) ? HISTORY_OK : HISTORY_FAIL);
        for (size_t j = 0; j < json_array_size(events); j++)
            if (!take_event(reader, json_array_get(events, j)))
                return error_set_at(reader->error, -EINVAL, reader->file,
                                    "session %zu, transaction %zu, event %zu must be a \"Read\" or "
                                    "\"Write\" with integers as \"variable\" and \"version\"",
                                    number + 1, i + 1, j + 1);
    }
    return 0;
}

/* Version 0 is the initial value of a register, unless a transaction wrote it. */
static void settle_zeros(struct txn_history *history)
{
    bool *written = memory_allocate_zeroed(history->key_count + 1, sizeof(written[0]));
    struct txn_operation *operations = history->operations;
    for (size_t i = 0; i < history->operation_count; i++)
        if (operations[i].length == TXN_WRITES && operations[i].value == 0)
            written[operations[i].key] = true;
    for (size_t i = 0; i < history->operation_count; i++)
        if (operations[i].value == 0 && !written[operations[i].key])
            operations[i].length = 0;
    free(written);
}

int txn_parse_dbcop(struct txn_reader *reader)
{
    json_error_t cause;
    json_t *all = json_loadb(reader->text, reader->length, JSON_REJECT_DUPLICATES, &cause);
    if (!all) {
        reader->at = (size_t)cause.position;
        return txn_refuse(reader, "the file is not valid JSON: %s", cause.text);
    }
    const json_t *sessions = json_is_object(all) ? json_object_get(all, "data") : all;
    int result = json_is_array(sessions)
                     ? 0
                     : txn_refuse(reader, "dbcop's JSON must have a list of sessions as \"data\"");
    for (size_t i = 0; !result && i < json_array_size(sessions); i++)
        result = take_session(reader, json_array_get(sessions, i), i);
    json_decref(all);
    settle_zeros(reader->history);
    return result;
}
