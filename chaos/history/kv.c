/* Stores the operations of a history of strings. */
#include "chaos/history/kv.h"

#include <stdlib.h>
#include <string.h>

#include "proxy/base/array.h"

void kv_history_free(struct kv_history *history)
{
    free(history->operations);
    text_free(&history->bytes);
    *history = (struct kv_history){0};
}

void kv_add(struct kv_history *history, const struct kv_operation *operation)
{
    ARRAY_PUSH(history->operations, history->count, history->capacity, *operation);
}

struct kv_string kv_keep(struct kv_history *history, const char *bytes, size_t length)
{
    struct kv_string string = {.at = history->bytes.length, .length = length};
    text_append_bytes(&history->bytes, bytes, length);
    return string;
}

void kv_from_history(const struct history *from, struct kv_history *history)
{
    *history = (struct kv_history){0};
    for (size_t i = 0; i < from->count; i++) {
        const struct history_operation *source = &from->operations[i];
        char piece[HISTORY_PIECE_MAX] = "";
        bool get = source->function == HISTORY_GET, put = source->function == HISTORY_PUT;
        if (!get)
            history_piece(source->value, piece);
        const char *value =
            get && source->outcome == HISTORY_OK && source->string ? source->string : piece;
        struct kv_operation operation = {.process = source->process,
                                         .function = get   ? KV_GET
                                                     : put ? KV_PUT
                                                           : KV_APPEND,
                                         .outcome = source->outcome,
                                         .value = kv_keep(history, value, strlen(value)),
                                         .invoke = source->invoke_ns,
                                         .end = source->return_ns};
        memcpy(operation.key, source->key, sizeof(operation.key));
        kv_add(history, &operation);
    }
    size_t count;
    struct history_line *lines = history_lines(from, &count);
    for (size_t i = 0; i < count; i++) {
        struct kv_operation *operation = &history->operations[lines[i].index];
        /* NOLINTNEXTLINE(clang-analyzer-core.NullDereference): Each line has an operation. */
        *(lines[i].invoke ? &operation->invoke_line : &operation->end_line) = i + 1;
    }
    free(lines);
}
