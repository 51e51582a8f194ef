/* A history is linearizable if the operations of each key are (locality, by Herlihy and Wing; see
 * also Horn and Kroening). The keys may be checked on several cores, and the verdict names the
 * first failing key in sorted order. A key that exhausts its budget does not end the check, because
 * a failure of another key is more useful than an unknown verdict. To keep one hard key from using
 * up all steps and time, each key first gets a small budget, and the undecided keys share the rest.
 *
 * A history without an acknowledged change, or without a response under the same key that could
 * have shown it, cannot be wrong. It has a valid order, but its verdict is unknown. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "chaos/check/check.h"
#include "chaos/check/parts.h"
#include "proxy/base/text.h"

#define FIRST_STEPS UINT64_C(50) /* per operation, which suffices for most histories */

struct check {
    const struct check_linearizable_limits *limits;
    struct parts parts;
    uint64_t memory_bytes; /* the budget left after splitting by key */
    atomic_size_t failed;  /* the first failing key; later keys are skipped */
};

static void set_unknown(struct check_linearizable *result, const struct part *part,
                        const struct check_linearizable_limits *limits)
{
    const struct register_result *search = &part->result;
    const char *key = part->key;
    size_t count = part->count;
    result->verdict = CHECK_UNKNOWN;
    snprintf(result->key, sizeof(result->key), "%s", key);
    if (search->out_of_memory)
        snprintf(result->reason, sizeof(result->reason),
                 "ran out of %" PRIu64 " MiB after %zu of %zu operations of key '%s'",
                 (limits->memory_bytes + (1 << 20) - 1) >> 20, search->reached, count, key);
    else if (search->out_of_time)
        snprintf(result->reason, sizeof(result->reason),
                 "ran out of time after %zu of %zu operations of key '%s'", search->reached, count,
                 key);
    else
        snprintf(result->reason, sizeof(result->reason),
                 "ran out of steps (%" PRIu64 ") after %zu of %zu operations of key '%s'",
                 search->steps, search->reached, count, key);
}

static void set_fail(struct check_linearizable *result, const struct part *part,
                     const struct check *check)
{
    struct check_linearizable_limits limits = *check->limits;
    struct register_operation *operations = check->parts.operations + part->first;
    const char *key = part->key;
    uint64_t steps = limits.steps;
    limits.memory_bytes = check->memory_bytes;
    size_t counterexample = register_shrink(operations, part->count, &limits, &steps);
    result->verdict = CHECK_FAIL;
    snprintf(result->key, sizeof(result->key), "%s", key);
    snprintf(result->reason, sizeof(result->reason),
             "no order of the operations of key '%s' explains their results; the counterexample "
             "has %zu operations",
             key, counterexample);
    result->counterexample =
        memory_allocate_zeroed(counterexample, sizeof(result->counterexample[0]));
    result->counterexample_count = counterexample;
    result->smallest = steps > 0;
    for (size_t i = 0; i < counterexample; i++)
        result->counterexample[i] = operations[i].index;
}

static void set_untested(struct check_linearizable *result)
{
    result->untested = true;
    result->verdict = CHECK_UNKNOWN;
    snprintf(result->reason, sizeof(result->reason), "not tested: %s",
             result->checked == 0 ? "no operation was acknowledged"
                                  : "no read or cas could have seen an acknowledged change");
}

/* ---- rounds ------------------------------------------------------------------------------------
 */

static void check_part(void *context, size_t i)
{
    struct check *check = context;
    struct part *part = &check->parts.items[i];
    size_t failed = atomic_load(&check->failed);
    if (!part->due || i > failed)
        return;
    struct check_linearizable_limits limits = *check->limits;
    limits.steps = part->steps;
    limits.memory_bytes = part->memory_bytes;
    register_solve(check->parts.operations + part->first, part->count, &limits, &part->result);
    part->taken += part->result.steps;
    while (part->result.verdict == CHECK_FAIL && i < failed &&
           !atomic_compare_exchange_weak(&check->failed, &failed, i))
        ;
}

static void check_round(struct check *check, unsigned threads)
{
    const struct check_linearizable_limits *limits = check->limits;
    if (threads > 1)
        limits->each(limits->each_context, check->parts.count, check_part, check);
    for (size_t i = 0; i < check->parts.count && threads <= 1; i++)
        check_part(check, i);
}

