/* Relaxes the times of equal appends. Each place is created by one operation that spans from the
 * first call to the last return of all appends that could have created it. Appends that no get saw
 * are only known to lie between the first call and the last return of them all. A valid order for
 * any real assignment is also valid for these relaxed operations, so if they have no order, the key
 * is not linearizable. */
#include <stdlib.h>

#include "chaos/check/kv/key.h"
#include "proxy/base/sorted.h"
#include "proxy/base/text.h"

static void loosen(const struct kv_key *key, const struct kv_text *text,
                   struct register_operation *const *operations)
{
    struct kv_range all = {text->first + text->puts, text->first + text->puts + text->appends};
    for (uint32_t i = all.first; i < all.end; i++) {
        uint32_t member = key->pieces[i].member, place = key->place_of[member];
        if (!kv_is_free(key, member))
            continue;
        struct kv_range range = place == KV_NONE ? all : kv_makers_of(key, &key->places[place]);
        if (range.first >= range.end)
            continue; /* No append fits this place. */
        struct register_operation *operation = operations[member];
        operation->invoke_ns = kv_member(key, key->pieces[range.first].member)->invoke;
        operation->return_ns = key->latest[range.end - 1];
        operation->optional = operation->return_ns == HISTORY_NEVER;
    }
}

static int compare_calls(const void *left, const void *right)
{
    const struct register_operation *a = left, *b = right;
    return COMPARE(a->invoke_ns, b->invoke_ns) ?: COMPARE(a->index, b->index);
}

void kv_key_loosen(struct kv_key *key)
{
    struct register_operation **operations = memory_allocate(key->count * sizeof(operations[0]));
    for (uint32_t i = 0; i < key->operation_count; i++)
        operations[key->operations[i].index] = &key->operations[i];
    for (uint32_t i = 0; i < key->text_count; i++)
        if (key->texts[i].alike)
            loosen(key, &key->texts[i], operations);
    free(operations);
    qsort(key->operations, key->operation_count, sizeof(key->operations[0]), compare_calls);
}
