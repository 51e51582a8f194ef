/* Tests when clients retry, and simulates a retry storm in virtual time. */
#include "tests/lib/test.h"

#include <string.h>

#include "chaos/workload/workload.h"
#include "proxy/base/monotonic.h"

static const struct experiment_retry every_second = {.first_ns = NS_PER_S};
static const struct experiment_retry backoff = {.first_ns = NS_PER_S, .longest_ns = 5 * NS_PER_S};
static const struct experiment_retry jitter = {
    .first_ns = NS_PER_S, .longest_ns = 16 * NS_PER_S, .jitter = true};

static uint64_t due(unsigned client, const struct experiment_retry *retry, unsigned number,
                    uint64_t ended_ns)
{
    const struct workload_client retrying = {.index = client};
    const struct workload_attempt failed = {
        .slot = 3, .number = number, .begun_ns = 10 * NS_PER_S, .ended_ns = ended_ns};
    return workload_retry_due(&retrying, retry, 1, &failed);
}

static void a_fixed_interval_counts_from_the_start_of_the_attempt(void **state)
{
    (void)state;
    for (unsigned number = 1; number < 100; number++) {
        assert_int_equal(due(0, &every_second, number, 10 * NS_PER_S + 1), 11 * NS_PER_S);
        assert_int_equal(due(0, &every_second, number, 12 * NS_PER_S), 12 * NS_PER_S);
    }
}

static void backoff_doubles_up_to_its_limit(void **state)
{
    (void)state;
    static const unsigned pauses[] = {1, 2, 4, 5, 5};
    for (unsigned i = 0; i < 5; i++)
        assert_int_equal(due(0, &backoff, i + 1, 20 * NS_PER_S), (20 + pauses[i]) * NS_PER_S);
    assert_int_equal(due(0, &backoff, UINT32_MAX, 20 * NS_PER_S), 25 * NS_PER_S);
}

static void jitter_is_a_seeded_fraction_of_the_pause(void **state)
{
    (void)state;
    enum { CLIENTS = 2000 };
    uint64_t sum_ns = 0;
    for (unsigned client = 0; client < CLIENTS; client++) {
        uint64_t pause_ns = due(client, &jitter, 3, 20 * NS_PER_S) - 20 * NS_PER_S;
        assert_compare(pause_ns, <, 4 * NS_PER_S);
        assert_int_equal(due(client, &jitter, 3, 20 * NS_PER_S) - 20 * NS_PER_S, pause_ns);
        sum_ns += pause_ns;
    }
    assert_in_range(sum_ns / CLIENTS, 19 * NS_PER_S / 10, 21 * NS_PER_S / 10);
}

/* ---- a storm --------------------------------------------------------------------------------- */

/* This models examples/storm without a network. The server is down for a while, and then has a
 * backlog. */
enum { CLIENTS = 1000, WORK_US = 3333, DOWN_S = 3, UP_S = 8, END_S = 16, SECONDS = END_S + 2 };

static const struct experiment_workload load = {
    .clients = CLIENTS, .rate_per_s = 150, .timeout_ns = NS_PER_S};

struct caller {
    struct workload_client client;
    struct workload_attempt attempt;
    uint64_t due_ns;
};

static struct caller *find_next(struct caller *callers)
{
    struct caller *next = &callers[0];
    for (unsigned i = 1; i < CLIENTS; i++)
        next = callers[i].due_ns < next->due_ns ? &callers[i] : next;
    return next;
}

/* Returns whether the response comes in time. *free_ns is when the server's backlog ends. */
static bool send_query(struct workload_attempt *attempt, uint64_t *free_ns)
{
    uint64_t now_ns = attempt->begun_ns;
    attempt->ended_ns = now_ns;
    if (now_ns >= DOWN_S * NS_PER_S && now_ns < UP_S * NS_PER_S)
        return false;
    *free_ns = (*free_ns > now_ns ? *free_ns : now_ns) + WORK_US * NS_PER_US;
    bool answered = *free_ns <= now_ns + load.timeout_ns;
    attempt->ended_ns = answered ? *free_ns : now_ns + load.timeout_ns;
    return answered;
}

static void go_on(struct caller *caller)
{
    uint64_t now_ns = caller->attempt.ended_ns;
    do
        caller->attempt.slot++;
    while (workload_slot_due(&caller->client, &load, 1, caller->attempt.slot) < now_ns);
    caller->due_ns = workload_slot_due(&caller->client, &load, 1, caller->attempt.slot);
    caller->attempt.number = 1;
}

static void play(const struct experiment_retry *retry, unsigned answered[SECONDS])
{
    static struct caller callers[CLIENTS];
    uint64_t free_ns = 0;
    memset(answered, 0, SECONDS * sizeof(*answered));
    for (unsigned i = 0; i < CLIENTS; i++) {
        callers[i] = (struct caller){.client = {.index = i}, .attempt = {.number = 1}};
        callers[i].due_ns = workload_slot_due(&callers[i].client, &load, 1, 0);
    }
    for (;;) {
        struct caller *caller = find_next(callers);
        struct workload_attempt *attempt = &caller->attempt;
        attempt->begun_ns = caller->due_ns;
        if (attempt->begun_ns >= END_S * NS_PER_S)
            return;
        if (send_query(attempt, &free_ns)) {
            answered[attempt->ended_ns / NS_PER_S]++;
            go_on(caller);
        } else {
            caller->due_ns = workload_retry_due(&caller->client, retry, 1, attempt);
            attempt->number++;
        }
    }
}

static void retries_every_second_keep_the_server_overloaded(void **state)
{
    (void)state;
    unsigned answered[SECONDS];
    play(&every_second, answered);
    for (unsigned s = 0; s < DOWN_S; s++)
        assert_compare(answered[s], >, 120);
    for (unsigned s = UP_S + 2; s < END_S; s++)
        assert_int_equal(answered[s], 0);
}

static void backoff_with_jitter_lets_the_server_recover(void **state)
{
    (void)state;
    unsigned answered[SECONDS];
    play(&jitter, answered);
    for (unsigned s = UP_S; s < END_S; s++)
        assert_compare(answered[s], >, 120);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_fixed_interval_counts_from_the_start_of_the_attempt),
        cmocka_unit_test(backoff_doubles_up_to_its_limit),
        cmocka_unit_test(jitter_is_a_seeded_fraction_of_the_pause),
        cmocka_unit_test(retries_every_second_keep_the_server_overloaded),
        cmocka_unit_test(backoff_with_jitter_lets_the_server_recover),
    };
    return cmocka_run_group_tests_name("chaos/driver/retry", tests, NULL, NULL);
}
