/* The parts of a test use these functions to log, to warn and to set the verdict. */
#include "chaos/maelstrom/world.h"

void maelstrom_log(struct maelstrom *test, const char *format, ...)
{
    struct text line = {0};
    va_list arguments;
    if (!test->hooks.log)
        return;
    text_append(&line, "%8.3f s  ", maelstrom_seconds(test->events.now_ns));
    va_start(arguments, format);
    text_append_va(&line, format, arguments);
    va_end(arguments);
    test->hooks.log(test->hooks.context, text_get(&line));
    text_free(&line);
}

static __attribute__((format(printf, 3, 0))) void add_warning(struct maelstrom *test,
                                                              enum check_verdict verdict,
                                                              const char *format, va_list arguments)
{
    struct maelstrom_results *results = &test->results;
    size_t i = 0;
    while (i < results->warning_count && results->warnings[i].format != format)
        i++;
    if (i == MAELSTROM_WARNINGS_MAX || results->warnings[i].count++ > 0)
        return;
    results->warnings[results->warning_count++].format = format;
    results->warnings[i].verdict = verdict;
    text_append_va(&results->warnings[i].first, format, arguments);
    if (!maelstrom_is_over(test))
        maelstrom_log(test, "%s", text_get(&results->warnings[i].first));
}

void maelstrom_warn(struct maelstrom *test, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    add_warning(test, CHECK_PASS, format, arguments);
    va_end(arguments);
}

void maelstrom_doubt(struct maelstrom *test, enum check_verdict verdict, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    add_warning(test, verdict, format, arguments);
    va_end(arguments);
}

bool maelstrom_is_strict(const struct maelstrom *test)
{
    for (size_t i = 0; i < test->options->fault_count; i++)
        if (test->options->faults[i].kind != MAELSTROM_PARTITION)
            return true;
    return false;
}

void maelstrom_crash(struct maelstrom *test, size_t node, const char *format, ...)
{
    va_list arguments;
    if (test->results.crashed)
        return;
    test->results.crashed = true;
    test->results.crashed_node = node;
    text_clear(&test->results.sentence);
    va_start(arguments, format);
    text_append_va(&test->results.sentence, format, arguments);
    va_end(arguments);
}

size_t maelstrom_crashed_node(const struct maelstrom *test)
{
    return test->results.crashed ? test->results.crashed_node : MAELSTROM_NO_NODE;
}

bool maelstrom_is_over(const struct maelstrom *test)
{
    return test->phase == MAELSTROM_OVER || test->results.crashed;
}

bool maelstrom_conclude(struct maelstrom *test, enum check_verdict verdict, const char *format, ...)
{
    struct maelstrom_results *results = &test->results;
    va_list arguments;
    if (results->sentence.length && check_worse(results->verdict, verdict) == results->verdict)
        return false;
    results->verdict = verdict;
    results->blamed_count = 0;
    text_clear(&results->sentence);
    va_start(arguments, format);
    text_append_va(&results->sentence, format, arguments);
    va_end(arguments);
    return true;
}

/* Keeps the blamed operations in chronological order. */
void maelstrom_blame(struct maelstrom *test, size_t operation)
{
    size_t *blamed = test->results.blamed, count = test->results.blamed_count, place = 0;
    while (place < count && blamed[place] < operation)
        place++;
    if (count == MAELSTROM_BLAMED_MAX || (place < count && blamed[place] == operation))
        return;
    memmove(blamed + place + 1, blamed + place, (count - place) * sizeof(*blamed));
    blamed[place] = operation;
    test->results.blamed_count++;
}
