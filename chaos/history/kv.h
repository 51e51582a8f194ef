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

struct kv_string { /* in the history's bytes */
    size_t at, length;
};

struct kv_operation {
    uint32_t process;
    enum kv_function function;
    enum history_outcome outcome; /* HISTORY_OK, _FAIL, _UNKNOWN */
    char key[HISTORY_KEY_MAX];
    struct kv_string value;       /* put, appended, or what an ok get read */
    uint64_t invoke, end;         /* numbers of events, or ns; end: HISTORY_NEVER when unknown */
    size_t invoke_line, end_line; /* of the file; end_line: 0 when there is none */
};

struct kv_history {
    struct kv_operation *operations; /* in invocation order */
    size_t count, capacity;
    struct text bytes;
};

void kv_history_free(struct kv_history *history);
/* Appends a copy. */
void kv_add(struct kv_history *history, const struct kv_operation *operation);
/* Takes over a string's bytes. */
struct kv_string kv_keep(struct kv_history *history, const char *bytes, size_t length);

/* Converts a run's history. The operations keep their indexes, and get the line numbers that
 * history_write gives them. */
void kv_from_history(const struct history *from, struct kv_history *history);

#endif
