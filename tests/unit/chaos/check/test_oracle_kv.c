/* Compares the checker of string stores with a search through every order of the operations. */
#include "tests/unit/chaos/check/lib_oracle.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/check/kv/kv.h"
#include "chaos/check/kv/length.h"
#include "chaos/check/kv/search.h"
#include "proxy/base/random.h"

enum { CLIENTS = 4, OPERATIONS_MAX = 9, STRING_SIZE = 64 };

/* ---- the oracle ---- */

static bool order_from(const struct kv_history *history, uint32_t left, const char *state)
{
    uint64_t end = HISTORY_NEVER;
    bool known = false;
    for (size_t i = 0; i < history->count; i++) {
        const struct kv_operation *operation = &history->operations[i];
        if (!(left >> i & 1) || operation->outcome != HISTORY_OK)
            continue;
        known = true;
        end = operation->end < end ? operation->end : end;
    }
    for (size_t i = 0; i < history->count && known; i++) {
        const struct kv_operation *operation = &history->operations[i];
        const char *value = text_get(&history->bytes) + operation->value.at;
        char after[OPERATIONS_MAX * STRING_SIZE];
        if (!(left >> i & 1) || operation->invoke > end || operation->outcome == HISTORY_FAIL)
            continue;
        bool fits = operation->function != KV_GET || operation->outcome == HISTORY_UNKNOWN ||
                    (strlen(state) == operation->value.length &&
                     memcmp(state, value, operation->value.length) == 0);
        snprintf(after, sizeof(after), "%s%.*s", operation->function == KV_PUT ? "" : state,
                 operation->function == KV_GET ? 0 : (int)operation->value.length, value);
        if (fits && order_from(history, left & ~(UINT32_C(1) << i), after))
            return true;
    }
    return !known;
}

/* ---- histories ---------------------------------------------------------------------------------
 */

struct client {
    bool busy, done;
    size_t operation;
    uint32_t process;
};
struct drawing {
    struct random_stream random;
    const char *const *pieces;
    size_t piece_count, used;
    bool once; /* Each piece is used only once. */
    unsigned put_percent;
    char state[STRING_SIZE * OPERATIONS_MAX];
    struct client clients[CLIENTS];
    uint32_t next_process;
};

static uint64_t below(struct drawing *drawing, uint64_t bound)
{
    return random_below(random_next(&drawing->random), bound);
}

static void call(struct drawing *drawing, struct kv_history *history, struct client *client,
                 uint64_t now)
{
    struct kv_operation operation = {
        .process = client->process, .key = "k", .invoke = now, .end = HISTORY_NEVER};
    operation.outcome = HISTORY_UNKNOWN;
    operation.function = below(drawing, 100) < 45                     ? KV_GET
                         : below(drawing, 100) < drawing->put_percent ? KV_PUT
                                                                      : KV_APPEND;
    size_t which = drawing->once ? drawing->used++ : below(drawing, drawing->piece_count);
    const char *piece = operation.function == KV_GET ? "" : drawing->pieces[which];
    operation.value = kv_keep(history, piece, strlen(piece));
    *client = (struct client){true, false, history->count, client->process};
    kv_add(history, &operation);
}

static void take_effect(struct drawing *drawing, struct kv_history *history, struct client *client)
{
    struct kv_operation *operation = &history->operations[client->operation];
    client->done = true;
    if (operation->function == KV_GET) {
        operation->value = kv_keep(history, drawing->state, strlen(drawing->state));
        return;
    }
    size_t length = operation->function == KV_PUT ? 0 : strlen(drawing->state);
    snprintf(drawing->state + length, sizeof(drawing->state) - length, "%.*s",
             (int)operation->value.length, text_get(&history->bytes) + operation->value.at);
}

static void draw_operations(struct drawing *drawing, struct kv_history *history, size_t count)
{
    size_t ended = 0;
    for (uint32_t i = 0; i < CLIENTS; i++)
        drawing->clients[i].process = i;
    drawing->next_process = CLIENTS;
    for (uint64_t now = 1; ended < count; now++) {
        struct client *client = &drawing->clients[below(drawing, CLIENTS)];
        if (!client->busy && history->count < count) {
            call(drawing, history, client, now);
        } else if (client->busy && !client->done && below(drawing, 10)) {
            take_effect(drawing, history, client);
        } else if (client->busy) {
            struct kv_operation *operation = &history->operations[client->operation];
            bool known = client->done && below(drawing, 8);
            bool failed = !below(drawing, client->done ? 40 : 2); /* It may be a lie. */
            operation->outcome = failed ? HISTORY_FAIL : known ? HISTORY_OK : HISTORY_UNKNOWN;
            known |= failed;
            operation->end = known ? now : HISTORY_NEVER;
            client->process = known ? client->process : drawing->next_process++;
            client->busy = false;
            ended++;
        }
    }
}

