#include "tests/lib/test.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "chaos/workload/workload.h"

struct line {
    const char *request; /* words, each followed by a space */
    const char *answer;  /* the reply, or NULL for a timeout */
};

/* Converts an encoded command into words such as "GET a ". */
static void read_words(const char *command, struct text *words)
{
    const char *at = strchr(command, '\n') + 1;
    while (*at) {
        size_t length;
        assert_int_equal(sscanf(at, "$%zu", &length), 1);
        at = strchr(at, '\n') + 1;
        text_append(words, "%.*s ", (int)length, at);
        at += length + 2;
    }
}

/* Checks each request and supplies its reply. The last reply must end the exchange. */
static void converse(struct exchange *exchange, const struct line *lines, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        struct text words = {0};
        struct resp_reply reply = {.kind = RESP_NIL, .text = ""};
        const char *text = lines[i].answer;
        read_words(text_get(&exchange->request), &words);
        assert_string_equal(text_get(&words), lines[i].request);
        text_free(&words);
        if (text)
            assert_int_equal(resp_parse_reply(text, strlen(text), &reply), strlen(text));
        struct exchange_response answer = {
            .code = text ? 0 : -ETIMEDOUT, .sent = true, .reply = &reply, .message = "timed out"};
        assert_int_equal(exchange_take(exchange, &answer), i + 1 < count);
    }
    exchange_end(exchange);
}
#define CONVERSE(exchange, ...)                                                                    \
    converse(exchange, (const struct line[]){__VA_ARGS__},                                         \
             sizeof((const struct line[]){__VA_ARGS__}) / sizeof(struct line))

static void simple_operations_take_one_request(void **state)
{
    (void)state;
    static const struct {
        enum history_function function;
        const char *key;
        struct line line;
        enum history_outcome outcome;
    } cases[] = {
        {HISTORY_READ, "k1", {"GET k1 ", "$1\r\n7\r\n"}, HISTORY_OK},
        {HISTORY_READ, "k1", {"GET k1 ", NULL}, HISTORY_FAIL},
        {HISTORY_WRITE, "k1", {"SET k1 5 ", "+OK\r\n"}, HISTORY_OK},
        {HISTORY_WRITE, "k1", {"SET k1 5 ", NULL}, HISTORY_UNKNOWN},
        {HISTORY_CAS, "k1", {"CAS k1 4 5 ", ":0\r\n"}, HISTORY_MISMATCH},
        {HISTORY_ADD, "set", {"SADD set 5 ", ":1\r\n"}, HISTORY_OK},
        {HISTORY_REMOVE, "set", {"SREM set 5 ", ":0\r\n"}, HISTORY_MISMATCH},
        {HISTORY_ADD, "counter", {"INCRBY counter 5 ", ":12\r\n"}, HISTORY_OK},
        {HISTORY_READ, "counter", {"GET counter ", "$1\r\n0\r\n"}, HISTORY_OK},
        {HISTORY_PUT, "k1", {"SET k1 5, ", "+OK\r\n"}, HISTORY_OK},
        {HISTORY_APPEND, "k1", {"APPEND k1 5, ", ":4\r\n"}, HISTORY_OK},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct history_operation operation = {
            .function = cases[i].function, .value = 5, .expected = 4};
        struct exchange exchange;
        snprintf(operation.key, sizeof(operation.key), "%s", cases[i].key);
        exchange_begin(&exchange, EXPERIMENT_REDIS, "", &operation, NULL);
        converse(&exchange, &cases[i].line, 1);
        assert_int_equal(operation.outcome, cases[i].outcome);
    }
}

static void a_set_read_returns_all_elements(void **state)
{
    (void)state;
    static const struct {
        enum experiment_system system;
        struct line line;
    } cases[] = {
        {EXPERIMENT_APKV, {"SMEMBERS set ", "*2\r\n$1\r\n3\r\n$2\r\n12\r\n"}},
        {EXPERIMENT_RAFTKV, {"GET set ", "$4\r\n3 12\r\n"}},
    };
    for (size_t i = 0; i < 2; i++) {
        struct history_operation operation = {.function = HISTORY_LIST, .key = "set"};
        struct exchange exchange;
        exchange_begin(&exchange, cases[i].system, "", &operation, NULL);
        converse(&exchange, &cases[i].line, 1);
        assert_int_equal(operation.outcome, HISTORY_OK);
        assert_int_equal(exchange.count, 2);
        assert_int_equal(exchange.elements[0], 3);
        assert_int_equal(exchange.elements[1], 12);
        free(exchange.elements);
        exchange_begin(&exchange, cases[i].system, "", &operation, NULL);
        CONVERSE(&exchange, {cases[i].line.request, "-LOADING wait\r\n"});
        assert_int_equal(operation.outcome, HISTORY_FAIL);
        assert_string_equal(operation.reason, "LOADING wait");
    }
}

