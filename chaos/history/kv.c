#include "chaos/history/kv.h"

#include <stdlib.h>

void kv_history_free(struct kv_history *history)
{
    free(history->operations);
    text_free(&history->bytes);
    *history = (struct kv_history){0};
}

void kv_add(struct kv_history *history, const struct kv_operation *operation)
{
    if (history->count == history->capacity) {
        history->capacity = history->capacity ? history->capacity * 2 : 256;
        history->operations =
            memory_resize(history->operations, history->capacity, sizeof(history->operations[0]));
    }
    history->operations[history->count++] = *operation;
}

struct kv_string kv_keep(struct kv_history *history, const char *bytes, size_t length)
{
    struct kv_string string = {.at = history->bytes.length, .length = length};
    text_append_bytes(&history->bytes, bytes, length);
    return string;
}
