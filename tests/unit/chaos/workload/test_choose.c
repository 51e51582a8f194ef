#include "tests/lib/test.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/history/reads.h"
#include "chaos/workload/outcome.h"
#include "chaos/workload/workload.h"
#include "proxy/base/monotonic.h"

static const struct experiment_workload mixed = {
    .clients = 4, .keys = 3, .rate_per_s = 200, .weights = {50, 30, 20}};

static void the_same_seed_chooses_the_same_operations(void **state)
{
    (void)state;
    struct workload_client a, b, other;
    unsigned differ = 0;
    workload_client_init(&a, 2, 7, mixed.keys);
    workload_client_init(&b, 2, 7, mixed.keys);
    workload_client_init(&other, 2, 8, mixed.keys);
    for (int i = 0; i < 200; i++) {
        struct history_operation x = {0}, y = {0}, z = {0};
        unsigned kx, ky, kz;
        workload_choose(&a, &mixed, &x, &kx);
        workload_choose(&b, &mixed, &y, &ky);
        workload_choose(&other, &mixed, &z, &kz);
        assert_int_equal(x.function, y.function);
        assert_int_equal(x.value, y.value);
        assert_string_equal(x.key, y.key);
        differ += x.function != z.function || kx != kz;
    }
    assert_compare(differ, >, 50);
    workload_client_free(&a);
    workload_client_free(&b);
    workload_client_free(&other);
}

static void a_client_that_cannot_read_writes_to_learn_a_value(void **state)
{
    (void)state;
    static const struct experiment_workload workloads[] = {
        {.kind = EXPERIMENT_REGISTER, .clients = 1, .keys = 1, .weights = {0, 0, 1}},
        {.kind = EXPERIMENT_SET, .clients = 1, .keys = 1, .weights = {0, 0, 1}}};
    for (size_t i = 0; i < 2; i++) {
        struct workload_client client;
        struct history_operation operation = {0};
        workload_client_init(&client, 0, 7, 1);
        client.cannot_read = true;
        workload_choose(&client, &workloads[i], &operation, &(unsigned){0});
        assert_int_equal(operation.function, i ? HISTORY_ADD : HISTORY_WRITE);
        assert_compare(operation.value, >, 0);
        workload_client_free(&client);
    }
}

/* A client removes only elements that it has seen, and retries until it knows that they are
 * gone. */
static void a_client_removes_only_elements_that_it_has_seen(void **state)
{
    (void)state;
    static const struct experiment_workload removals = {
        .kind = EXPERIMENT_SET, .clients = 1, .keys = 1, .rate_per_s = 200, .weights = {0, 0, 1}};
    struct workload_client client;
    struct history history = {0};
    struct history_operation operation = {0};
    unsigned key;
    workload_client_init(&client, 0, 7, removals.keys);
    workload_choose(&client, &removals, &operation, &key);
    assert_int_equal(operation.function, HISTORY_LIST);
    reads_record(&history, &operation, (const int64_t[]){12}, 1);
    workload_learn(&client, &removals, key, &history, &operation);
    workload_choose(&client, &removals, &operation, &key);
    assert_int_equal(operation.function, HISTORY_REMOVE);
    assert_int_equal(operation.value, 12);
    static const enum history_outcome open[] = {HISTORY_UNKNOWN, HISTORY_FAIL};
    for (size_t i = 0; i < 2; i++) {
        operation.outcome = open[i];
        workload_learn(&client, &removals, key, &history, &operation);
        workload_choose_again(&client, &removals, &operation, &key);
        assert_int_equal(operation.function, HISTORY_REMOVE);
        assert_int_equal(operation.value, 12);
    }
    operation.outcome = HISTORY_MISMATCH;
    workload_learn(&client, &removals, key, &history, &operation);
    workload_choose(&client, &removals, &operation, &key);
    assert_int_equal(operation.function, HISTORY_LIST);
    workload_client_free(&client);
    history_free(&history);
}

