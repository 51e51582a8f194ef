/* Shrinks a failing history to a minimal counterexample. The counterexample must fail
 * because of the history, not because of what was left out: removing the only write of 7 makes
 * every read of 7 wrong, which proves nothing. Operations are therefore removed together with all
 * that may depend on them.
 *
 * Operation c may depend on p if p may be the last change before c. That is the case if p writes a
 * value that c can have seen (the same value for a read or cas, any but the expected one for a
 * mismatch), p was called before c returned, and no change q certainly lies between them (q was
 * called after p returned, and returned before c was called).
 *
 * If a set of operations has a valid order, it still has one after such a removal, because each
 * remaining operation saw a change that also remains, and nothing new lies between them.
 * Conversely, if the rest has no order, the whole has none. This holds for every step, so the
 * counterexample proves the failure of the whole history. A read of a value that nobody wrote
 * remains on its own.
 *
 * The algorithm removes halves, quarters and so on down to single operations, until none can be
 * removed. If thousands of operations overlap and depend on each other, none can be removed, and
 * finding that out takes cubic time. The algorithm therefore stops when it has examined too many
 * operations since its last removal. */
#include "chaos/check/register/register.h"

#include <stdlib.h>
#include <string.h>

#include "proxy/base/sorted.h"
#include "proxy/base/text.h"

enum { LOOKS_MAX = 100000000, LOOKS_MORE_EACH = 1000 };

struct shrink {
    struct register_operation *operations;
    size_t count;
    size_t *optional;
    size_t optional_count;
    size_t *makers; /* the changes, by value, then in invocation order */
    size_t maker_count;
    uint64_t *between_ns;  /* for each change, the earliest return of a certainly later one */
    uint64_t *returned_ns; /* the running maximum of the required operations' returns */
    bool *removed;
    size_t *queue; /* removed changes whose dependents are still to be found */
    struct register_operation *kept;
    const struct check_linearizable_limits *limits;
    uint64_t *steps;
    uint64_t looks; /* the operations examined since the last removal */
    uint64_t blocked_ns;
};

static bool may_have_seen(const struct register_operation *operation, int64_t value)
{
    switch (operation->kind) {
    case REGISTER_READ:
        return operation->value == value;
    case REGISTER_CAS:
        return operation->expected == value;
    case REGISTER_MISMATCH:
        return operation->expected != value;
    default:
        return false;
    }
}

static int compare_makers(const void *left, const void *right, void *context)
{
    const struct register_operation *operations = context;
    size_t a = *(const size_t *)left, b = *(const size_t *)right;
    return COMPARE(operations[a].value, operations[b].value) ?: COMPARE(a, b);
}

static void find_makers(struct shrink *shrink)
{
    shrink->maker_count = shrink->optional_count = 0;
    for (size_t i = 0; i < shrink->count; i++) {
        if (register_is_change(&shrink->operations[i]))
            shrink->makers[shrink->maker_count++] = i;
        if (shrink->operations[i].optional && shrink->operations[i].kind == REGISTER_CAS)
            shrink->optional[shrink->optional_count++] = i;
    }
    if (shrink->maker_count)
        qsort_r(shrink->makers, shrink->maker_count, sizeof(shrink->makers[0]), compare_makers,
                shrink->operations);
}

/* Returns true if the operation's observed value had possible writers, and all are removed. */
static bool is_orphan(const struct shrink *shrink, size_t at)
{
    const struct register_operation *here = &shrink->operations[at];
    if (here->kind != REGISTER_READ && here->kind != REGISTER_CAS)
        return false;
    int64_t value = here->kind == REGISTER_READ ? here->value : here->expected;
    size_t low = SORTED_SEARCH(middle, 0, shrink->maker_count,
                               shrink->operations[shrink->makers[middle]].value < value);
    bool any = false;
    for (; low < shrink->maker_count; low++) {
        const struct register_operation *maker = &shrink->operations[shrink->makers[low]];
        if (maker->value != value || maker->invoke_ns > here->return_ns)
            break;
        if (shrink->makers[low] == at)
            continue;
        if (!shrink->removed[shrink->makers[low]])
            return false;
        any = true;
    }
    return any;
}

