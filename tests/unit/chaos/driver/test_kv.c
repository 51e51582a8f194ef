/* Tests the operations, requests and responses of the kv workload on each system. */
#include "tests/lib/test.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/driver/etcd_codec.h"
#include "chaos/driver/protocol.h"
#include "chaos/driver/threads.h"

static const struct experiment_workload strings = {
    .kind = EXPERIMENT_KV, .clients = 2, .keys = 3, .rate_per_s = 100, .weights = {50, 10, 40}};

static void no_written_string_is_a_prefix_of_another(void **state)
{
    (void)state;
    enum { EACH = 500 };
    static char pieces[2 * EACH][HISTORY_PIECE_MAX];
    size_t count = 0, gets = 0;
    for (unsigned c = 0; c < strings.clients; c++) {
        struct workload_client client;
        workload_client_init(&client, c, 1, strings.keys);
        for (int i = 0; i < EACH; i++) {
            struct history_operation operation = {0};
            unsigned key;
            workload_choose(&client, &strings, &operation, &key);
            assert_true(history_has_strings(operation.function));
            assert_in_range(operation.key[1], '1', '3');
            gets += operation.function == HISTORY_GET;
            if (operation.function != HISTORY_GET)
                history_piece(operation.value, pieces[count++]);
        }
        workload_client_free(&client);
    }
    assert_in_range(gets, EACH * 9 / 10, EACH * 11 / 10);
    for (size_t i = 0; i < count; i++)
        for (size_t j = 0; j < count; j++)
            assert_true(i == j || strncmp(pieces[i], pieces[j], strlen(pieces[i])) != 0);
}

/* ---- the Redis protocol ---------------------------------------------------------------------- */

/* `string` is the expected result of a get, or NULL. */
static void expect_outcome(enum history_function function, int code, const struct resp_reply *reply,
                           enum history_outcome outcome, const char *string)
{
    struct history_operation operation = {.function = function, .value = 7};
    outcome_interpret_string(&operation, code, true, reply, "timed out");
    assert_int_equal(operation.outcome, outcome);
    assert_int_equal(operation.string != NULL, string != NULL);
    if (string)
        assert_string_equal(operation.string, string);
    if (string)
        assert_int_equal(operation.is_garbage, string[strspn(string, "0123456789,")] != '\0');
    assert_int_equal(operation.reason[0] == '\0', history_is_answered(&operation));
    free(operation.string);
}

static void redis_string_replies_determine_the_outcome(void **state)
{
    (void)state;
    static const struct resp_reply text = {.kind = RESP_BULK, .text = "7,\0,", .length = 4},
                                   nil = {.kind = RESP_NIL, .text = ""},
                                   number = {.kind = RESP_INTEGER, .text = "", .integer = 9},
                                   done = {.kind = RESP_STATUS, .text = "OK", .length = 2},
                                   refused = {.kind = RESP_ERROR, .text = "NOQUORUM", .length = 8},
                                   lost = {.kind = RESP_ERROR, .text = "UNKNOWN why", .length = 11};
    expect_outcome(HISTORY_GET, 0, &text, HISTORY_OK, "7,?,");
    expect_outcome(HISTORY_GET, 0, &nil, HISTORY_OK, "");
    expect_outcome(HISTORY_GET, 0, &number, HISTORY_OK, "unexpected reply");
    expect_outcome(HISTORY_GET, 0, &lost, HISTORY_FAIL, NULL);
    expect_outcome(HISTORY_GET, -ETIMEDOUT, NULL, HISTORY_FAIL, NULL);
    expect_outcome(HISTORY_PUT, 0, &done, HISTORY_OK, NULL);
    expect_outcome(HISTORY_PUT, 0, &number, HISTORY_UNKNOWN, NULL);
    expect_outcome(HISTORY_APPEND, 0, &number, HISTORY_OK, NULL);
    expect_outcome(HISTORY_APPEND, 0, &done, HISTORY_UNKNOWN, NULL);
    expect_outcome(HISTORY_APPEND, 0, &refused, HISTORY_FAIL, NULL);
    expect_outcome(HISTORY_APPEND, 0, &lost, HISTORY_UNKNOWN, NULL);
    expect_outcome(HISTORY_APPEND, -ETIMEDOUT, NULL, HISTORY_UNKNOWN, NULL);
}

static void a_missing_append_command_is_reported(void **state)
{
    (void)state;
    struct history history = {0};
    struct error error = {0};
    history_add(&history, &(struct history_operation){.function = HISTORY_APPEND,
                                                      .outcome = HISTORY_FAIL,
                                                      .reason = "ERR unknown command 'APPEND'"});
    history_add(&history, &(struct history_operation){.function = HISTORY_GET});
    assert_int_equal(workload_check_commands(&history, &error), -EOPNOTSUPP);
    assert_non_null(strstr(error.message, "does not support APPEND"));
    assert_non_null(strstr(error.message, "remove 'append' from the workload's mix"));
    history_free(&history);
}

/* ---- etcd ------------------------------------------------------------------------------------ */

static void expect_written(const char *answer, const char *expected)
{
    struct history_operation append = {.function = HISTORY_APPEND, .key = "k1", .value = 7};
    struct text write = {0};
    assert_int_equal(etcd_codec_take_get("", &append, answer, strlen(answer), &write), 0);
    assert_string_equal(text_get(&write), expected);
    text_free(&write);
}