static void operations_follow_the_mix_and_write_unique_values(void **state)
{
    (void)state;
    enum { CLIENTS = 4, EACH = 3000 };
    static bool seen[(EACH + 1) * 2 * CLIENTS];
    unsigned count[3] = {0}, keys[3] = {0};
    for (unsigned c = 0; c < CLIENTS; c++) {
        struct workload_client client;
        workload_client_init(&client, c, 1, mixed.keys);
        for (unsigned k = 0; k < mixed.keys; k++)
            client.last_seen[k] = 5; /* Otherwise a cas would become a read. */
        for (int i = 0; i < EACH; i++) {
            struct history_operation operation = {0};
            unsigned key;
            workload_choose(&client, &mixed, &operation, &key);
            count[operation.function]++;
            keys[key]++;
            if (operation.function == HISTORY_READ)
                continue;
            assert_compare(operation.value, >, 0);
            assert_false(seen[operation.value]);
            seen[operation.value] = true;
        }
        workload_client_free(&client);
    }
    assert_in_range(count[HISTORY_READ], 5700, 6300);
    assert_in_range(count[HISTORY_WRITE], 3350, 3850);
    assert_in_range(count[HISTORY_CAS], 2200, 2600);
    for (unsigned k = 0; k < 3; k++)
        assert_in_range(keys[k], 3700, 4300);
}

/* A retry writes a new value, and does not affect later choices. */
static void a_retry_repeats_the_operation_with_a_new_value(void **state)
{
    (void)state;
    struct workload_client steady, trying;
    workload_client_init(&steady, 2, 7, mixed.keys);
    workload_client_init(&trying, 2, 7, mixed.keys);
    for (int i = 0; i < 200; i++) {
        struct history_operation once = {0}, first = {0}, again = {0};
        unsigned keys[3];
        workload_choose(&steady, &mixed, &once, &keys[0]);
        workload_choose(&trying, &mixed, &first, &keys[1]);
        workload_choose_again(&trying, &mixed, &again, &keys[2]);
        assert_int_equal(first.function, once.function);
        assert_int_equal(again.function, once.function);
        assert_string_equal(again.key, once.key);
        assert_int_equal(keys[2], keys[0]);
        if (once.function != HISTORY_READ)
            assert_int_not_equal(again.value, first.value);
    }
    workload_client_free(&steady);
    workload_client_free(&trying);
}

static void a_cas_expects_what_was_last_seen(void **state)
{
    (void)state;
    static const struct experiment_workload cas_only = {
        .clients = 1, .keys = 1, .rate_per_s = 1, .weights = {[HISTORY_CAS] = 1}};
    struct workload_client client;
    struct history_operation operation = {0};
    unsigned key;
    workload_client_init(&client, 0, 1, 1);
    workload_choose(&client, &cas_only, &operation, &key);
    assert_int_equal(operation.function, HISTORY_READ); /* The client knows no value yet. */
    operation.outcome = HISTORY_OK;
    operation.value = 77;
    workload_learn(&client, &cas_only, key, NULL, &operation);
    workload_choose(&client, &cas_only, &operation, &key);
    assert_int_equal(operation.function, HISTORY_CAS);
    assert_int_equal(operation.expected, 77);
    int64_t written = operation.value;
    operation.outcome = HISTORY_FAIL; /* A failure reveals nothing about the value. */
    workload_learn(&client, &cas_only, key, NULL, &operation);
    assert_int_equal(client.last_seen[0], 77);
    operation.outcome = HISTORY_OK;
    workload_learn(&client, &cas_only, key, NULL, &operation);
    assert_int_equal(client.last_seen[0], written);
    operation.outcome = HISTORY_MISMATCH;
    workload_learn(&client, &cas_only, key, NULL, &operation);
    workload_choose(&client, &cas_only, &operation, &key);
    assert_int_equal(operation.function, HISTORY_READ);
    workload_client_free(&client);
}

/* Plays one client against correct registers, and counts its operations on the first key and on
 * the others. */
