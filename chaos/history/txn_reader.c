#include "chaos/history/txn_reader.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>

int txn_refuse(struct txn_reader *reader, const char *format, ...)
{
    char place[ERROR_PLACE_MAX], message[ERROR_MESSAGE_MAX];
    va_list args;
    for (; reader->counted < reader->at && reader->counted < reader->length; reader->counted++)
        reader->line += reader->text[reader->counted] == '\n';
    snprintf(place, sizeof(place), "%.200s:%zu", reader->file, reader->line);
    va_start(args, format);
    vsnprintf(message, sizeof(message), format, args);
    va_end(args);
    return error_set_at(reader->error, -EINVAL, place, "%s", message);
}

void txn_begin_untimed(struct txn_reader *reader, uint32_t session, enum history_outcome outcome)
{
    txn_begin(reader->history,
              &(struct txn){.end = HISTORY_NEVER, .process = session, .outcome = outcome});
}

void txn_add_numbered(struct txn_reader *reader, bool write, int64_t key, int64_t value, bool found)
{
    char name[24];
    snprintf(name, sizeof(name), "%lld", (long long)key);
    txn_add(reader->history, &(struct txn_operation){.key = txn_key(reader->history, name),
                                                     .length = write ? TXN_WRITES : found,
                                                     .value = value});
}