static size_t first_called_after(const struct shrink *shrink, uint64_t time_ns)
{
    return SORTED_SEARCH(at, 0, shrink->count, shrink->operations[at].invoke_ns <= time_ns);
}

static void find_between(struct shrink *shrink)
{
    uint64_t *earliest = memory_allocate_zeroed(shrink->count + 1, sizeof(*earliest));
    earliest[shrink->count] = HISTORY_NEVER; /* earliest return of a change from here on */
    for (size_t i = shrink->count; i-- > 0;) {
        const struct register_operation *here = &shrink->operations[i];
        bool sure = register_is_change(here) && !here->optional;
        earliest[i] = sure && here->return_ns < earliest[i + 1] ? here->return_ns : earliest[i + 1];
    }
    for (size_t i = 0; i < shrink->count; i++)
        shrink->between_ns[i] =
            earliest[first_called_after(shrink, shrink->operations[i].return_ns)];
    free(earliest);
    uint64_t latest_ns = 0;
    for (size_t i = 0; i < shrink->count; i++) {
        const struct register_operation *here = &shrink->operations[i];
        if (!here->optional && here->return_ns > latest_ns)
            latest_ns = here->return_ns;
        shrink->returned_ns[i] = latest_ns;
    }
}

/* Returns the first required operation that returned at time_ns or later. */
static size_t first_returned_at(const struct shrink *shrink, uint64_t time_ns)
{
    return SORTED_SEARCH(middle, 0, shrink->count, shrink->returned_ns[middle] < time_ns);
}

static void remove_dependent(struct shrink *shrink, const struct register_operation *gone,
                             size_t at, size_t *waiting)
{
    const struct register_operation *here = &shrink->operations[at];
    shrink->looks++;
    if (shrink->removed[at] || here->return_ns < gone->invoke_ns ||
        !may_have_seen(here, gone->value))
        return;
    shrink->removed[at] = true;
    if (register_is_change(here))
        shrink->queue[(*waiting)++] = at;
}

/* Examines only operations that are close in time, and optional ones, which never return. */
static void remove_dependents(struct shrink *shrink, size_t at, size_t *waiting)
{
    const struct register_operation *gone = &shrink->operations[at];
    uint64_t until_ns = shrink->between_ns[at];
    size_t first = first_returned_at(shrink, gone->invoke_ns);
    for (size_t i = 0; i < shrink->optional_count && shrink->optional[i] < first; i++)
        if (shrink->operations[shrink->optional[i]].invoke_ns <= until_ns)
            remove_dependent(shrink, gone, shrink->optional[i], waiting);
    for (size_t i = first; i < shrink->count && shrink->operations[i].invoke_ns <= until_ns; i++)
        remove_dependent(shrink, gone, i, waiting);
}

/* Removes all transitive dependents of the removed operations. Returns false if it gives up. */
static bool close_removal(struct shrink *shrink)
{
    size_t waiting = 0;
    for (size_t i = 0; i < shrink->count; i++)
        if (shrink->removed[i] && register_is_change(&shrink->operations[i]))
            shrink->queue[waiting++] = i;
    do {
        while (waiting > 0) {
            size_t at = shrink->queue[--waiting];
            remove_dependents(shrink, at, &waiting);
            if (shrink->looks > LOOKS_MAX + (uint64_t)LOOKS_MORE_EACH * shrink->count)
                return false;
        }
        for (size_t i = 0; i < shrink->count; i++) {
            if (shrink->removed[i] || !is_orphan(shrink, i))
                continue;
            shrink->removed[i] = true;
            if (register_is_change(&shrink->operations[i]))
                shrink->queue[waiting++] = i;
        }
    } while (waiting > 0);
    return true;
}