static void count_register_operations(unsigned index, unsigned counts[2][HISTORY_CAS + 1])
{
    static const struct experiment_workload racing = {.kind = EXPERIMENT_REGISTER,
                                                      .clients = 8,
                                                      .keys = 7,
                                                      .weights = {20, 15, 65},
                                                      .collides = true};
    int64_t values[7];
    struct workload_client client;
    workload_client_init(&client, index, 7, racing.keys);
    for (unsigned key = 0; key < racing.keys; key++)
        values[key] = HISTORY_NIL;
    for (client.slot = 0; client.slot < 600; client.slot++) {
        struct history_operation operation = {.outcome = HISTORY_OK};
        unsigned key;
        workload_choose(&client, &racing, &operation, &key);
        counts[key > 0][operation.function]++;
        if (operation.function == HISTORY_CAS)
            assert_int_equal(operation.expected, values[key]);
        if (operation.function == HISTORY_READ)
            operation.value = values[key];
        values[key] = operation.value;
        workload_learn(&client, &racing, key, NULL, &operation);
    }
    workload_client_free(&client);
}

static void half_of_the_colliding_clients_build_chains_without_overwrites(void **state)
{
    (void)state;
    unsigned contestant[2][HISTORY_CAS + 1] = {0}, other[2][HISTORY_CAS + 1] = {0};
    count_register_operations(3, contestant);
    count_register_operations(4, other);
    assert_compare(contestant[0][HISTORY_CAS], >, 300);
    assert_int_equal(contestant[1][HISTORY_CAS] + other[0][HISTORY_CAS], 0);
    assert_int_equal(other[1][HISTORY_WRITE], 6); /* Each key needs a first value. */
    assert_compare(other[1][HISTORY_CAS], >, 480);
}

static void slots_keep_the_rate_and_their_order(void **state)
{
    (void)state;
    uint64_t interval_ns = mixed.clients * NS_PER_S / mixed.rate_per_s;
    for (unsigned c = 0; c < mixed.clients; c++) {
        struct workload_client client = {.index = c};
        for (uint64_t slot = 0; slot < 500; slot++) {
            uint64_t due = workload_slot_due(&client, &mixed, 3, slot);
            assert_compare(due, >=, slot * interval_ns);
            assert_compare(due, <, (slot + 1) * interval_ns);
        }
    }
}

static struct history_operation interpret(enum history_function function, int code, bool sent,
                                          const struct resp_reply *reply, const char *message)
{
    struct history_operation operation = {.function = function, .value = 1};
    outcome_interpret_register(&operation, code, sent, reply, message);
    return operation;
}

static struct resp_reply reply_of(enum resp_kind kind, const char *text)
{
    return (struct resp_reply){.kind = kind, .text = text, .length = strlen(text)};
}

static void register_replies_determine_the_outcome(void **state)
{
    (void)state;
    struct resp_reply ok = reply_of(RESP_STATUS, "OK"), nil = reply_of(RESP_NIL, "");
    struct resp_reply number = reply_of(RESP_BULK, "42");
    struct resp_reply one = {.kind = RESP_INTEGER, .integer = 1}, zero = {.kind = RESP_INTEGER};
    struct history_operation read = interpret(HISTORY_READ, 0, true, &number, NULL);
    assert_int_equal(read.outcome, HISTORY_OK);
    assert_int_equal(read.value, 42);
    read = interpret(HISTORY_READ, 0, true, &nil, NULL);
    assert_int_equal(read.outcome, HISTORY_OK);
    assert_int_equal(read.value, HISTORY_NIL);
    assert_int_equal(interpret(HISTORY_WRITE, 0, true, &ok, NULL).outcome, HISTORY_OK);
    assert_int_equal(interpret(HISTORY_WRITE, 0, true, &nil, NULL).outcome, HISTORY_UNKNOWN);
    assert_int_equal(interpret(HISTORY_CAS, 0, true, &one, NULL).outcome, HISTORY_OK);
    assert_int_equal(interpret(HISTORY_CAS, 0, true, &zero, NULL).outcome, HISTORY_MISMATCH);
    assert_int_equal(interpret(HISTORY_CAS, 0, true, &nil, NULL).outcome, HISTORY_MISMATCH);
    assert_int_equal(interpret(HISTORY_CAS, 0, true, &number, NULL).outcome, HISTORY_UNKNOWN);
}