/* May replace a get's result with another operation's string, or with two random pieces. */
static void make_wrong(struct drawing *drawing, struct kv_history *history)
{
    struct kv_operation *one = &history->operations[below(drawing, history->count)];
    const struct kv_operation *other = &history->operations[below(drawing, history->count)];
    char string[2 * STRING_SIZE];
    if (one->function != KV_GET)
        return;
    if (below(drawing, 2)) {
        one->value = other->value;
        return;
    }
    snprintf(string, sizeof(string), "%s%s", drawing->pieces[below(drawing, 4)],
             drawing->pieces[below(drawing, 4)]);
    one->value = kv_keep(history, string, strlen(string));
}

/* The pieces of a history are unique, repeated, or prefixes of each other. */
enum { ONCE, AGAIN, ALIKE, KINDS };

static int draw(uint64_t seed, size_t most, struct kv_history *history)
{
    static const char *const pieces[KINDS][OPERATIONS_MAX] = {
        {"a", "b", "c", "xd", "xe", "f", "g", "h", "xi"},
        {"a", "b", "xc", "xd", "a", ""},
        {"a", "b", "ab", "", "ba", "a"},
    };
    struct drawing drawing = {.random = {.key = random_mix(seed + 1)}};
    int kind = most > OPERATIONS_MAX ? AGAIN : (int)below(&drawing, KINDS);
    drawing.once = kind == ONCE;
    drawing.pieces = pieces[kind];
    drawing.piece_count = kind == AGAIN ? 1 + below(&drawing, 6) : 6;
    drawing.put_percent = below(&drawing, 2) ? 30 : 0;
    draw_operations(&drawing, history, 1 + below(&drawing, most));
    for (uint64_t wrong = below(&drawing, 3); wrong > 0; wrong--)
        make_wrong(&drawing, history);
    return kind;
}

static bool puts_twice(const struct kv_history *history)
{
    const char *bytes = text_get(&history->bytes);
    for (size_t i = 0; i < history->count; i++)
        for (size_t j = 0; j < i; j++) {
            const struct kv_operation *a = &history->operations[i], *b = &history->operations[j];
            if (a->function == KV_PUT && b->function == KV_PUT &&
                a->value.length == b->value.length &&
                memcmp(bytes + a->value.at, bytes + b->value.at, a->value.length) == 0)
                return true;
        }
    return false;
}

/* Returns true if the counterexample has a valid order when all other changes are optional, and
 * other gets only fix the positions of appends. */
static bool counterexample_has_order(struct kv_history *history,
                                     const struct kv_registers *registers,
                                     const struct check_linearizable *result)
{
    uint32_t included = 0, shown = 0;
    for (size_t i = 0; i < result->counterexample_count; i++) {
        const struct kv_role *role = &registers->roles[result->counterexample[i]];
        included |= UINT32_C(1) << result->counterexample[i];
        if (history->operations[result->counterexample[i]].function == KV_APPEND &&
            role->shown_by != KV_NOBODY)
            shown |= UINT32_C(1) << role->shown_by;
    }
    for (size_t i = 0; i < history->count; i++) {
        struct kv_operation *operation = &history->operations[i];
        if (included >> i & 1 || operation->outcome == HISTORY_FAIL)
            continue;
        if (operation->function != KV_GET)
            included |= UINT32_C(1) << i;
        else
            operation->invoke = 0;
        operation->outcome = operation->function == KV_GET ? HISTORY_OK : HISTORY_UNKNOWN;
        operation->end = operation->function == KV_GET ? HISTORY_NEVER - 1 : HISTORY_NEVER;
    }
    return order_from(history, included | shown, "");
}

static void assert_valid_counterexample(struct kv_history *history,
                                        const struct kv_registers *registers,
                                        const struct check_linearizable *result, uint64_t seed)
{
    struct text why = {0};
    kv_explain(history, registers, result, &why);
    assert_non_null(strstr(text_get(&why), "  why: "));
    if (strstr(text_get(&why), "why: in every order") && registers->roles && !puts_twice(history) &&
        counterexample_has_order(history, registers, result))
        fail_msg("seed %llu: these have an order\n%s", (unsigned long long)seed, text_get(&why));
    text_free(&why);
}

