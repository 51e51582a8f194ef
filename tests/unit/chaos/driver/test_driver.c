/* Tests the requests to each built-in system, and the interpretation of its responses. */
#include "tests/lib/test.h"

#include <errno.h>
#include <string.h>

#include "chaos/driver/base64.h"
#include "chaos/driver/driver.h"
#include "chaos/driver/etcd_codec.h"
#include "chaos/driver/threads.h"

/* ---- etcd ------------------------------------------------------------------------------------ */

static void base64_of(const char *plain, const char *coded)
{
    struct text out = {0};
    char back[32];
    size_t length;
    base64_append(&out, plain, strlen(plain));
    assert_string_equal(text_get(&out), coded);
    assert_true(base64_decode(coded, back, sizeof(back), &length));
    assert_int_equal(length, strlen(plain));
    assert_memory_equal(back, plain, length);
    text_free(&out);
}

static void base64_matches_rfc_4648(void **state)
{
    (void)state;
    char bytes[4];
    size_t length;
    base64_of("", ""); /* RFC 4648, section 10 */
    base64_of("f", "Zg==");
    base64_of("fo", "Zm8=");
    base64_of("foo", "Zm9v");
    base64_of("foob", "Zm9vYg==");
    base64_of("fooba", "Zm9vYmE=");
    base64_of("foobar", "Zm9vYmFy");
    base64_of("\xff\xfe?>", "//4/Pg==");
    static const char *const bad[] = {"Zg=", "Zg", "Z===", "Zm9v!", "Zm=v", "Zm9vYmE="};
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
        assert_false(base64_decode(bad[i], bytes, sizeof(bytes), &length));
}

static struct history_operation operation_of(enum history_function function)
{
    struct history_operation operation = {
        .function = function, .key = "k1", .value = HISTORY_NIL, .expected = HISTORY_NIL};
    if (function != HISTORY_READ)
        operation.value = 17;
    if (function == HISTORY_CAS)
        operation.expected = 4;
    return operation;
}