/* A read that returns garbage succeeds, with a value that no client wrote. */
static void a_malformed_value_is_recorded_as_garbage(void **state)
{
    (void)state;
    static const char *const texts[] = {"4x",
                                        "",
                                        "x",
                                        "0",
                                        "007",
                                        " 5",
                                        "+5",
                                        "-5",
                                        "\n",
                                        "99999999999999999999",
                                        "-9223372036854775808"};
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        struct resp_reply reply = reply_of(RESP_BULK, texts[i]);
        struct history_operation read = interpret(HISTORY_READ, 0, true, &reply, NULL);
        assert_int_equal(read.outcome, HISTORY_OK);
        assert_int_equal(read.value, HISTORY_GARBAGE);
        assert_memory_equal(read.reason, "unexpected reply '", 18);
    }
    struct resp_reply reply = {.kind = RESP_BULK, .text = "5\0x", .length = 3};
    assert_int_equal(interpret(HISTORY_READ, 0, true, &reply, NULL).value, HISTORY_GARBAGE);
    reply = (struct resp_reply){.kind = RESP_INTEGER, .integer = 5};
    assert_int_equal(interpret(HISTORY_READ, 0, true, &reply, NULL).value, HISTORY_GARBAGE);
    assert_string_equal(interpret(HISTORY_READ, 0, true, &reply, NULL).reason,
                        "unexpected reply :5");
    char big[200];
    memset(big, 'x', sizeof(big));
    reply = (struct resp_reply){.kind = RESP_BULK, .text = big, .length = sizeof(big)};
    struct history_operation read = interpret(HISTORY_READ, 0, true, &reply, NULL);
    assert_int_equal(strlen(read.reason), sizeof(read.reason) - 1);
    reply = reply_of(RESP_STATUS, "QUEUED");
    read = interpret(HISTORY_READ, 0, true, &reply, NULL);
    assert_int_equal(read.outcome, HISTORY_OK);
    assert_string_equal(read.reason, "unexpected reply 'QUEUED'");
    struct history_operation write = interpret(HISTORY_WRITE, 0, true, &reply, NULL);
    assert_int_equal(write.outcome, HISTORY_UNKNOWN);
    assert_int_equal(write.value, 1);

    struct workload_client client; /* No later cas expects the garbage. */
    workload_client_init(&client, 0, 1, 1);
    workload_learn(&client, &mixed, 0, NULL, &read);
    assert_int_equal(client.last_seen[0], HISTORY_NIL);
    workload_client_free(&client);
}

static void refused_writes_fail_and_unanswered_writes_are_unknown(void **state)
{
    (void)state;
    struct resp_reply quorum = reply_of(RESP_ERROR, "NOQUORUM I am alone");
    struct resp_reply done = reply_of(RESP_ERROR, "NOTDONE too late");
    struct resp_reply other = reply_of(RESP_ERROR, "ERR what\n\x01");
    static const enum history_function changing[] = {HISTORY_WRITE, HISTORY_CAS};
    for (size_t i = 0; i < 2; i++) {
        enum history_function f = changing[i];
        assert_int_equal(interpret(f, 0, true, &quorum, NULL).outcome, HISTORY_FAIL);
        assert_int_equal(interpret(f, 0, true, &done, NULL).outcome, HISTORY_FAIL);
        assert_int_equal(interpret(f, 0, true, &other, NULL).outcome, HISTORY_UNKNOWN);
        assert_int_equal(interpret(f, -ETIMEDOUT, true, NULL, "timed out").outcome,
                         HISTORY_UNKNOWN);
        assert_int_equal(interpret(f, -ECONNREFUSED, false, NULL, "refused").outcome, HISTORY_FAIL);
    }
    assert_int_equal(interpret(HISTORY_READ, 0, true, &other, NULL).outcome, HISTORY_FAIL);
    struct history_operation read = interpret(HISTORY_READ, -ETIMEDOUT, true, NULL, "timed out");
    assert_int_equal(read.outcome, HISTORY_FAIL);
    assert_string_equal(read.reason, "timed out");
    assert_string_equal(interpret(HISTORY_READ, 0, true, &quorum, NULL).reason,
                        "NOQUORUM I am alone");
    assert_string_equal(interpret(HISTORY_READ, 0, true, &other, NULL).reason, "ERR what??");
}