/* Returns whether an answered get could have seen an acknowledged change. */
static bool puts_to_the_test(const struct kv_history *history)
{
    for (size_t i = 0; i < history->count; i++)
        for (size_t k = 0; k < history->count; k++) {
            const struct kv_operation *change = &history->operations[i];
            const struct kv_operation *get = &history->operations[k];
            if (change->function != KV_GET && change->outcome == HISTORY_OK &&
                get->function == KV_GET && get->outcome == HISTORY_OK && get->end >= change->invoke)
                return true;
        }
    return false;
}

static void fail_with(const struct kv_history *history)
{
    static const char *const functions[] = {"get", "put", "append"};
    static const char *const outcomes[] = {"ok", "fail", "fail", "info"};
    for (size_t i = 0; i < history->count; i++) {
        const struct kv_operation *operation = &history->operations[i];
        print_error("from %llu to %lld: %s \"%.*s\" %s\n", (unsigned long long)operation->invoke,
                    (long long)operation->end, functions[operation->function],
                    (int)operation->value.length, text_get(&history->bytes) + operation->value.at,
                    outcomes[operation->outcome]);
    }
    fail();
}

static void verdicts_agree_with_brute_force(void **state)
{
    (void)state;
    uint64_t trials = oracle_histories();
    struct oracle_tally tally = {.name = "kv"};
    size_t seen[KINDS][2] = {{0}}, searched[KINDS] = {0};
    for (uint64_t seed = 0; seed < trials; seed++) {
        struct kv_history history = {0};
        struct kv_registers registers;
        struct check_linearizable result;
        int kind = draw(seed, OPERATIONS_MAX, &history);
        bool orderable = order_from(&history, (UINT32_C(1) << history.count) - 1, "");
        check_kv(&history, NULL, &registers, &result);
        enum check_verdict expected = !orderable                   ? CHECK_FAIL
                                      : puts_to_the_test(&history) ? CHECK_PASS
                                                                   : CHECK_UNKNOWN;
        if (!oracle_agrees(&tally, seed, expected, result.verdict))
            fail_with(&history);
        if (orderable && kv_length_find(&history, "k", &(struct kv_shortfall){0}))
            fail_msg("seed %llu: a right string is called too short", (unsigned long long)seed);
        searched[kind] += registers.searched;
        if (result.verdict == CHECK_FAIL)
            assert_valid_counterexample(&history, &registers, &result, seed);
        seen[kind][orderable]++;
        check_linearizable_free(&result);
        kv_registers_free(&registers);
        kv_history_free(&history);
    }
    oracle_finish(&tally);
    /* Every kind must often pass and often fail. */
    for (int i = 0; i < 2 * KINDS && trials >= 10000; i++)
        assert_compare(seen[i / 2][i % 2], >, trials / 50);
    assert_int_equal(searched[ONCE], 0);
    if (trials >= 10000) /* most of these need no search either */
        assert_compare(searched[AGAIN], <, (seen[AGAIN][0] + seen[AGAIN][1]) / 5);
}

/* Compares the fast path with the search on longer histories with repeated pieces. */
static void the_fast_path_agrees_with_the_full_search(void **state)
{
    (void)state;
    enum { OPERATIONS = 40 };
    const char *wanted = getenv("TRIALS");
    uint64_t trials = wanted ? strtoull(wanted, NULL, 10) : 20000;
    size_t settled[2] = {0};
    uint32_t members[OPERATIONS];
    for (uint32_t i = 0; i < OPERATIONS; i++)
        members[i] = i;
    for (uint64_t seed = 0; seed < trials; seed++) {
        struct kv_history history = {0};
        struct kv_registers registers;
        struct check_linearizable result;
        struct register_result found;
        struct check_linearizable_limits limits = {.memory_bytes = CHECK_MEMORY_BYTES,
                                                   .steps = CHECK_STEPS};
        draw(seed, OPERATIONS, &history);
        check_kv(&history, &limits, &registers, &result);
        kv_search(&history, members, history.count, &limits, &found);
        if ((result.verdict == CHECK_FAIL) != (found.verdict == CHECK_FAIL))
            fail_msg("seed %llu: %s, but by search %s", (unsigned long long)seed,
                     check_verdict_name(result.verdict), check_verdict_name(found.verdict));
        settled[result.verdict == CHECK_FAIL] += registers.searched == 0;
        check_linearizable_free(&result);
        kv_registers_free(&registers);
        kv_history_free(&history);
    }
    for (int i = 0; i < 2 && trials >= 10000; i++)
        assert_compare(settled[i], >, trials / 10);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(verdicts_agree_with_brute_force),
        cmocka_unit_test(the_fast_path_agrees_with_the_full_search),
    };
    return cmocka_run_group_tests_name("oracle_kv", tests, NULL, NULL);
}