/* Removes what is marked with its dependents, if what is left still fails. */
static bool try_removal(struct shrink *shrink)
{
    if (!close_removal(shrink))
        *shrink->steps = 0;
    size_t kept = 0;
    for (size_t i = 0; i < shrink->count; i++)
        if (!shrink->removed[i])
            shrink->kept[kept++] = shrink->operations[i];
    struct register_result result = {.verdict = CHECK_UNKNOWN};
    if (kept > 0 && kept < shrink->count && *shrink->steps > 0) {
        struct check_linearizable_limits limits = *shrink->limits;
        limits.steps = *shrink->steps;
        register_solve(shrink->kept, kept, &limits, &result);
        bool over = result.out_of_time || result.steps >= *shrink->steps;
        *shrink->steps = over ? 0 : *shrink->steps - result.steps;
    }
    memset(shrink->removed, 0, shrink->count * sizeof(shrink->removed[0]));
    if (result.verdict != CHECK_FAIL)
        return false;
    memcpy(shrink->operations, shrink->kept, kept * sizeof(shrink->kept[0]));
    shrink->count = kept;
    shrink->looks = 0;
    shrink->blocked_ns = result.blocked_ns;
    find_between(shrink);
    find_makers(shrink);
    return true;
}

/* Tries to remove everything after the time of the first failure. */
static void try_tail(struct shrink *shrink)
{
    for (size_t i = 0; i < shrink->count; i++) {
        const struct register_operation *here = &shrink->operations[i];
        shrink->removed[i] = here->invoke_ns > shrink->blocked_ns ||
                             (!register_is_change(here) && here->return_ns > shrink->blocked_ns);
    }
    try_removal(shrink);
}

/* Tries to remove each consecutive range of `size` operations. */
static bool try_pieces(struct shrink *shrink, size_t size)
{
    bool any = false;
    for (size_t begin = 0; begin < shrink->count && *shrink->steps > 0;) {
        size_t end = begin + size < shrink->count ? begin + size : shrink->count;
        for (size_t i = begin; i < end; i++)
            shrink->removed[i] = true;
        if (try_removal(shrink))
            any = true;
        else
            begin = end;
    }
    return any;
}

size_t register_shrink(struct register_operation *operations, size_t count,
                       const struct check_linearizable_limits *limits, uint64_t *steps)
{
    uint64_t failed_ns = HISTORY_NEVER;
    count = register_narrow(operations, count, limits, steps, &failed_ns);
    uint64_t bytes = count * (sizeof(*operations) + 6 * sizeof(uint64_t) + sizeof(bool));
    struct check_linearizable_limits left = *limits;
    left.memory_bytes -= bytes < left.memory_bytes ? bytes : left.memory_bytes;
    if (left.memory_bytes == 0) {
        *steps = 0;
        return count;
    }
    struct shrink shrink = {.operations = operations,
                            .count = count,
                            .limits = &left,
                            .steps = steps,
                            .blocked_ns = failed_ns};
    shrink.between_ns = memory_allocate_zeroed(count, sizeof(shrink.between_ns[0]));
    shrink.makers = memory_allocate_zeroed(count, sizeof(shrink.makers[0]));
    shrink.optional = memory_allocate_zeroed(count, sizeof(shrink.optional[0]));
    shrink.returned_ns = memory_allocate_zeroed(count, sizeof(shrink.returned_ns[0]));
    shrink.removed = memory_allocate_zeroed(count, sizeof(shrink.removed[0]));
    shrink.queue = memory_allocate_zeroed(count, sizeof(shrink.queue[0]));
    shrink.kept = memory_allocate_zeroed(count, sizeof(shrink.kept[0]));
    find_between(&shrink);
    find_makers(&shrink);
    if (failed_ns == HISTORY_NEVER) {
        struct register_result result;
        register_solve(operations, count, &left, &result);
        shrink.blocked_ns = result.blocked_ns;
    }
    try_tail(&shrink);
    for (size_t size = shrink.count / 2; size > 1; size /= 2)
        try_pieces(&shrink, size);
    while (try_pieces(&shrink, 1))
        ;
    free(shrink.between_ns);
    free(shrink.makers);
    free(shrink.optional);
    free(shrink.returned_ns);
    free(shrink.removed);
    free(shrink.queue);
    free(shrink.kept);
    return shrink.count;
}
