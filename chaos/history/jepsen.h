/* Interprets the calls of a Jepsen history, and converts them into the input of the checkers. These
 * are the last steps in reading it. Only file.c uses this header. */
#ifndef SEVER_CHAOS_HISTORY_JEPSEN_H
#define SEVER_CHAOS_HISTORY_JEPSEN_H

#include "chaos/history/file.h"

struct jepsen_function {
    const char *name;
    enum history_function function;
    unsigned kinds;    /* The kinds of history that have it. */
    bool has_argument; /* The invocation has a value, which the completion repeats. */
};

/* Determines the kind of the file, and the function, key and part of each call. The key of
 * jepsen.independent is moved from the values to call->key. Returns 0 or -EINVAL. */
[[nodiscard]]
int jepsen_classify(struct history_file *file, unsigned kinds);
/* Returns true if this :f and :value belong to an operation that Sever can check. */
bool jepsen_knows(struct edn function, struct edn value);

/* Each of these converts the calls of one part. The first returns the number of acknowledged
 * changes that lack their final read, and the last two return 0 or -EINVAL. */
size_t jepsen_build_history(struct history_file *file, const struct call *calls, size_t count,
                            struct history *history);
void jepsen_build_strings(struct history_file *file, const struct call *calls, size_t count,
                          struct kv_history *strings);
[[nodiscard]]
int jepsen_build_bank(struct history_file *file, const struct call *calls, size_t count,
                      struct txn_history *txns);
[[nodiscard]]
int jepsen_build_txns(struct history_file *file, const struct call *calls, size_t count,
                      struct txn_history *txns);

/* Converts all calls of Sever's own lines of transactions or strings. Returns 0 or -EINVAL. */
[[nodiscard]]
int jepsen_build_recorded(struct history_file *file, struct history *history);

/* Counts an operation that has been handed to a checker. `reads` means that it changes nothing. */
void history_count(struct history_counts *counts, enum history_outcome outcome, bool reads);

#endif
