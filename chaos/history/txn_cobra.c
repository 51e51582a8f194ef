/* Reads Cobra's logs, one for each session. A record is a letter and big-endian 8-byte numbers:
 *
 *   S TRANSACTION                     starts a transaction
 *   W WRITE KEY VALUE
 *   R TRANSACTION WRITE KEY VALUE     reads that write of that transaction
 *   C TRANSACTION                     commits it
 *
 * Values are hashes and may recur, so the number of the write stands for its value. */
#include <endian.h>
#include <errno.h>
#include <string.h>

#include "chaos/history/txn_reader.h"

/* In place of a transaction, these mark a read of the initial value and a read of a missing key. */
#define COBRA_INITIAL 0xbebeebee
#define COBRA_NOTHING 0xdeadbeef

/* Returns how many numbers a record has, or 0 if the letter is invalid. */
static size_t numbers_of(char letter)
{
    return letter == 'S' || letter == 'C' ? 1 : letter == 'W' ? 3 : letter == 'R' ? 4 : 0;
}

/* Transaction numbers are small, so they begin with a NUL byte, which no text format contains. */
bool txn_is_cobra(const char *text, size_t length)
{
    return length > 9 && text[0] == 'S' && text[1] == '\0' && numbers_of(text[9]) > 0;
}

[[nodiscard]]
static int refuse(const struct txn_reader *reader, const char *why)
{
    return error_set_at(reader->error, -EINVAL, reader->file, "Cobra's record at byte %zu %s",
                        reader->at, why);
}

int txn_parse_cobra(const char *text, size_t length, const char *file, uint32_t session,
                    struct txn_history *history, struct error *error)
{
    struct txn_reader reader = {.file = file, .history = history, .error = error};
    bool open = false;
    uint64_t started = 0;
    for (size_t count; reader.at < length; reader.at += 1 + 8 * count) {
        char letter = text[reader.at];
        uint64_t numbers[4];
        count = numbers_of(letter);
        if (count == 0)
            return refuse(&reader, "must begin with S, W, R or C");
        if (length - reader.at <= 8 * count)
            return refuse(&reader, "is truncated");
        if (letter != 'S' && !open)
            return refuse(&reader, "is outside of a transaction");
        memcpy(numbers, text + reader.at + 1, 8 * count);
        uint64_t first = be64toh(numbers[0]);
        if (letter == 'S') {
            txn_begin_untimed(&reader, session, HISTORY_UNKNOWN);
            history->txns[history->count - 1].reads_known = true;
            started = first;
        } else if (letter == 'C') {
            if (first != started)
                return refuse(&reader, "commits a transaction that is not the current one");
            history->txns[history->count - 1].outcome = HISTORY_OK;
        } else {
            txn_add_numbered(&reader, letter == 'W', (int64_t)be64toh(numbers[count - 2]),
                             (int64_t)be64toh(numbers[count - 3]),
                             first != COBRA_INITIAL && first != COBRA_NOTHING);
        }
        open = letter != 'C';
    }
    return 0;
}