/* ---- transactions ---------------------------------------------------------------------------- */

static void begin_txn(struct txn_history *txns, struct exchange *exchange,
                      struct history_operation *operation)
{
    *txns = (struct txn_history){.lists = true};
    txn_begin(txns, &(struct txn){0});
    txn_add(txns,
            &(struct txn_operation){.key = txn_key(txns, "a"), .length = TXN_WRITES, .value = 9});
    txn_add(txns, &(struct txn_operation){.key = txn_key(txns, "b")});
    txn_add(txns, &(struct txn_operation){.key = txn_key(txns, "a")});
    *operation = (struct history_operation){.function = HISTORY_TXN};
    exchange_begin(exchange, EXPERIMENT_RAFTKV, "", operation, txns);
}

static void a_transaction_watches_reads_and_commits(void **state)
{
    (void)state;
    struct txn_history txns;
    struct history_operation operation;
    struct text seen = {0};
    struct exchange exchange;
    begin_txn(&txns, &exchange, &operation);
    assert_false(exchange.bound);
    CONVERSE(&exchange, {"WATCH a b ", "+OK\r\n"}, {"GET a ", "$3\r\n3 7\r\n"},
             {"GET b ", "$-1\r\n"}, {"MULTI ", "+OK\r\n"}, {"SET a 3 7 9 ", "+QUEUED\r\n"},
             {"EXEC ", "*1\r\n+OK\r\n"});
    assert_true(exchange.bound);
    assert_false(exchange.must_close);
    assert_int_equal(operation.outcome, HISTORY_OK);
    txn_write(&txns, 0, false, &seen);
    assert_string_equal(text_get(&seen), "[[\"append\",\"a\",9],[\"r\",\"b\",[]],"
                                         "[\"r\",\"a\",[3,7,9]]]");
    text_free(&seen);
    txn_history_free(&txns);
}

static void only_keys_get_the_prefix(void **state)
{
    (void)state;
    struct txn_history txns;
    struct history_operation operation;
    struct exchange exchange;
    begin_txn(&txns, &exchange, &operation);
    exchange_end(&exchange);
    exchange_begin(&exchange, EXPERIMENT_REDIS, "p_", &operation, &txns);
    CONVERSE(&exchange, {"WATCH p_a p_b ", "+OK\r\n"}, {"GET p_a ", "$-1\r\n"},
             {"GET p_b ", "$-1\r\n"}, {"MULTI ", "+OK\r\n"}, {"SET p_a 9 ", "+QUEUED\r\n"},
             {"EXEC ", "*1\r\n+OK\r\n"});
    txn_history_free(&txns);
}

static void a_transaction_that_stops_before_exec_fails(void **state)
{
    (void)state;
    struct txn_history txns;
    struct history_operation operation;
    struct exchange exchange;
    begin_txn(&txns, &exchange, &operation);
    CONVERSE(&exchange, {"WATCH a b ", "+OK\r\n"}, {"GET a ", NULL});
    assert_true(exchange.must_close);
    assert_int_equal(exchange.code, -ETIMEDOUT);
    assert_int_equal(operation.outcome, HISTORY_FAIL);
    txn_history_free(&txns);

    begin_txn(&txns, &exchange, &operation);
    CONVERSE(&exchange, {"WATCH a b ", "+OK\r\n"}, {"GET a ", "$-1\r\n"}, {"GET b ", "$-1\r\n"},
             {"MULTI ", "+OK\r\n"}, {"SET a 9 ", "+QUEUED\r\n"}, {"EXEC ", NULL});
    assert_int_equal(operation.outcome, HISTORY_UNKNOWN);
    txn_history_free(&txns);
}

