/* The readers for the formats of isolation checkers: sessions of transactions without times. */
#ifndef SEVER_CHAOS_HISTORY_TXN_READER_H
#define SEVER_CHAOS_HISTORY_TXN_READER_H

#include "chaos/history/event.h"
#include "chaos/history/txn.h"

enum txn_format {
    TXN_FORMAT_NONE,
    TXN_FORMAT_AWDIT,
    TXN_FORMAT_POLYSI,
    TXN_FORMAT_BINCODE,
    TXN_FORMAT_DBCOP,
    TXN_FORMAT_COBRA
};

/* Determines the format from the structure of the text's beginning. */
enum txn_format txn_format_of(const struct event_source *source);
/* Returns 0 or -EINVAL; *history is then empty. */
[[nodiscard]]
int txn_read_format(const struct event_source *source, enum txn_format format,
                    struct txn_history *history);

struct txn_reader {
    const char *file, *text;
    size_t length, at;    /* the size and the position, in bytes */
    size_t line, counted; /* the line of text[counted] */
    struct txn_history *history;
    struct error *error;
};

/* Sets the error with the line of reader->at as its location, and returns -EINVAL. */
int txn_refuse(struct txn_reader *reader, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Begins a transaction that follows those of its session, and is concurrent with all others. */
void txn_begin_untimed(struct txn_reader *reader, uint32_t session, enum history_outcome outcome);
/* Adds an operation on a register with a numeric name. `found` means that a read returned a
 * value. */
void txn_add_numbered(struct txn_reader *reader, bool write, int64_t key, int64_t value,
                      bool found);

[[nodiscard]]
int txn_parse_awdit(struct txn_reader *reader);
[[nodiscard]]
int txn_parse_polysi(struct txn_reader *reader);
[[nodiscard]]
int txn_parse_dbcop(struct txn_reader *reader);
[[nodiscard]]
int txn_parse_bincode(struct txn_reader *reader);
bool txn_is_bincode(const char *text, size_t length);
bool txn_is_cobra(const char *text, size_t length);

#endif
