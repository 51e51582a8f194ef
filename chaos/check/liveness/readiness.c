#include "chaos/check/liveness/readiness.h"

#include "proxy/base/monotonic.h"

/* A replica may notice a fault only after its end, so such a relapse is weak evidence. */
#define AFTER_LATE_EFFECT_NS (2 * NS_PER_S)
/* One relapse in a long run must not double the length of that run. */
#define LONGEST_WATCH_NS (60 * NS_PER_S)

void readiness_note(struct readiness_history *history, uint64_t at_ns, bool is_ready)
{
    if (is_ready) {
        history->ready_since_ns = history->ready_since_ns ?: at_ns;
    } else if (history->ready_since_ns) {
        history->spans[history->relapses++ % READINESS_SPANS_MAX] =
            (struct readiness_span){history->ready_since_ns, at_ns};
        history->relapsed_ns = at_ns;
        history->ready_since_ns = 0;
    }
}

/* Relapses are not quite regular, so the replica has to outlast the span by a margin. */
static uint64_t find_watch_ns(const struct readiness_span *span, uint64_t calm_ns)
{
    if (span->end_ns <= calm_ns)
        return 0;
    if (span->begin_ns < calm_ns)
        return AFTER_LATE_EFFECT_NS;
    uint64_t watch_ns = (span->end_ns - span->begin_ns) * 3 / 2 + NS_PER_S;
    return watch_ns < LONGEST_WATCH_NS ? watch_ns : LONGEST_WATCH_NS;
}

uint64_t readiness_find_steady_ns(const struct readiness_history *history, uint64_t calm_ns)
{
    uint64_t longest_ns = 0;
    for (size_t i = 0; i < READINESS_SPANS_MAX; i++) {
        uint64_t watch_ns = find_watch_ns(&history->spans[i], calm_ns);
        if (watch_ns > longest_ns)
            longest_ns = watch_ns;
    }
    return longest_ns ? (history->ready_since_ns ?: history->relapsed_ns) + longest_ns : 0;
}
