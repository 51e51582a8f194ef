#include "chaos/run/search.h"

#include <malloc.h>

#include "chaos/run/workers.h"

enum { KEPT_BYTES = 32 << 20 };

/* Each seed frees what the next one needs. To get it from the kernel again takes up to a fifth of
 * the time. */
static void keep_memory(void)
{
    mallopt(M_TRIM_THRESHOLD, KEPT_BYTES);
    mallopt(M_MMAP_THRESHOLD, KEPT_BYTES);
}

/* Seeds are begun in their order, so all below one that fails have been begun when it is known: who
 * began them finishes them, and nobody begins another. */
static bool is_over(const struct search *search, uint64_t at)
{
    uint64_t failed = search->lowest[REPORT_FAIL];
    return at >= search->count || (failed && at >= failed);
}

static void note(atomic_uint_least64_t *lowest, uint64_t at)
{
    uint64_t known = *lowest;
    while ((known == 0 || at + 1 < known) && !atomic_compare_exchange_weak(lowest, &known, at + 1))
        ;
}

static void play_lane(void *argument, size_t lane)
{
    struct search *search = argument;
    (void)lane;
    while (!*search->stop) {
        uint64_t at = atomic_fetch_add(&search->next, 1);
        if (is_over(search, at))
            return;
        note(&search->lowest[search->play(search->context, search->first + at)], at);
        search->played++;
    }
}

bool search_seeds(struct search *search, unsigned lanes, struct search_result *result)
{
    static const enum report_outcome order[] = {REPORT_FAIL, REPORT_CANNOT_RUN, REPORT_UNKNOWN,
                                                REPORT_PASS};
    keep_memory();
    workers_each(&lanes, lanes, play_lane, search);
    for (size_t i = 0; i < SEARCH_OUTCOMES; i++) {
        uint64_t lowest = search->lowest[order[i]];
        if (lowest == 0)
            continue;
        bool failed = order[i] == REPORT_FAIL;
        *result = (struct search_result){.seed = search->first + lowest - 1,
                                         .outcome = order[i],
                                         .searched = failed ? lowest : search->count};
        break;
    }
    return !*search->stop;
}
