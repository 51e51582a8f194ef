/* These functions are shared by several checkers. */
#include "chaos/check/data/collections.h"

#include <string.h>

#include "chaos/check/checker.h"

bool check_understands(const struct history *history, unsigned functions, bool one_key,
                       const char *subject, struct check_result *result)
{
    struct checker checker = {.result = result};
    const char *key = NULL;
    for (size_t i = 0; i < history->count; i++) {
        const struct history_operation *operation = &history->operations[i];
        if (history_reads(operation->function) && operation->outcome != HISTORY_OK)
            continue; /* It changed nothing and returned nothing. */
        if (!(functions & CHECK_FUNCTION(operation->function))) {
            checker_conclude(&checker, CAUSE_BROKEN_TEST,
                             "not checked: operation %zu ('%s'%s) does not belong to %s", i + 1,
                             history_function_name(operation->function),
                             operation->function == HISTORY_READ   ? " of a single value"
                             : operation->function == HISTORY_LIST ? " of a list"
                                                                   : "",
                             subject);
            return false;
        }
        key = key ? key : operation->key;
        if (one_key && strcmp(operation->key, key) != 0) {
            checker_conclude(&checker, CAUSE_BROKEN_TEST,
                             "not checked: %s has one key, but the history has '%s' and '%s'",
                             subject, key, operation->key);
            return false;
        }
    }
    return true;
}

uint64_t check_final_ns(const struct history *history)
{
    return history->final.read && history->final.at_ns ? history->final.at_ns : INT64_MAX;
}

void check_set_note(struct check_set *result, size_t operation)
{
    if (operation != SIZE_MAX &&
        result->evidence_count < sizeof(result->evidence) / sizeof(result->evidence[0]))
        result->evidence[result->evidence_count++] = operation;
}

void check_set_summarize(const struct check_set *set, const char *item, const char *found,
                         struct text *out)
{
    text_append(out, "%zu of %zu acknowledged %ss were lost", set->lost, set->acknowledged, item);
    if (set->unexpected > 0)
        text_append(out, "; %zu %s unexpected", CHECK_WERE(set->unexpected));
    if (set->unknown > 0)
        text_append(out, "; %zu of %zu with an unknown outcome were %s", set->recovered,
                    set->unknown, found);
}
