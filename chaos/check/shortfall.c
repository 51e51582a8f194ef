#include "chaos/check/shortfall.h"

#include <string.h>

void check_usual_add(struct check_usual *sum, const struct check_usual *more)
{
    *sum = (struct check_usual){sum->answered + more->answered, sum->failed + more->failed,
                                sum->blocked + more->blocked, sum->stuck + more->stuck,
                                sum->bursts + more->bursts};
}

double check_usual_share(const struct check_usual *usual, bool is_pace)
{
    uint64_t lost = is_pace ? usual->blocked - usual->stuck : usual->failed + usual->stuck;
    return usual->answered ? (double)lost / (double)(usual->answered + lost) : 0;
}

static bool asks_the_same(const struct check_shortfall *a, const struct check_shortfall *b)
{
    return strcmp(a->probe, b->probe) == 0 && strcmp(a->command, b->command) == 0 &&
           a->writes == b->writes && a->is_pace == b->is_pace && a->servers == b->servers &&
           a->is_violation == b->is_violation && a->candidates == b->candidates &&
           a->is_silent == b->is_silent && ((a->candidates && !a->is_silent) || a->node == b->node);
}

void check_shortfalls_add(struct check_shortfalls *all, const struct check_shortfall *shortfall)
{
    for (struct check_shortfall *kept = all->items; kept < all->items + all->count; kept++) {
        if (asks_the_same(kept, shortfall)) {
            *kept = shortfall->excuse > kept->excuse ? *shortfall : *kept;
            return;
        }
    }
    if (all->count < CHECK_SHORTFALLS_MAX)
        all->items[all->count++] = *shortfall;
    else
        all->has_more = true;
}

void check_shortfalls_merge(struct check_shortfalls *all, const struct check_shortfalls *more)
{
    if (!all->count) {
        *all = *more;
        return;
    }
    for (size_t i = 0; i < more->count; i++)
        check_shortfalls_add(all, &more->items[i]);
    all->has_more |= more->has_more;
}
