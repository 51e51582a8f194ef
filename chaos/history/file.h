/* Converts the text of any history file into the input of the checkers. This module is pure.
 *
 * The format and the kind of history are determined by parsing the text. Every operation is handed
 * to a checker or is counted as excluded for a reason; otherwise the file is refused with the line
 * and the reason. chaos/doc/HISTORIES.md describes the formats.
 *
 * A file consists of parts, which are checked separately. Registers, locks, strings and logs form
 * one part, because their checkers know about keys. Other kinds have one part for each key.
 *
 *     history_file_read(&source, HISTORY_KIND_ANY, &file);
 *     while (history_file_has_part(&file))
 *         history_file_next_part(&file, &part), check it, history_part_free(&part);
 *     history_file_free(&file);
 */
#ifndef SEVER_CHAOS_HISTORY_FILE_H
#define SEVER_CHAOS_HISTORY_FILE_H

#include "chaos/history/call.h"
#include "chaos/history/kv.h"
#include "chaos/history/names.h"
#include "chaos/history/txn.h"

/* Returns the name of the lowest of the kinds as messages use it: "registers", "a set". */
const char *history_kind_name(unsigned kinds);

/* Once all parts have been taken, `total` is the sum of the other counts. */
struct history_counts {
    size_t total; /* The operations of clients and the events of the nemesis. */
    size_t checked;
    size_t nemesis;
    size_t failed;           /* They certainly had no effect. */
    size_t unanswered_reads; /* They neither changed nor observed anything. */
    size_t after_last_read;  /* Changes to a set or queue that began after the last read. */
};

struct history_part {        /* The kind of the file says which history is filled. */
    const char *key;         /* NULL if the file has no separate keys; it belongs to the file. */
    struct txn_history txns; /* transactions and banks */
    struct kv_history strings;
    struct history history; /* all other kinds */
    size_t unverified;      /* Acknowledged changes to a set or queue that lack their final read. */
};

struct history_file {
    enum history_kind kind;
    struct history_counts counts;
    bool defines_initial; /* The format has its own notation for a read of the initial state. */
    struct names values;  /* names_restore needs these. */
    struct calls calls;   /* Empty unless the file consists of Jepsen's events. */
    /* The rest is private. */
    struct event_source source;
    struct names keys, txn_keys;
    struct history_part whole; /* What the reader of another format has read. */
    size_t *order;             /* The operations of whole.history by key, if it must be split. */
    size_t next, count;        /* These index `calls` or `order`. A single part has a count of 1. */
};

/* Reads a history of one of the given kinds. The source's text must outlive the file. Returns 0 or
 * -EINVAL; the caller frees the file in either case. */
[[nodiscard]]
int history_file_read(const struct event_source *source, unsigned kinds, struct history_file *file);
/* Makes a file of transactions that the caller has read, and takes them over. */
void history_file_adopt(struct history_file *file, struct txn_history *txns);
bool history_file_has_part(const struct history_file *file);
/* Builds the next part and adds its operations to the counts. Returns 0 or -EINVAL; the caller
 * frees the part in either case. */
[[nodiscard]]
int history_file_next_part(struct history_file *file, struct history_part *part);
/* Starts again at the first part, with the events in the order of their :time. It may be called
 * only if calls.conflict_line is set. */
void history_file_restart_by_time(struct history_file *file);
void history_part_free(struct history_part *part);
void history_file_free(struct history_file *file);

/* Reads what history_write has written for any workload, and keeps clients, nodes and errors. The
 * text may be empty. Returns 0, or -EINVAL with the place "name:line"; *history is then empty. */
[[nodiscard]]
int history_read_run(const char *text, size_t length, const char *name, struct history *history,
                     struct error *error);

#endif
