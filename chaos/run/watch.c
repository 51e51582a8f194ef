#include "chaos/run/watch.h"

#include <stdarg.h>
#include <stdio.h>

#include "proxy/base/monotonic.h"

void watch_consider_handover(struct run_watch *watch)
{
    if (watch && watch->handover_ns && monotonic_now_ns() >= watch->handover_ns)
        watch->last_episode = watch->episode;
}

void watch_note_activity(struct run_watch *watch, const char *format, ...)
{
    va_list arguments;
    if (!watch)
        return;
    va_start(arguments, format);
    vsnprintf(watch->activity, sizeof(watch->activity), format, arguments);
    va_end(arguments);
}

void watch_note_response(struct run_watch *watch, const char *node,
                         const struct history_operation *operation)
{
    if (watch)
        snprintf(watch->response, sizeof(watch->response), "%s: %s", node,
                 history_is_answered(operation) ? "ok" : operation->reason);
}

void watch_note_history(struct run_watch *watch, const struct history *history)
{
    const struct history_operation *last = NULL;
    for (size_t i = 0; watch && i < history->count; i++) {
        const struct history_operation *operation = &history->operations[i];
        bool hides_write =
            last && history_reads(operation->function) && !history_reads(last->function);
        if (!last || (operation->settled_ns > last->settled_ns && !hides_write))
            last = operation;
    }
    if (last)
        watch_note_response(watch, last->node, last);
}