static void an_addition_is_retried_after_a_conflict(void **state)
{
    (void)state;
    struct history_operation operation = {.function = HISTORY_ADD, .key = "set", .value = 5};
    struct exchange exchange;
    exchange_begin(&exchange, EXPERIMENT_RAFTKV, "", &operation, NULL);
    CONVERSE(&exchange, {"WATCH set ", "+OK\r\n"}, {"GET set ", "$-1\r\n"}, {"MULTI ", "+OK\r\n"},
             {"SET set 5 ", "+QUEUED\r\n"}, {"EXEC ", "*-1\r\n"}, {"WATCH set ", "+OK\r\n"},
             {"GET set ", "$1\r\n3\r\n"}, {"MULTI ", "+OK\r\n"}, {"SET set 3 5 ", "+QUEUED\r\n"},
             {"EXEC ", "*1\r\n+OK\r\n"});
    assert_int_equal(operation.outcome, HISTORY_OK);
}

/* ---- a bank without transactions ------------------------------------------------------------- */

static void begin_transfer(struct txn_history *txns, struct exchange *exchange,
                           struct history_operation *operation)
{
    *txns = (struct txn_history){.balances = true};
    txn_begin(txns, &(struct txn){0});
    txn_add(txns, &(struct txn_operation){
                      .key = txn_key(txns, "k1"), .length = TXN_WRITES, .value = -30});
    txn_add(txns,
            &(struct txn_operation){.key = txn_key(txns, "k2"), .length = TXN_WRITES, .value = 30});
    *operation = (struct history_operation){.function = HISTORY_TXN};
    exchange_begin(exchange, EXPERIMENT_APKV, "", operation, txns);
}

static void an_apkv_transfer_updates_one_account_at_a_time(void **state)
{
    (void)state;
    struct txn_history txns;
    struct history_operation operation;
    struct exchange exchange;
    begin_transfer(&txns, &exchange, &operation);
    CONVERSE(&exchange, {"HGET bank k1 ", "$3\r\n-70\r\n"}, {"HINCRBY bank k1 -30 ", ":-100\r\n"},
             {"HINCRBY bank k2 30 ", ":30\r\n"});
    assert_int_equal(operation.outcome, HISTORY_OK);
    txn_history_free(&txns);
    begin_transfer(&txns, &exchange, &operation);
    CONVERSE(&exchange, {"HGET bank k1 ", "$3\r\n-71\r\n"});
    assert_int_equal(operation.outcome, HISTORY_MISMATCH);
    assert_string_equal(operation.reason, OUTCOME_DECLINED);
    txn_history_free(&txns);
    begin_transfer(&txns, &exchange, &operation);
    CONVERSE(&exchange, {"HGET bank k1 ", "$-1\r\n"}, {"HINCRBY bank k1 -30 ", ":-30\r\n"},
             {"HINCRBY bank k2 30 ", NULL});
    assert_int_equal(operation.outcome, HISTORY_UNKNOWN); /* Half of the transfer was applied. */
    txn_history_free(&txns);
}

static void garbage_ends_a_transaction_before_it_writes(void **state)
{
    (void)state;
    struct txn_history txns;
    struct history_operation operation;
    struct exchange exchange;
    begin_txn(&txns, &exchange, &operation);
    CONVERSE(&exchange, {"WATCH a b ", "*0\r\n"});
    assert_int_equal(operation.outcome, HISTORY_FAIL);
    assert_true(operation.is_garbage);
    txn_history_free(&txns);
    begin_transfer(&txns, &exchange, &operation);
    CONVERSE(&exchange, {"HGET bank k1 ", "$1\r\nx\r\n"});
    assert_int_equal(operation.outcome, HISTORY_FAIL);
    assert_string_equal(operation.reason, "unexpected reply 'x'");
    txn_history_free(&txns);
}

/* ---- resending ------------------------------------------------------------------------------- */

struct resender {
    struct experiment_workload workload;
    struct workload_client client;
    struct history_operation operation;
    uint64_t now_ns;
};

/* The client has seen the value 4, and its first operation is a cas from 4 to 1. */
static void begin_resender(struct resender *self, enum experiment_resend mode)
{
    *self = (struct resender){.workload = {.kind = EXPERIMENT_REGISTER,
                                           .clients = 1,
                                           .keys = 1,
                                           .weights = {[HISTORY_CAS] = 1},
                                           .resend = mode}};
    workload_client_init(&self->client, 0, 1, 1);
    self->client.last_seen[0] = 4;
}

