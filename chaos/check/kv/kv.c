/* Checks each key separately, in parallel where there are several cores. A key is first checked as
 * a register by its zones, which nearly always decides it, and otherwise by a search through
 * orders. To keep one hard key from using up the whole budget, each key first gets a few steps, and
 * undecided keys get eight times as many in each further round. */
#include "chaos/check/kv/kv.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "chaos/check/kv/key.h"
#include "chaos/check/kv/keys.h"
#include "chaos/check/kv/search.h"
#include "proxy/base/text.h"

#define FIRST_STEPS UINT64_C(10000)

struct check {
    const struct kv_history *history;
    struct kv_keys keys;
    const struct check_linearizable_limits *all;
    struct check_linearizable_limits each; /* the limits for each key in this round */
    bool alone;                            /* The keys are checked sequentially. */
    atomic_uint failed;                    /* the first failing key; later keys are skipped */
};

/* ---- one key -----------------------------------------------------------------------------------
 */

/* Checks the key by its zones. After a failure, key->operations have no valid order. */
static void settle(struct kv_key *key, const struct check_linearizable_limits *limits,
                   struct register_result *result)
{
    *result = (struct register_result){.verdict = CHECK_UNKNOWN};
    if (!key->prefix_free)
        return;
    register_zones(key->operations, key->operation_count, limits, NULL, result);
    if (result->verdict != CHECK_FAIL || key->impossible || kv_key_is_exact(key))
        return;
    result->verdict = CHECK_UNKNOWN;
    if (key->again || key->guessed)
        return;
    kv_key_loosen(key);
    register_zones(key->operations, key->operation_count, limits, NULL, result);
    if (result->verdict == CHECK_PASS)
        result->verdict = CHECK_UNKNOWN;
}

static void decide_key(struct check *check, struct kv_part *part)
{
    struct check_linearizable_limits limits = check->each;
    const uint32_t *members = check->keys.members + part->first;
    struct kv_key key;
    if (!kv_key_create(&key, check->history, members, part->count, limits.memory_bytes)) {
        part->result = (struct register_result){.verdict = CHECK_UNKNOWN, .out_of_memory = true};
        return;
    }
    limits.memory_bytes -= key.bytes;
    settle(&key, &limits, &part->result);
    part->taken += part->result.steps;
    if (part->result.verdict == CHECK_UNKNOWN) {
        part->searched = true;
        if (kv_key_is_exact(&key))
            register_solve(key.operations, key.operation_count, &limits, &part->result);
        else
            kv_search(check->history, members, part->count, &limits, &part->result);
        part->taken += part->result.steps;
    }
    kv_key_free(&key);
}

/* ---- rounds ------------------------------------------------------------------------------------
 */

/* A key that ran out of memory in parallel is retried with the whole budget. */
static bool is_due(const struct check *check, const struct kv_part *part)
{
    return part->result.verdict == CHECK_UNKNOWN &&
           (!part->result.out_of_memory || (check->alone && !part->alone));
}

static void evaluate_part(void *context, size_t i)
{
    struct check *check = context;
    struct kv_part *part = &check->keys.parts[i];
    unsigned failed = atomic_load(&check->failed);
    if (!is_due(check, part) || i > failed)
        return;
    decide_key(check, part);
    part->alone = check->alone;
    while (part->result.verdict == CHECK_FAIL && i < failed &&
           !atomic_compare_exchange_weak(&check->failed, &failed, (unsigned)i))
        ;
}

static void check_round(struct check *check)
{
    if (!check->alone)
        check->all->each(check->all->each_context, check->keys.count, evaluate_part, check);
    for (size_t i = 0; i < check->keys.count && check->alone; i++)
        evaluate_part(check, i);
}

/* Returns each pending key's share of the remaining steps, or 0 if no key is pending. */
static uint64_t share(const struct check *check)
{
    uint64_t left = check->all->steps, due = 0;
    for (size_t i = 0; i < check->keys.count; i++) {
        const struct kv_part *part = &check->keys.parts[i];
        left -= part->taken < left ? part->taken : left;
        due += is_due(check, part);
    }
    return due ? left / due : 0;
}

static bool is_stopped(const struct check *check)
{
    return check->all->stop && atomic_load(check->all->stop);
}

static bool is_over(const struct check *check)
{
    return is_stopped(check) || atomic_load(&check->failed) < check->keys.count;
}