static void etcd_requests_are_encoded(void **state)
{
    (void)state;
    static const struct {
        enum history_function function;
        const char *path, *body;
    } cases[] = {
        {HISTORY_READ, "/v3/kv/range", "{\"key\":\"azE=\"}"},
        {HISTORY_WRITE, "/v3/kv/put", "{\"key\":\"azE=\",\"value\":\"MTc=\"}"},
        {HISTORY_CAS, "/v3/kv/txn",
         "{\"compare\":[{\"key\":\"azE=\",\"target\":\"VALUE\",\"result\":\"EQUAL\",\"value\":"
         "\"NA==\"}],\"success\":[{\"request_put\":{\"key\":\"azE=\",\"value\":\"MTc=\"}}]}"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct history_operation operation = operation_of(cases[i].function);
        struct text body = {0};
        assert_string_equal(etcd_codec_build("", &operation, &body), cases[i].path);
        assert_string_equal(text_get(&body), cases[i].body);
        text_free(&body);
    }
}

static struct history_operation interpret_etcd(enum history_function function, long status,
                                               const char *body)
{
    struct history_operation operation = operation_of(function);
    etcd_codec_interpret(&operation, status, body, strlen(body));
    return operation;
}

static void etcd_responses_determine_the_outcome(void **state)
{
    (void)state;
    static const char one[] = "{\"header\":{},\"kvs\":[{\"key\":\"azE=\",\"value\":\"MTc=\"}]}";
    static const char strange[] = "{\"kvs\":[{\"key\":\"azE=\",\"value\":\"Zm9v\"}]}";
    static const char error[] = "{\"error\":\"etcdserver: request timed out\",\"code\":14}";
    assert_int_equal(interpret_etcd(HISTORY_READ, 200, one).value, 17);
    struct history_operation none = interpret_etcd(HISTORY_READ, 200, "{\"header\":{}}");
    assert_int_equal(none.outcome, HISTORY_OK);
    assert_int_equal(none.value, HISTORY_NIL);
    assert_int_equal(interpret_etcd(HISTORY_READ, 200, strange).value, HISTORY_GARBAGE);
    assert_int_equal(interpret_etcd(HISTORY_WRITE, 200, "{\"header\":{}}").outcome, HISTORY_OK);
    assert_int_equal(interpret_etcd(HISTORY_CAS, 200, "{\"succeeded\":true}").outcome, HISTORY_OK);
    assert_int_equal(interpret_etcd(HISTORY_CAS, 200, "{\"header\":{}}").outcome, HISTORY_MISMATCH);
    struct history_operation late = interpret_etcd(HISTORY_WRITE, 503, error);
    assert_int_equal(late.outcome, HISTORY_UNKNOWN);
    assert_string_equal(late.reason, "etcdserver: request timed out");
    assert_int_equal(interpret_etcd(HISTORY_READ, 503, error).outcome, HISTORY_FAIL);
    assert_int_equal(interpret_etcd(HISTORY_CAS, 200, "not JSON").outcome, HISTORY_UNKNOWN);
    assert_string_equal(interpret_etcd(HISTORY_CAS, 404, "").reason, "HTTP status 404");
}

/* etcd 3.5 and 3.6 format errors differently. Only an error before the proposal is a refusal. */
static void only_etcd_errors_before_the_proposal_are_failures(void **state)
{
    (void)state;
    static const struct {
        long status;
        const char *body, *reason;
        enum history_outcome outcome;
    } cases[] = {
        {503, "{\"code\":14,\"message\":\"etcdserver: request timed out\",\"details\":[]}",
         "etcdserver: request timed out", HISTORY_UNKNOWN},
        {429, "{\"code\":8,\"message\":\"etcdserver: mvcc: database space exceeded\"}",
         /* The write may have been applied. */
         "etcdserver: mvcc: database space exceeded", HISTORY_UNKNOWN},
        {429, "{\"code\":8,\"message\":\"etcdserver: too many requests\"}",
         "etcdserver: too many requests", HISTORY_FAIL},
        {400, "{\"code\":3,\"message\":\"etcdserver: user name is empty\"}",
         "etcdserver: user name is empty", HISTORY_FAIL},
        {401, "{\"error\":\"etcdserver: invalid auth token\",\"code\":16}",
         "etcdserver: invalid auth token", HISTORY_FAIL},
        {200, "{\"code\":14,\"message\":\"etcdserver: leader changed\"}",
         "etcdserver: leader changed", HISTORY_UNKNOWN},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct history_operation write =
            interpret_etcd(HISTORY_WRITE, cases[i].status, cases[i].body);
        assert_string_equal(write.reason, cases[i].reason);
        assert_int_equal(write.outcome, cases[i].outcome);
    }
}

static void expect_etcd_status(const char *body, const char *expected)
{
    struct text status = {0};
    assert_int_equal(etcd_codec_describe_status(body, strlen(body), &status), 0);
    assert_string_equal(text_get(&status), expected);
    text_free(&status);
}

static void etcd_status_has_role_term_and_leader(void **state)
{
    (void)state;
    struct text status = {0};
    expect_etcd_status("{\"header\":{\"member_id\":\"7\"},\"leader\":\"7\",\"raftTerm\":\"3\"}",
                       "role:leader\r\nterm:3\r\nleader:7\r\nready:1\r\n");
    expect_etcd_status("{\"header\":{\"member_id\":\"8\"},\"leader\":\"7\",\"raftTerm\":\"3\"}",
                       "role:follower\r\nterm:3\r\nleader:7\r\nready:1\r\n");
    expect_etcd_status("{\"header\":{\"member_id\":\"8\"},\"raftTerm\":\"4\"}",
                       "role:follower\r\nterm:4\r\nleader:\r\nready:0\r\nwaiting:a leader\r\n");
    assert_int_equal(etcd_codec_describe_status("[]", 2, &status), -EPROTO);
    assert_int_equal(status.length, 0);
}

/* Makes a history of one transaction from steps such as "r k1, a k1 7". */
static void begin_txn(struct txn_history *txns, const char *steps)
{
    char key[8];
    long long value;
    *txns = (struct txn_history){.lists = true};
    txn_begin(txns, &(struct txn){0});
    for (const char *at = steps; at; at = strchr(at, ',') ? strchr(at, ',') + 2 : NULL) {
        bool appends = sscanf(at, "a %7s %lld", key, &value) == 2;
        if (!appends)
            assert_int_equal(sscanf(at, "r %7[^,]", key), 1);
        struct txn_operation step = {.key = txn_key(txns, key)};
        if (appends) {
            step.length = TXN_WRITES;
            step.value = value;
        }
        txn_add(txns, &step);
    }
}

static void assert_saw(struct txn_history *txns, const char *expected)
{
    struct text seen = {0};
    txn_write(txns, 0, false, &seen);
    assert_string_equal(text_get(&seen), expected);
    text_free(&seen);
    txn_history_free(txns);
}

/* k1 holds "3 7", written at revision 5, and k2 is missing. */
static const char lists_of_etcd[] =
    "{\"succeeded\":true,\"responses\":["
    "{\"response_range\":{\"kvs\":[{\"key\":\"azE=\",\"mod_revision\":\"5\",\"value\":\"MyA3\"}]}},"
    "{\"response_range\":{\"header\":{}}},"
    "{\"response_range\":{\"kvs\":[{\"key\":\"azE=\",\"mod_revision\":\"5\",\"value\":\"MyA3\"}]}}]"
    "}";

static void transactions_on_etcd_write_if_nothing_has_changed(void **state)
{
    (void)state;
    struct txn_history txns;
    struct text reads = {0}, writes = {0};
    begin_txn(&txns, "a k1 9, r k2, r k1");
    etcd_codec_build_reads("", &txns, &reads);
    assert_string_equal(text_get(&reads), "{\"success\":[{\"request_range\":{\"key\":\"azE=\"}},"
                                          "{\"request_range\":{\"key\":\"azI=\"}},"
                                          "{\"request_range\":{\"key\":\"azE=\"}}]}");
    assert_int_equal(
        etcd_codec_take_reads("", &txns, lists_of_etcd, strlen(lists_of_etcd), &writes), 0);
    assert_string_equal(
        text_get(&writes),
        "{\"compare\":["
        "{\"key\":\"azE=\",\"target\":\"MOD\",\"result\":\"EQUAL\",\"mod_revision\":\"5\"},"
        "{\"key\":\"azI=\",\"target\":\"MOD\",\"result\":\"EQUAL\",\"mod_revision\":\"0\"}],"
        "\"success\":[{\"request_put\":{\"key\":\"azE=\",\"value\":\"MyA3IDk=\"}}]}"); /* "3 7 9" */
    assert_saw(&txns, "[[\"append\",\"k1\",9],[\"r\",\"k2\",[]],[\"r\",\"k1\",[3,7,9]]]");
    text_free(&reads);
    text_free(&writes);
}

static void transactions_on_etcd_that_only_read_are_one_request(void **state)
{
    (void)state;
    struct txn_history txns;
    struct text writes = {0};
    begin_txn(&txns, "r k1, r k2, r k1");
    assert_int_equal(
        etcd_codec_take_reads("", &txns, lists_of_etcd, strlen(lists_of_etcd), &writes), 0);
    assert_int_equal(writes.length, 0);
    assert_saw(&txns, "[[\"r\",\"k1\",[3,7]],[\"r\",\"k2\",[]],[\"r\",\"k1\",[3,7]]]");
}

static void malformed_etcd_reads_are_protocol_errors(void **state)
{
    (void)state;
#define FOUND(members) "{\"responses\":[{\"response_range\":{\"kvs\":[{" members "}]}}]}"
    static const char no_revision[] = FOUND("\"value\":\"MyA3\"");
    static const char no_base64[] = FOUND("\"mod_revision\":\"5\",\"value\":\"M\"");
#undef FOUND
    static const char *const bad[] = {"", "{}", "{\"responses\":[{\"response_put\":{}}]}",
                                      no_revision, no_base64};
    struct txn_history txns;
    struct text writes = {0};
    begin_txn(&txns, "r k1");
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
        assert_int_equal(etcd_codec_take_reads("", &txns, bad[i], strlen(bad[i]), &writes),
                         -EPROTO);
    assert_int_equal(writes.length, 0);
    txn_history_free(&txns);
}

/* ---- transactions ---------------------------------------------------------------------------- */

/* Applies the transaction to k1, and checks the new value. */
static int play(struct txn_history *txns, const char *there, const char *then)
{
    struct text now = {0};
    int changes = workload_apply_to_key(txns, txn_key(txns, "k1"), there, strlen(there), &now);
    assert_string_equal(text_get(&now), then);
    text_free(&now);
    return changes;
}

static void elements_that_no_client_wrote_are_shown(void **state)
{
    (void)state;
    struct txn_history txns;
    begin_txn(&txns, "r k1");
    assert_int_equal(
        play(&txns, "3 x -7 07  99999999999999999999", "3 x -7 07  99999999999999999999"), 0);
    assert_saw(&txns, "[[\"r\",\"k1\",[3,-1,-1,-1,-1,-1]]]");
}

static void a_transaction_sees_its_own_writes(void **state)
{
    (void)state;
    struct txn_history txns;
    begin_txn(&txns, "r k1, a k1 9, r k1, r k2");
    assert_int_equal(play(&txns, "3 7", "3 7 9"), 1);
    assert_saw(&txns, "[[\"r\",\"k1\",[3,7]],[\"append\",\"k1\",9],[\"r\",\"k1\",[3,7,9]],"
                      "[\"r\",\"k2\",[]]]");
    begin_txn(&txns, "r k1, a k1 9, r k1");
    txns.lists = false; /* registers */
    assert_int_equal(play(&txns, "", "9"), 1);
    assert_saw(&txns, "[[\"r\",\"k1\",null],[\"w\",\"k1\",9],[\"r\",\"k1\",9]]");
}

static void accounts_start_at_100_and_cannot_be_overdrawn(void **state)
{
    (void)state;
    struct txn_history txns;
    begin_txn(&txns, "r k1, a k1 -60, r k1");
    txns.lists = false;
    txns.balances = true;
    assert_int_equal(play(&txns, "", "40"), 1);
    assert_int_equal(play(&txns, "60", "0"), 1);
    assert_saw(&txns, "[[\"r\",\"k1\",60],[\"add\",\"k1\",-60],[\"r\",\"k1\",0]]");
    begin_txn(&txns, "a k1 -60");
    txns.lists = false;
    txns.balances = true;
    assert_int_equal(play(&txns, "59", "-1"), -ERANGE);
    txn_history_free(&txns);
}

/* ---- redis ----------------------------------------------------------------------------------- */

static struct history_operation interpret_add(int code, bool sent, enum resp_kind kind,
                                              const char *text, int64_t integer)
{
    struct history_operation operation = operation_of(HISTORY_ADD);
    struct resp_reply reply = {
        .kind = kind, .text = text, .length = strlen(text), .integer = integer};
    outcome_interpret_add(&operation, code, sent, &reply, "timed out");
    return operation;
}

static void sadd_replies_determine_the_outcome(void **state)
{
    (void)state;
    assert_int_equal(interpret_add(0, true, RESP_INTEGER, "", 1).outcome, HISTORY_OK);
    /* No other client adds this element, so an earlier command must have added it. */
    assert_int_equal(interpret_add(0, true, RESP_INTEGER, "", 0).outcome, HISTORY_UNKNOWN);
    static const char *const refusals[] = {"READONLY You can't write against a read only replica.",
                                           "NOREPLICAS Not enough good replicas to write.",
                                           "LOADING Redis is loading",
                                           "MASTERDOWN Link with MASTER is down",
                                           "NOAUTH Authentication required.",
                                           "BUSY Redis is busy running a script.",
                                           "ERR max number of clients reached"};
    for (size_t i = 0; i < sizeof(refusals) / sizeof(refusals[0]); i++) {
        struct history_operation operation = interpret_add(0, true, RESP_ERROR, refusals[i], 0);
        assert_int_equal(operation.outcome, HISTORY_FAIL);
        assert_string_equal(operation.reason, refusals[i]);
    }
    assert_int_equal(interpret_add(0, true, RESP_ERROR, "ERR odd", 0).outcome, HISTORY_UNKNOWN);
    assert_int_equal(interpret_add(0, true, RESP_ERROR, "ASKEW", 0).outcome, HISTORY_UNKNOWN);
    assert_int_equal(interpret_add(-ETIMEDOUT, true, RESP_NIL, "", 0).outcome, HISTORY_UNKNOWN);
    assert_int_equal(interpret_add(-ETIMEDOUT, false, RESP_NIL, "", 0).outcome, HISTORY_FAIL);
}

/* An empty reply stands for a timeout. */
static struct history_operation interpret_exec(const char *reply, bool ended)
{
    struct history_operation operation = operation_of(HISTORY_TXN);
    struct resp_reply parsed = {.kind = RESP_NIL, .text = ""};
    if (*reply)
        assert_int_equal(resp_parse_reply(reply, strlen(reply), &parsed), strlen(reply));
    exchange_interpret_exec(&operation, *reply ? 0 : -ETIMEDOUT, ended, &parsed, "timed out");
    return operation;
}

static void exec_replies_determine_the_outcome(void **state)
{
    (void)state;
    static const char half[] = "*2\r\n+OK\r\n-OOM command not allowed\r\n";
    static const char readonly[] = "-READONLY You can't write against a read only replica.\r\n";
    assert_int_equal(interpret_exec("*2\r\n+OK\r\n+OK\r\n", true).outcome, HISTORY_OK);
    assert_int_equal(interpret_exec("*0\r\n", false).outcome, HISTORY_OK); /* it only reads */
    assert_int_equal(interpret_exec("*-1\r\n", true).outcome, HISTORY_FAIL);
    assert_string_equal(interpret_exec("*-1\r\n", true).reason, OUTCOME_CONFLICT);
    assert_int_equal(interpret_exec("-EXECABORT Transaction discarded\r\n", true).outcome,
                     HISTORY_FAIL);
    assert_int_equal(interpret_exec(readonly, false).outcome, HISTORY_FAIL);
    assert_int_equal(interpret_exec("-ERR odd\r\n", true).outcome, HISTORY_UNKNOWN);
    assert_int_equal(interpret_exec("-ERR odd\r\n", false).outcome, HISTORY_FAIL); /* before EXEC */
    assert_int_equal(interpret_exec("", true).outcome, HISTORY_UNKNOWN);
    assert_int_equal(interpret_exec("", false).outcome, HISTORY_FAIL);
    assert_int_equal(interpret_exec(half, true).outcome, HISTORY_UNKNOWN);
    assert_string_equal(interpret_exec(half, true).reason, "OOM command not allowed");
    assert_int_equal(interpret_exec("+OK\r\n", true).outcome, HISTORY_UNKNOWN);
}

static void expect_redis_status(const char *info, const char *sentinel, bool has_sentinel,
                                const char *expected)
{
    struct text status = {0};
    driver_describe_redis(info, sentinel, has_sentinel ? 3 : 0, 3, &status);
    assert_string_equal(text_get(&status) + strlen(info), expected);
    text_free(&status);
}

static void redis_is_ready_once_replicas_and_sentinels_connect(void **state)
{
    (void)state;
    static const char master[] = "role:master\r\nconnected_slaves:2\r\n";
    static const char alone[] = "role:master\r\nconnected_slaves:1\r\n";
    static const char replica[] = "role:slave\r\nmaster_link_status:up\r\n";
    static const char lost[] = "role:slave\r\nmaster_link_status:down\r\n";
    static const char all[] =
        "# Sentinel\r\nmaster0:name=m,status=ok,address=10.77.0.2:6379,slaves=2,sentinels=3\r\n";
    static const char few[] =
        "master0:name=m,status=ok,address=10.77.0.2:6379,slaves=2,sentinels=2\r\n";
    static const char down[] =
        "master0:name=m,status=odown,address=10.77.0.2:6379,slaves=2,sentinels=3\r\n";
    expect_redis_status(master, "", false, "ready:1\r\n");
    expect_redis_status(alone, "", false, "ready:0\r\nwaiting:replicas: 1 of 2 are connected\r\n");
    expect_redis_status(replica, "", false, "ready:1\r\n");
    expect_redis_status(lost, "", false, "ready:0\r\nwaiting:its link to its master\r\n");
    expect_redis_status(
        master, "", true,
        "ready:0\r\nwaiting:its sentinel, which does not answer or knows no master\r\n");
    expect_redis_status(master, all, true, "sentinel_master:10.77.0.2:6379\r\nready:1\r\n");
    expect_redis_status(
        replica, few, true,
        "sentinel_master:10.77.0.2:6379\r\nready:0\r\n"
        "waiting:its sentinel, which knows 2 of 2 replicas and 2 of 3 sentinels\r\n");
    expect_redis_status(replica, down, true,
                        "sentinel_master:10.77.0.2:6379\r\n"
                        "ready:0\r\n"
                        "waiting:its sentinel, which considers the master down\r\n");
}

/* ---- postgres -------------------------------------------------------------------------------- */

static enum history_outcome interpret_insert(bool done, bool sent, const char *sqlstate, bool fatal)
{
    struct history_operation operation = operation_of(HISTORY_ADD);
    struct driver_insert insert = {.done = done,
                                   .sent = sent,
                                   .sqlstate = sqlstate,
                                   .fatal = fatal,
                                   .message = "a message\nand more"};
    driver_interpret_insert(&operation, &insert);
    assert_string_equal(operation.reason, done ? "" : "a message");
    return operation.outcome;
}

static void sqlstate_determines_the_outcome_of_an_insert(void **state)
{
    (void)state;
    assert_int_equal(interpret_insert(true, true, NULL, false), HISTORY_OK);
    assert_int_equal(interpret_insert(false, true, "25006", false), HISTORY_FAIL);   /* read only */
    assert_int_equal(interpret_insert(false, true, "57P01", true), HISTORY_UNKNOWN); /* shut down */
    assert_int_equal(interpret_insert(false, true, NULL, false), HISTORY_UNKNOWN);
    assert_int_equal(interpret_insert(false, false, NULL, false), HISTORY_FAIL);
    /* These come from a pooler, CockroachDB ("result is ambiguous") and YugabyteDB. */
    assert_int_equal(interpret_insert(false, true, "08P01", false), HISTORY_UNKNOWN);
    assert_int_equal(interpret_insert(false, true, "40003", false), HISTORY_UNKNOWN);
    assert_int_equal(interpret_insert(false, true, "XX000", false), HISTORY_UNKNOWN);
}

static void a_commit_with_a_warning_is_unknown(void **state)
{
    (void)state;
    static const char warning[] = "canceling wait for synchronous replication due to user request";
    struct history_operation operation = operation_of(HISTORY_ADD);
    driver_interpret_insert(
        &operation,
        &(struct driver_insert){.done = true, .sent = true, .warning = warning, .message = ""});
    assert_int_equal(operation.outcome, HISTORY_UNKNOWN);
    assert_memory_equal(operation.reason, warning, strlen(operation.reason));
    assert_compare(strlen(operation.reason), >, 0);
}

static void an_authentication_error_is_quoted(void **state)
{
    (void)state;
    static const char *const wants[] = {"NOAUTH Authentication required.",
                                        "FATAL:  password authentication failed for user \"x\"\n",
                                        "etcdserver: user name is empty"};
    struct text status = {0};
    for (size_t i = 0; i < sizeof(wants) / sizeof(wants[0]); i++) {
        text_clear(&status);
        driver_describe_refusal(wants[i], strlen(wants[i]), &status);
        assert_memory_equal(text_get(&status), "refused:", 8);
        assert_memory_equal(text_get(&status) + 8, wants[i], strcspn(wants[i], "\n"));
        assert_non_null(strstr(text_get(&status), "SEVER_PASSWORD"));
    }
    text_clear(&status);
    driver_describe_refusal("LOADING \033[2J", 12, &status);
    assert_string_equal(text_get(&status), "refused:LOADING \\x1b[2J\r\n");
    text_free(&status);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(base64_matches_rfc_4648),
        cmocka_unit_test(etcd_requests_are_encoded),
        cmocka_unit_test(etcd_responses_determine_the_outcome),
        cmocka_unit_test(only_etcd_errors_before_the_proposal_are_failures),
        cmocka_unit_test(etcd_status_has_role_term_and_leader),
        cmocka_unit_test(transactions_on_etcd_write_if_nothing_has_changed),
        cmocka_unit_test(transactions_on_etcd_that_only_read_are_one_request),
        cmocka_unit_test(malformed_etcd_reads_are_protocol_errors),
        cmocka_unit_test(elements_that_no_client_wrote_are_shown),
        cmocka_unit_test(a_transaction_sees_its_own_writes),
        cmocka_unit_test(accounts_start_at_100_and_cannot_be_overdrawn),
        cmocka_unit_test(sadd_replies_determine_the_outcome),
        cmocka_unit_test(exec_replies_determine_the_outcome),
        cmocka_unit_test(redis_is_ready_once_replicas_and_sentinels_connect),
        cmocka_unit_test(sqlstate_determines_the_outcome_of_an_insert),
        cmocka_unit_test(a_commit_with_a_warning_is_unknown),
        cmocka_unit_test(an_authentication_error_is_quoted),
    };
    return cmocka_run_group_tests_name("driver", tests, NULL, NULL);
}