/* Plays one attempt, and returns whether the write is to be sent again. */
static bool attempt(struct resender *self, const struct line *lines, size_t count)
{
    struct exchange exchange;
    unsigned key;
    bool is_first = self->now_ns == 0;
    self->operation = (struct history_operation){.invoke_ns = ++self->now_ns};
    (is_first ? workload_choose : workload_choose_again)(&self->client, &self->workload,
                                                         &self->operation, &key);
    exchange_begin(&exchange, EXPERIMENT_RAFTKV, "p_", &self->operation, NULL);
    exchange_use_session(&exchange, workload_session(&self->client, &self->workload));
    converse(&exchange, lines, count);
    self->operation.settled_ns = ++self->now_ns;
    return workload_defer(&self->client, &self->workload, &self->operation, key);
}
#define ATTEMPT(self, ...)                                                                         \
    attempt(self, (const struct line[]){__VA_ARGS__},                                              \
            sizeof((const struct line[]){__VA_ARGS__}) / sizeof(struct line))

static void a_resent_write_is_one_operation_and_never_fails(void **state)
{
    (void)state;
    static const struct {
        const char *last_reply;
        enum history_outcome outcome;
        bool in_session, is_deferred;
    } cases[] = {
        {":1\r\n", HISTORY_OK, true, false},
        {":0\r\n", HISTORY_MISMATCH, true, false},
        {"-NOSESSION session 9\r\n", HISTORY_UNKNOWN, true, false},
        {"-NOTDONE no\r\n", HISTORY_UNKNOWN, true, true},
        {":1\r\n", HISTORY_OK, false, false},
        {":0\r\n", HISTORY_UNKNOWN, false, false},
        {"-NOTDONE no\r\n", HISTORY_UNKNOWN, false, true},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct resender self;
        const char *request = cases[i].in_session ? "ONCE 9 1 CAS p_k1 4 1 " : "CAS p_k1 4 1 ";
        begin_resender(&self, cases[i].in_session ? EXPERIMENT_RESEND_IN_SESSION
                                                  : EXPERIMENT_RESEND_PLAIN);
        self.client.session.id = 9;
        assert_true(ATTEMPT(&self, {request, NULL}));
        assert_true(ATTEMPT(&self, {request, "-NOQUORUM no\r\n"}));
        assert_int_equal(ATTEMPT(&self, {request, cases[i].last_reply}), cases[i].is_deferred);
        assert_int_equal(workload_take_deferred(&self.client, &self.operation),
                         cases[i].is_deferred);
        assert_int_equal(self.operation.outcome, cases[i].outcome);
        assert_int_equal(self.operation.invoke_ns, 1);
        assert_int_equal(self.operation.settled_ns, 6);
        workload_client_free(&self.client);
    }
}

static void a_write_without_a_session_fails_and_the_next_write_opens_one(void **state)
{
    (void)state;
    struct resender self;
    begin_resender(&self, EXPERIMENT_RESEND_IN_SESSION);
    assert_false(ATTEMPT(&self, {"SESSION OPEN ", NULL}));
    assert_int_equal(self.operation.outcome, HISTORY_FAIL);
    assert_false(ATTEMPT(&self, {"SESSION OPEN ", ":7\r\n"},
                         {"ONCE 7 2 CAS p_k1 4 3 ", "-NOSESSION session 7\r\n"}));
    assert_int_equal(self.operation.outcome, HISTORY_FAIL);
    assert_false(ATTEMPT(&self, {"SESSION OPEN ", ":8\r\n"}, {"ONCE 8 3 CAS p_k1 4 5 ", ":1\r\n"}));
    assert_int_equal(self.operation.outcome, HISTORY_OK);
    workload_client_free(&self.client);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(garbage_ends_a_transaction_before_it_writes),
        cmocka_unit_test(simple_operations_take_one_request),
        cmocka_unit_test(a_set_read_returns_all_elements),
        cmocka_unit_test(a_transaction_watches_reads_and_commits),
        cmocka_unit_test(only_keys_get_the_prefix),
        cmocka_unit_test(a_transaction_that_stops_before_exec_fails),
        cmocka_unit_test(an_addition_is_retried_after_a_conflict),
        cmocka_unit_test(an_apkv_transfer_updates_one_account_at_a_time),
        cmocka_unit_test(a_resent_write_is_one_operation_and_never_fails),
        cmocka_unit_test(a_write_without_a_session_fails_and_the_next_write_opens_one),
    };
    return cmocka_run_group_tests_name("exchange", tests, NULL, NULL);
}
