/* Finds the time at which a history first fails. The zones decide quickly, so a binary search over
 * the returns of the observing operations is affordable. The history up to a time T has the
 * operations that were called by then. If they returned later, a cas becomes unknown and a read is
 * left out. A history that fails by T also fails by every later time.
 *
 * The zones then name a set of operations that includes the change that each of them saw. If the
 * whole history had a valid order, this set would have one too. */
#include <stdlib.h>
#include <string.h>

#include "chaos/check/register/register.h"
#include "proxy/base/sorted.h"
#include "proxy/base/text.h"

struct narrow {
    const struct register_operation *operations;
    size_t count;
    uint64_t *returns; /* the observers' distinct return times, sorted */
    size_t return_count;
    struct register_operation *known; /* the history up to the time being tried */
    size_t *origins;                  /* the index in `operations` of each entry of `known` */
    uint8_t *shows;
    size_t known_count;
    const struct check_linearizable_limits *limits;
    uint64_t *steps;
};

static bool is_observer(const struct register_operation *operation)
{
    return operation->kind != REGISTER_WRITE && !operation->optional;
}

static void know_until(struct narrow *narrow, uint64_t time_ns)
{
    narrow->known_count = 0;
    for (size_t i = 0; i < narrow->count && narrow->operations[i].invoke_ns <= time_ns; i++) {
        struct register_operation operation = narrow->operations[i];
        if (is_observer(&operation) && operation.return_ns > time_ns) {
            if (operation.kind != REGISTER_CAS)
                continue;
            operation.optional = true;
            operation.return_ns = HISTORY_NEVER;
        }
        narrow->origins[narrow->known_count] = i;
        narrow->known[narrow->known_count++] = operation;
    }
}

/* Returns true if the history certainly fails by returns[at]. It then sets *last to the index of
 * the last return in the evidence. */
static bool fails_by(struct narrow *narrow, size_t at, size_t *last)
{
    struct register_result result;
    if (*narrow->steps == 0)
        return false;
    know_until(narrow, narrow->returns[at]);
    memset(narrow->shows, 0, narrow->count);
    register_zones(narrow->known, narrow->known_count, narrow->limits, narrow->shows, &result);
    *narrow->steps -= result.steps < *narrow->steps ? result.steps : *narrow->steps;
    if (result.verdict != CHECK_FAIL)
        return false;
    uint64_t shown_ns = 0;
    for (size_t i = 0; i < narrow->known_count; i++)
        if (narrow->shows[i] && is_observer(&narrow->known[i]) &&
            narrow->known[i].return_ns > shown_ns)
            shown_ns = narrow->known[i].return_ns;
    for (*last = at; shown_ns && *last > 0 && narrow->returns[*last - 1] >= shown_ns;)
        --*last;
    return true;
}

static void find_returns(struct narrow *narrow)
{
    size_t used = 0;
    for (size_t i = 0; i < narrow->count; i++)
        if (is_observer(&narrow->operations[i]))
            narrow->returns[used++] = narrow->operations[i].return_ns;
    if (used > 1)
        qsort(narrow->returns, used, sizeof(narrow->returns[0]), sorted_compare_uint64);
    for (size_t i = 0; i < used; i++)
        if (i == 0 || narrow->returns[i] != narrow->returns[i - 1])
            narrow->returns[narrow->return_count++] = narrow->returns[i];
}

/* Returns the index of the first return by which the history fails, or return_count if no failure
 * is known. Most histories fail only once, so the preceding return is tried first. */
static size_t find_first(struct narrow *narrow)
{
    size_t high, low = 0, last;
    if (narrow->return_count == 0 || !fails_by(narrow, narrow->return_count - 1, &high))
        return narrow->return_count;
    for (size_t at = high; at > 0 && low < high; at = low + (high - low) / 2 + 1) {
        if (fails_by(narrow, at - 1, &last))
            high = last;
        else
            low = at;
    }
    return high;
}

/* Returns true if the evidence has a cas but omits a possible writer of its expected value. Such
 * evidence would prove nothing. */
static bool lacks_maker(const struct narrow *narrow)
{
    for (size_t i = 0; i < narrow->known_count; i++) {
        const struct register_operation *cas = &narrow->operations[narrow->origins[i]];
        bool made = !narrow->shows[i] || cas->kind != REGISTER_CAS;
        for (size_t j = 0; j < narrow->known_count && !made; j++)
            made = narrow->shows[j] && j != i && narrow->known[j].kind != REGISTER_READ &&
                   narrow->known[j].value == cas->expected;
        for (size_t j = 0; j < narrow->count && !made; j++)
            if (narrow->operations[j].invoke_ns <= cas->return_ns && j != narrow->origins[i] &&
                (narrow->operations[j].kind == REGISTER_WRITE ||
                 narrow->operations[j].kind == REGISTER_CAS) &&
                narrow->operations[j].value == cas->expected)
                return true;
    }
    return false;
}

size_t register_narrow(struct register_operation *operations, size_t count,
                       const struct check_linearizable_limits *limits, uint64_t *steps,
                       uint64_t *failed_ns)
{
    size_t kept = 0, last;
    uint64_t bytes = (count + 1) * (sizeof(*operations) + sizeof(uint64_t) + sizeof(size_t) + 1);
    if (bytes > limits->memory_bytes)
        return count;
    struct check_linearizable_limits left = *limits;
    left.memory_bytes -= bytes;
    struct narrow narrow = {
        .operations = operations, .count = count, .limits = &left, .steps = steps};
    narrow.returns = memory_allocate_zeroed(count + 1, sizeof(narrow.returns[0]));
    narrow.known = memory_allocate_zeroed(count + 1, sizeof(narrow.known[0]));
    narrow.origins = memory_allocate_zeroed(count + 1, sizeof(narrow.origins[0]));
    narrow.shows = memory_allocate_zeroed(count + 1, sizeof(narrow.shows[0]));
    find_returns(&narrow);
    size_t first = find_first(&narrow);
    if (first < narrow.return_count && fails_by(&narrow, first, &last)) {
        *failed_ns = narrow.returns[first];
        bool enough = !lacks_maker(&narrow);
        for (size_t i = 0; i < narrow.known_count && enough; i++)
            if (narrow.shows[i])
                operations[kept++] = operations[narrow.origins[i]];
    }
    free(narrow.returns);
    free(narrow.known);
    free(narrow.origins);
    free(narrow.shows);
    return kept ? kept : count;
}
