/* Holds a history of a store of strings. Each key starts as "", a put sets it, an append adds to
 * its end, and a get reads all of it. The module is pure. */
#ifndef SEVER_CHAOS_HISTORY_KV_H
#define SEVER_CHAOS_HISTORY_KV_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "chaos/history/history.h"
#include "proxy/base/text.h"

enum kv_function { KV_GET, KV_PUT, KV_APPEND };

struct kv_string { /* a range of the history's `bytes` */
    size_t at, length;
};

struct kv_operation {
    uint32_t process;
    enum kv_function function;
    enum history_outcome outcome; /* This is never HISTORY_MISMATCH. */
    char key[HISTORY_KEY_MAX];
    struct kv_string value; /* the string that was written or read */
    /* These are event numbers or nanoseconds. `end` is HISTORY_NEVER if the outcome is unknown. */
    uint64_t invoke, end;
    size_t invoke_line, end_line; /* Without a completion, end_line is 0. */
};

struct kv_history {
    struct kv_operation *operations; /* in invocation order */
    size_t count, capacity;
    struct text bytes;
};

void kv_history_free(struct kv_history *history);
/* Appends a copy. */
void kv_add(struct kv_history *history, const struct kv_operation *operation);
/* Copies a string into the history. */
struct kv_string kv_keep(struct kv_history *history, const char *bytes, size_t length);

/* Converts a run's history. The operations keep their indexes, and get the line numbers that
 * history_write gives them. */
void kv_from_history(const struct history *from, struct kv_history *history);

#endif