static void check_all(struct check *check, unsigned threads)
{
    uint64_t memory_bytes = check->all->memory_bytes - check->keys.bytes, most;
    threads = threads < check->keys.count ? threads : check->keys.count;
    check->each = *check->all;
    check->alone = threads <= 1;
    check->each.memory_bytes = check->alone ? memory_bytes : memory_bytes / threads;
    for (uint64_t steps = FIRST_STEPS; !is_over(check) && (most = share(check)) > 0; steps *= 8) {
        check->each.steps = steps < most ? steps : most;
        check_round(check);
        if (steps >= most)
            break;
    }
    if (!check->alone)
        check_all(check, 1);
}

/* ---- the overall verdict ---- */

/* The search does not report which of the operations matter. */
static void set_fail(struct check *check, const struct kv_part *part,
                     struct kv_registers *registers, struct check_linearizable *result)
{
    const uint32_t *members = check->keys.members + part->first;
    struct kv_key key;
    struct register_result found;
    check->each = *check->all;
    check->each.memory_bytes -= check->keys.bytes;
    result->verdict = CHECK_FAIL;
    result->counterexample = memory_allocate(part->count * sizeof(result->counterexample[0]));
    snprintf(result->key, sizeof(result->key), "%s", part->name);
    if (kv_key_create(&key, check->history, members, part->count, check->each.memory_bytes)) {
        check->each.memory_bytes -= key.bytes;
        settle(&key, &check->each, &found);
        if (found.verdict == CHECK_FAIL || kv_key_is_exact(&key))
            kv_key_blame(&key, &check->each, registers, result);
        kv_key_free(&key);
    }
    for (uint32_t i = 0; i < part->count && !registers->roles; i++)
        result->counterexample[result->counterexample_count++] = members[i];
    snprintf(result->reason, sizeof(result->reason),
             "no order of the operations of key '%s' explains their results; the counterexample "
             "has %zu operations",
             result->key, result->counterexample_count);
}

static void set_unknown(const struct check *check, const struct kv_part *part,
                        struct check_linearizable *result)
{
    const struct register_result *found = &part->result;
    result->verdict = CHECK_UNKNOWN;
    snprintf(result->key, sizeof(result->key), "%s", part->name);
    snprintf(result->reason, sizeof(result->reason),
             "ran out of %s after %zu of %" PRIu32
             " operations of key '%s', whose appended strings are ambiguous",
             found->out_of_memory ? "memory"
             : is_stopped(check)  ? "time"
                                  : "steps",
             found->reached, part->taking_part, result->key);
}

static void set_untested(struct check_linearizable *result)
{
    result->untested = true;
    result->verdict = CHECK_UNKNOWN;
    snprintf(result->reason, sizeof(result->reason), "not tested: %s",
             result->checked == 0 ? "no operation was acknowledged"
                                  : "no get could have seen an acknowledged change");
}

static void conclude(struct check *check, struct kv_registers *registers,
                     struct check_linearizable *result)
{
    unsigned failed = atomic_load(&check->failed);
    const struct kv_part *unknown = NULL;
    for (uint32_t i = 0; i < check->keys.count; i++) {
        const struct kv_part *part = &check->keys.parts[i];
        result->checked += part->taking_part;
        result->tested |= part->tested;
        result->steps += part->taken;
        registers->searched += part->searched;
        if (!unknown && part->result.verdict == CHECK_UNKNOWN)
            unknown = part;
    }
    if (failed < check->keys.count)
        set_fail(check, &check->keys.parts[failed], registers, result);
    else if (unknown)
        set_unknown(check, unknown, result);
    else if (!result->tested)
        set_untested(result);
}

void check_kv(const struct kv_history *history, const struct check_linearizable_limits *limits,
              struct kv_registers *registers, struct check_linearizable *result)
{
    struct check_linearizable_limits bound =
        limits ? *limits : (struct check_linearizable_limits){0};
    bound.memory_bytes = bound.memory_bytes ? bound.memory_bytes : CHECK_MEMORY_BYTES;
    bound.steps = bound.steps ? bound.steps : CHECK_STEPS;
    *registers = (struct kv_registers){0};
    *result = (struct check_linearizable){.verdict = CHECK_PASS};
    struct check check = {.history = history, .all = &bound, .failed = UINT32_MAX};
    if (!kv_keys_create(&check.keys, history, bound.memory_bytes)) {
        result->verdict = CHECK_UNKNOWN;
        snprintf(result->reason, sizeof(result->reason),
                 "%zu operations don't fit into %" PRIu64 " MiB", history->count,
                 (bound.memory_bytes + (1 << 20) - 1) >> 20);
        return;
    }
    check_all(&check, bound.each ? bound.threads : 1);
    conclude(&check, registers, result);
    kv_keys_free(&check.keys);
}

void kv_registers_free(struct kv_registers *registers)
{
    free(registers->roles);
    *registers = (struct kv_registers){0};
}
