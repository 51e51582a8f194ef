#include "tests/lib/txns.h"

/* Parses one operation in the notation of txns.h, and returns the rest of the text. */
static const char *txns_add_operation(struct txn_history *history, const char *text)
{
    char name[] = {text[1], '\0'}, *end = NULL;
    struct txn_operation operation = {.key = txn_key(history, name)};
    char function = *text;
    text += 2;
    if (function != 'r') {
        operation.length = TXN_WRITES;
        operation.value = strtoll(text, &end, 10);
        assert(end != text);
    } else if (*text != '[') {
        operation.value = strtoll(text, &end, 10);
        operation.length = end != text;
    } else {
        int64_t elements[32];
        end = strchr(text, ']');
        for (text++; text < end && operation.length < 32; text += strspn(text, ", "))
            elements[operation.length++] = strtoll(text, (char **)(uintptr_t)&text, 10);
        operation.first = txn_add_elements(history, elements, operation.length);
        end++;
    }
    txn_add(history, &operation);
    return end;
}

void txns_add(struct txn_history *history, const char *text)
{
    uint64_t now = 1;
    for (size_t i = 0; i < history->count; i++)
        now = history->txns[i].invoke >= now ? history->txns[i].invoke + 2 : now;
    while (*text) {
        struct txn txn = {.invoke = now,
                          .end = now + 1,
                          .process = 10 + (uint32_t)history->count,
                          .outcome = HISTORY_OK};
        for (; strchr(" !?", *text) || isdigit((unsigned char)*text); text++) {
            if (*text == '!')
                txn.outcome = HISTORY_FAIL;
            else if (*text == '?')
                txn.outcome = HISTORY_UNKNOWN;
            else if (*text != ' ')
                txn.process = (uint32_t)(*text - '0');
        }
        if (txn.outcome == HISTORY_UNKNOWN)
            txn.end = HISTORY_NEVER;
        txn_begin(history, &txn);
        while (*text && !strchr("|>", *text)) {
            history->lists |= *text == 'a' || (text[0] == 'r' && text[2] == '[');
            text = txns_add_operation(history, text);
            text += strspn(text, " ");
        }
        now += *text == '>' ? 2 : 0;
        text += *text != '\0';
    }
}

struct txn_history txns_of(const char *text)
{
    struct txn_history history = {0};
    txns_add(&history, text);
    return history;
}

struct txns_key {
    uint32_t key, writes;
    size_t capacity;
    int64_t *elements;
};

static struct txn_operation txns_operate(struct txn_history *history,
                                         const struct txns_options *options, struct txns_key *state,
                                         uint64_t random, uint32_t *key_count)
{
    struct txns_key *key = &state[random_below(random, options->keys)];
    if (key->writes == options->writes_max) {
        char name[24];
        snprintf(name, sizeof(name), "%u", ++*key_count);
        key->key = txn_key(history, name);
        key->writes = 0;
    }
    struct txn_operation operation = {.key = key->key};
    if (random & 1) {
        operation.length = TXN_WRITES;
        operation.value = key->elements[key->writes] = (int64_t)key->writes + 1;
        key->writes++;
    } else if (options->registers) {
        operation.length = key->writes > 0;
        operation.value = key->writes;
    } else {
        operation.length = key->writes;
        operation.first = txn_add_elements(history, key->elements, key->writes);
    }
    return operation;
}

static int txns_by_invocation(const void *a, const void *b)
{
    const struct txn *left = a, *right = b;
    if (left->invoke != right->invoke)
        return left->invoke < right->invoke ? -1 : 1;
    return left->operation < right->operation ? -1 : left->operation > right->operation;
}

struct txn_history txns_make(const struct txns_options *options)
{
    struct txn_history history = {.lists = !options->registers};
    struct random_stream random = {.key = options->seed};
    struct txns_key *state = calloc(options->keys, sizeof(state[0]));
    uint64_t *free_at = calloc(options->processes, sizeof(free_at[0]));
    uint32_t key_count = 0;
    assert(state && free_at);
    for (uint32_t i = 0; i < options->keys; i++) {
        state[i].elements = calloc(options->writes_max + 1, sizeof(int64_t));
        state[i].writes = options->writes_max;
    }
    for (size_t i = 0; i < options->count; i++) {
        /* It runs at 1000 * (i + 1); its process called it some time after its last return. */
        uint32_t process = (uint32_t)(i % options->processes);
        uint64_t run = 1000 * (i + 1), from = free_at[process] + 1;
        uint64_t reach = 900 * (uint64_t)options->processes / 2;
        uint64_t earliest = run > from + reach ? run - reach : from;
        struct txn txn = {.process = process, .outcome = HISTORY_OK};
        txn.invoke = earliest + random_below(random_next(&random), run - earliest + 1);
        txn.end = run + 1 + random_below(random_next(&random), reach);
        free_at[process] = txn.end;
        txn_begin(&history, &txn);
        uint64_t operations = 1 + random_below(random_next(&random), options->operations_max);
        for (uint64_t j = 0; j < operations; j++) {
            struct txn_operation operation =
                txns_operate(&history, options, state, random_next(&random), &key_count);
            txn_add(&history, &operation);
        }
    }
    for (uint32_t i = 0; i < options->keys; i++)
        free(state[i].elements);
    free(state);
    free(free_at);
    if (history.count)
        qsort(history.txns, history.count, sizeof(history.txns[0]), txns_by_invocation);
    return history;
}