/* Gives each key a small initial budget. */
static void begin(struct check *check, unsigned threads)
{
    uint64_t all = check->parts.operation_count;
    for (size_t i = 0; i < check->parts.count; i++) {
        struct part *part = &check->parts.items[i];
        uint64_t share = check->limits->steps / (all ? all : 1) * part->count;
        part->due = true;
        part->steps = FIRST_STEPS * part->count < share ? FIRST_STEPS * part->count : share;
        part->memory_bytes = check->memory_bytes / threads;
    }
}

/* Divides the remaining budget among the undecided keys. Returns false if none would get more of
 * the resource that it exhausted. */
static bool share_remaining_budget(struct check *check, unsigned threads)
{
    uint64_t left = check->limits->steps;
    size_t open = 0, due = 0;
    for (size_t i = 0; i < check->parts.count; i++) {
        const struct part *part = &check->parts.items[i];
        left -= part->taken < left ? part->taken : left;
        open += part->result.verdict == CHECK_UNKNOWN;
    }
    uint64_t memory_bytes = check->memory_bytes / (threads < open || !open ? threads : open);
    for (size_t i = 0; i < check->parts.count; i++) {
        struct part *part = &check->parts.items[i];
        part->due = part->result.verdict == CHECK_UNKNOWN &&
                    (part->result.out_of_memory ? memory_bytes > part->memory_bytes
                                                : left / open > part->steps);
        due += part->due;
        part->steps = part->due ? left / open : part->steps;
        part->memory_bytes = part->due ? memory_bytes : part->memory_bytes;
    }
    return due > 0;
}

static bool is_over(const struct check *check)
{
    bool over = check->limits->stop && atomic_load(check->limits->stop);
    return over || atomic_load(&check->failed) < check->parts.count;
}

static void check_parts(struct check *check)
{
    size_t most = check->parts.count ? check->parts.count : 1;
    unsigned threads = check->limits->each && check->limits->threads ? check->limits->threads : 1;
    threads = threads < most ? threads : (unsigned)most;
    begin(check, threads);
    check_round(check, threads);
    for (; threads > 0;
         threads = threads > 1 ? 1 : 0) /* The last pass gives each key all the memory. */
        while (!is_over(check) && share_remaining_budget(check, threads))
            check_round(check, threads);
}

/* Combines the verdicts of the keys. */
static void conclude(struct check *check, struct check_linearizable *result)
{
    size_t failed = atomic_load(&check->failed);
    const struct part *unknown = NULL;
    for (size_t i = 0; i < check->parts.count && i <= failed; i++) {
        const struct part *part = &check->parts.items[i];
        result->checked += part->count;
        result->tested |= part->tested;
        result->steps += part->taken;
        if (!unknown && part->result.verdict == CHECK_UNKNOWN)
            unknown = part;
    }
    if (failed < check->parts.count)
        set_fail(result, &check->parts.items[failed], check);
    else if (unknown)
        set_unknown(result, unknown, check->limits);
    else if (!result->tested)
        set_untested(result);
}

static void set_too_large(struct check_linearizable *result, const struct history *history,
                          const struct check_linearizable_limits *limits)
{
    result->verdict = CHECK_UNKNOWN;
    snprintf(result->reason, sizeof(result->reason),
             "%zu operations don't fit into %" PRIu64 " MiB", history->count,
             (limits->memory_bytes + (1 << 20) - 1) >> 20);
}

void check_linearizable(const struct history *history,
                        const struct check_linearizable_limits *limits,
                        struct check_linearizable *result)
{
    struct check_linearizable_limits bound =
        limits ? *limits : (struct check_linearizable_limits){0};
    bound.memory_bytes = bound.memory_bytes ? bound.memory_bytes : CHECK_MEMORY_BYTES;
    bound.steps = bound.steps ? bound.steps : CHECK_STEPS;
    *result = (struct check_linearizable){.verdict = CHECK_PASS};
    struct check check = {.limits = &bound, .failed = SIZE_MAX};
    if (!parts_create(&check.parts, history, bound.memory_bytes)) {
        set_too_large(result, history, &bound);
        return;
    }
    check.memory_bytes = bound.memory_bytes - check.parts.bytes;
    check_parts(&check);
    conclude(&check, result);
    parts_free(&check.parts);
}

void check_linearizable_free(struct check_linearizable *result)
{
    free(result->counterexample);
    *result = (struct check_linearizable){0};
}
