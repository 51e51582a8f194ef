#include "chaos/verdict/client_advice.h"

#include <string.h>

enum { QUOTES_MAX = 4 };

static bool has_quote(const char *const *quotes, size_t count, const char *quote)
{
    for (size_t i = 0; i < count; i++)
        if (strcmp(quotes[i], quote) == 0)
            return true;
    return false;
}

void client_advice_append(const struct history *history, const struct check_result *result,
                          struct text *out)
{
    const char *quotes[QUOTES_MAX] = {0};
    size_t count = 0;
    bool has_garbage = false;
    for (size_t i = 0; i < result->evidence_count; i++) {
        const struct history_operation *operation = &history->operations[result->evidence[i]];
        has_garbage |= operation->is_garbage;
        if (!operation->quotes_success || count == QUOTES_MAX ||
            has_quote(quotes, count, operation->reason))
            continue;
        quotes[count++] = operation->reason;
        text_append(out, "  %s's response to the %s of %lld was '%s'.\n", operation->node,
                    history_function_name(operation->function), (long long)operation->value,
                    operation->reason);
    }
    if (count || has_garbage)
        text_append(out, "  If a response is an error, match it with the client's pattern "
                         "'refused' or 'failed'.\n");
    if (has_garbage)
        text_append(out, "  Match an absent key with 'missing', and extract a value from other "
                         "text with 'value'.\n");
}