static void an_unsupported_command_is_reported(void **state)
{
    (void)state;
    struct history history = {0};
    struct error error = {0};
    struct history_operation cas = {.function = HISTORY_CAS,
                                    .outcome = HISTORY_UNKNOWN,
                                    .reason = "ERR unknown command 'CAS', with args"};
    struct history_operation write = {.function = HISTORY_WRITE, .outcome = HISTORY_OK};
    assert_int_equal(workload_check_commands(&history, &error), 0);
    history_add(&history, &write);
    assert_int_equal(workload_check_commands(&history, &error), 0);
    history_add(&history, &cas);
    assert_int_equal(workload_check_commands(&history, &error), -EOPNOTSUPP);
    assert_non_null(strstr(error.message, "does not support CAS"));
    assert_non_null(strstr(error.message, "mix: {read: 60, write: 40}"));
    cas.outcome = HISTORY_MISMATCH; /* One response shows that the command exists. */
    cas.reason[0] = '\0';
    history_add(&history, &cas);
    assert_int_equal(workload_check_commands(&history, &error), 0);
    history_free(&history);
}

static void a_long_reason_is_cut(void **state)
{
    (void)state;
    char text[300];
    memset(text, 'x', sizeof(text));
    text[299] = '\0';
    struct history_operation read = interpret(HISTORY_READ, -EIO, true, NULL, text);
    assert_int_equal(strlen(read.reason), sizeof(read.reason) - 1);
}

/* Clients move on to new keys over time, and all appended values are unique. */
static void transactions_read_and_append(void **state)
{
    (void)state;
    static const struct experiment_workload lists = {
        .kind = EXPERIMENT_LIST_APPEND, .clients = 2, .keys = 3, .rate_per_s = 100};
    enum { EACH = 100 };
    static bool seen[8 * EACH * EXPERIMENT_CLIENTS_MAX];
    size_t appends = 0, reads = 0;
    for (unsigned c = 0; c < 2; c++) {
        struct txn_history txns = {0};
        struct workload_client client;
        workload_client_init(&client, c, 1, lists.keys);
        client.txns = &txns;
        for (int i = 0; i < EACH; i++) {
            struct history_operation operation = {0};
            unsigned key;
            client.slot = (uint64_t)i;
            workload_choose(&client, &lists, &operation, &key);
            assert_int_equal(operation.function, HISTORY_TXN);
            assert_int_equal(operation.value, i);
            assert_int_equal(txns.count, i + 1);
            assert_compare(txns.txns[i].count, >=, 1);
        }
        for (size_t i = 0; i < txns.operation_count; i++) {
            bool append = txns.operations[i].length == TXN_WRITES;
            appends += append;
            reads += !append;
            if (append) {
                assert_false(seen[txns.operations[i].value]);
                seen[txns.operations[i].value] = true;
            }
        }
        assert_int_equal(txns.key_count, 12); /* The 100 transactions change keys every 32. */
        workload_client_free(&client);
        txn_history_free(&txns);
    }
    assert_compare(appends, >, 150);
    assert_compare(reads, >, 150);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(transactions_read_and_append),
        cmocka_unit_test(a_client_that_cannot_read_writes_to_learn_a_value),
        cmocka_unit_test(the_same_seed_chooses_the_same_operations),
        cmocka_unit_test(a_client_removes_only_elements_that_it_has_seen),
        cmocka_unit_test(operations_follow_the_mix_and_write_unique_values),
        cmocka_unit_test(a_retry_repeats_the_operation_with_a_new_value),
        cmocka_unit_test(a_cas_expects_what_was_last_seen),
        cmocka_unit_test(half_of_the_colliding_clients_build_chains_without_overwrites),
        cmocka_unit_test(slots_keep_the_rate_and_their_order),
        cmocka_unit_test(register_replies_determine_the_outcome),
        cmocka_unit_test(a_malformed_value_is_recorded_as_garbage),
        cmocka_unit_test(refused_writes_fail_and_unanswered_writes_are_unknown),
        cmocka_unit_test(an_unsupported_command_is_reported),
        cmocka_unit_test(a_long_reason_is_cut),
    };
    return cmocka_run_group_tests_name("choose", tests, NULL, NULL);
}