#define FOUND(kvs) "{\"responses\":[{\"response_range\":{" kvs "}}]}"
#define TWO "\"kvs\":[{\"key\":\"azE=\",\"mod_revision\":\"5\",\"value\":\"Miw=\"}]" /* "2," */

static void etcd_appends_only_if_the_key_is_unchanged(void **state)
{
    (void)state;
    struct history_operation get = {.function = HISTORY_GET, .key = "k1"},
                             put = {.function = HISTORY_PUT, .key = "k1", .value = 7};
    struct text text = {0};
    etcd_codec_build_get("", &get, &text);
    assert_string_equal(text_get(&text), "{\"success\":[{\"request_range\":{\"key\":\"azE=\"}}]}");
    text_clear(&text);
    assert_string_equal(etcd_codec_build("", &put, &text), "/v3/kv/put");
    assert_string_equal(text_get(&text), "{\"key\":\"azE=\",\"value\":\"Nyw=\"}"); /* "7," */
    expect_written(FOUND(TWO),
                   "{\"compare\":[{\"key\":\"azE=\",\"target\":\"MOD\",\"result\":\"EQUAL\",\"mod_"
                   "revision\":\"5\"}],\"success\":[{\"request_put\":{\"key\":\"azE=\",\"value\":"
                   "\"Miw3LA==\"}}]}"); /* "2,7," */
    expect_written(FOUND(""), "{\"compare\":[{\"key\":\"azE=\",\"target\":\"MOD\",\"result\":"
                              "\"EQUAL\",\"mod_revision\":\"0\"}],\"success\":[{\"request_put\":{"
                              "\"key\":\"azE=\",\"value\":\"Nyw=\"}}]}");
    text_clear(&text);
    assert_int_equal(etcd_codec_take_get("", &get, FOUND(TWO), strlen(FOUND(TWO)), &text), 0);
    assert_string_equal(get.string, "2,");
    assert_int_equal(text.length, 0);
    assert_int_equal(etcd_codec_take_get("", &get, "{}", 2, &text), -EPROTO);
    free(get.string);
    text_free(&text);
}

/* ---- programs -------------------------------------------------------------------------------- */

static void requests_to_programs_carry_strings(void **state)
{
    (void)state;
    static const struct {
        enum history_function function;
        const char *request;
    } cases[] = {
        {HISTORY_GET, "{\"key\":3,\"type\":\"read\"}"},
        {HISTORY_PUT, "{\"key\":3,\"type\":\"write\",\"value\":\"7,\"}"},
        {HISTORY_APPEND, "{\"key\":3,\"type\":\"append\",\"value\":\"7,\"}"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct history_operation operation = {
            .function = cases[i].function, .key = "k3", .value = 7};
        json_t *body = protocol_build_request(&operation);
        char *text = json_dumps(body, JSON_COMPACT | JSON_SORT_KEYS);
        assert_string_equal(text, cases[i].request);
        free(text);
        json_decref(body);
    }
}

static void responses_of_programs_carry_strings(void **state)
{
    (void)state;
    static const struct {
        enum history_function function;
        const char *answer;
        enum history_outcome outcome;
        const char *string;
    } cases[] = {
        {HISTORY_GET, "{\"type\":\"read_ok\",\"value\":\"7,8,\"}", HISTORY_OK, "7,8,"},
        {HISTORY_GET, "{\"type\":\"read_ok\",\"value\":\"\"}", HISTORY_OK, ""},
        {HISTORY_GET, "{\"type\":\"read_ok\",\"value\":null}", HISTORY_OK, ""},
        {HISTORY_GET, "{\"type\":\"error\",\"code\":20}", HISTORY_OK, ""},
        {HISTORY_GET, "{\"type\":\"read_ok\",\"value\":7}", HISTORY_OK, "7"},
        {HISTORY_GET, "{\"type\":\"read_ok\"}", HISTORY_OK, "{\"type\":\"read_ok\"}"},
        {HISTORY_GET, "{\"type\":\"error\",\"code\":13}", HISTORY_FAIL, NULL},
        {HISTORY_PUT, "{\"type\":\"write_ok\"}", HISTORY_OK, NULL},
        {HISTORY_APPEND, "{\"type\":\"append_ok\"}", HISTORY_OK, NULL},
        {HISTORY_APPEND, "{\"type\":\"write_ok\"}", HISTORY_UNKNOWN, NULL},
        {HISTORY_APPEND, "{\"type\":\"error\",\"code\":11}", HISTORY_FAIL, NULL},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct history_operation operation = {
            .function = cases[i].function, .key = "k3", .value = 7};
        json_t *answer = json_loads(cases[i].answer, 0, NULL);
        protocol_interpret_response(&operation, true, answer, "");
        assert_int_equal(operation.outcome, cases[i].outcome);
        assert_int_equal(operation.string != NULL, cases[i].string != NULL);
        if (cases[i].string)
            assert_string_equal(operation.string, cases[i].string);
        free(operation.string);
        json_decref(answer);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_written_string_is_a_prefix_of_another),
        cmocka_unit_test(redis_string_replies_determine_the_outcome),
        cmocka_unit_test(a_missing_append_command_is_reported),
        cmocka_unit_test(etcd_appends_only_if_the_key_is_unchanged),
        cmocka_unit_test(requests_to_programs_carry_strings),
        cmocka_unit_test(responses_of_programs_carry_strings),
    };
    return cmocka_run_group_tests_name("workload/kv", tests, NULL, NULL);
}
