/* Reads register histories without times, which list the transactions of each session in order. */
#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/history/txn_reader.h"
#include "proxy/base/hash_table.h"

/* Skips spaces and `mark`, unless that is 0, and reads an integer. */
[[nodiscard]]
static int take_number(struct txn_reader *reader, char mark, int64_t *number)
{
    while (reader->at < reader->length && reader->text[reader->at] == ' ')
        reader->at++;
    if (mark && (reader->at == reader->length || reader->text[reader->at++] != mark))
        return txn_refuse(reader, "expected '%c'", mark);
    char digits[24] = "", *end;
    size_t length = 0;
    const char *from = reader->text + reader->at;
    while (reader->at + length < reader->length && length < sizeof(digits) - 1 && from[length] &&
           strchr("-0123456789", from[length]))
        length++;
    memcpy(digits, from, length);
    errno = 0;
    *number = strtoll(digits, &end, 10);
    if (end == digits || *end || errno)
        return txn_refuse(reader, "expected an integer");
    reader->at += length;
    return 0;
}

static void skip_space(struct txn_reader *reader)
{
    while (reader->at < reader->length && isspace((unsigned char)reader->text[reader->at]))
        reader->at++;
}

/* Each line is "w KEY VALUE" or "r KEY VALUE". "---" ends a transaction, and "===" a session. */
int txn_parse_awdit(struct txn_reader *reader)
{
    uint32_t session = 0;
    bool open = false;
    for (skip_space(reader); reader->at < reader->length; skip_space(reader)) {
        char first = reader->text[reader->at];
        int64_t key, value;
        if (first == '-' || first == '=') {
            session += first == '=';
            open = false;
            while (reader->at < reader->length && reader->text[reader->at] == first)
                reader->at++;
            continue;
        }
        if (first != 'w' && first != 'r')
            return txn_refuse(reader,
                              "a line must be \"r KEY VALUE\", \"w KEY VALUE\", --- or ===");
        reader->at++;
        if (take_number(reader, 0, &key) || take_number(reader, 0, &value))
            return -EINVAL;
        if (!open)
            txn_begin_untimed(reader, session, HISTORY_OK);
        open = true;
        txn_add_numbered(reader, first == 'w', key, value, true);
    }
    return 0;
}

/* The lines of a transaction must be consecutive, or it would be checked as two transactions. */
[[nodiscard]]
static int begin_numbered(struct txn_reader *reader, struct hash_table *seen, int64_t session,
                          int64_t txn)
{
    if (session < 0 || session > UINT32_MAX || txn < -1 || txn > UINT32_MAX)
        return txn_refuse(reader, "session and transaction must be integers of 0 or more");
    int64_t *entry = txn == -1 ? NULL : hash_table_at(seen, (uint32_t)txn, -1);
    if (entry && *entry >= 0)
        return txn_refuse(reader, "the lines of transaction %lld are not consecutive",
                          (long long)txn);
    if (entry)
        *entry = session;
    txn_begin_untimed(reader, (uint32_t)session, txn == -1 ? HISTORY_FAIL : HISTORY_OK);
    return 0;
}

/* Reads the arguments of r(KEY,VALUE,SESSION,TRANSACTION). */
[[nodiscard]]
static int take_call(struct txn_reader *reader, int64_t numbers[4])
{
    for (int i = 0; i < 4; i++)
        if (take_number(reader, i ? ',' : '(', &numbers[i]))
            return -EINVAL;
    if (reader->at == reader->length || reader->text[reader->at++] != ')')
        return txn_refuse(reader, "expected ')'");
    return 0;
}

/* Each transaction has a unique number, except that -1 marks aborted ones. Registers start at 0. */
int txn_parse_polysi(struct txn_reader *reader)
{
    int64_t last = -1;
    int result = 0;
    struct hash_table seen = {0};
    for (skip_space(reader); !result && reader->at < reader->length; skip_space(reader)) {
        char first = reader->text[reader->at];
        int64_t numbers[4] = {0};
        if (first != 'w' && first != 'r') {
            result =
                txn_refuse(reader, "a line must be r(KEY,VALUE,SESSION,TRANSACTION) or w(...)");
            break;
        }
        reader->at++;
        result = take_call(reader, numbers);
        if (!result && (numbers[3] != last || last == -1))
            result = begin_numbered(reader, &seen, numbers[2], numbers[3]);
        else if (!result && numbers[2] != reader->history->txns[reader->history->count - 1].process)
            result = txn_refuse(reader, "transaction %lld is in two sessions", (long long)last);
        last = numbers[3];
        if (!result)
            txn_add_numbered(reader, first == 'w', numbers[0], numbers[1], numbers[1] != 0);
    }
    hash_table_free(&seen);
    return result;
}
