/* In txn-list-append and txn-rw-register, clients run transactions of a few [FUNCTION, KEY, VALUE]
 * steps, which must satisfy --consistency-models. */
#include "chaos/maelstrom/world.h"

enum { FUNCTION, KEY, VALUE, PARTS };
enum { UNWRITTEN = -1 }; /* represents a read value that is not a number */

static const char *write_of(const struct maelstrom *test)
{
    return test->workload == &maelstrom_txn_list_append ? "append" : "w";
}

static void send_request(struct maelstrom *test, struct maelstrom_client *client)
{
    struct text steps = {0};
    for (size_t left = 1 + maelstrom_draw(test, test->options->max_txn_length); left > 0; left--) {
        size_t value = 0, key = maelstrom_draw_key(test, maelstrom_draw(test, 2) ? &value : NULL);
        if (value)
            text_append(&steps, ",[\"%s\",%zu,%zu]", write_of(test), key, value);
        else
            text_append(&steps, ",[\"r\",%zu,null]", key);
    }
    maelstrom_request(client, 0, "\"txn\":[%s]", text_get(&steps) + 1);
    text_free(&steps);
}

static bool answers(const struct raw *asked, const struct raw *returned,
                    const struct maelstrom *test)
{
    if (raw_integer(returned[KEY], -1) != raw_integer(asked[KEY], 0))
        return false;
    if (!raw_is_string(asked[FUNCTION], "r"))
        return raw_is_string(returned[FUNCTION], write_of(test)) &&
               raw_integer(returned[VALUE], -1) == raw_integer(asked[VALUE], 0);
    return raw_is_string(returned[FUNCTION], "r") &&
           (test->workload != &maelstrom_txn_list_append || raw_is_null(returned[VALUE]) ||
            raw_is_array(returned[VALUE]));
}

static void add_step(struct maelstrom *test, const struct raw *parts)
{
    struct txn_history *txns = test->results.history.txns;
    char key[HISTORY_KEY_MAX];
    snprintf(key, sizeof(key), "%" PRId64, raw_integer(parts[KEY], 0));
    struct txn_operation step = {.key = txn_key(txns, key),
                                 .value = raw_integer(parts[VALUE], UNWRITTEN)};
    if (!raw_is_string(parts[FUNCTION], "r")) {
        step.length = TXN_WRITES;
    } else if (txns->lists) {
        step.first = txns->element_count;
        for (struct raw rest = parts[VALUE], element; raw_next(&rest, &element); step.length++)
            txn_add_elements(txns, &(int64_t){raw_integer(element, UNWRITTEN)}, 1);
    } else if (raw_integer(parts[VALUE], 1) <= 0) { /* Maelstrom accepts a Go map's default 0. */
        maelstrom_warn(test,
                       "key %s was read as %" PRId64
                       ", which no client writes, so it is treated as null",
                       key, step.value);
    } else {
        step.length = !raw_is_null(parts[VALUE]);
    }
    txn_add(txns, &step);
}

/* Returns false if the response's steps differ from the request's. */
static bool add_transaction(struct maelstrom *test, size_t index)
{
    const struct maelstrom_operation *operation = &test->operations[index];
    struct history *history = &test->results.history;
    struct history_operation whole = maelstrom_history_operation(test, operation, HISTORY_TXN);
    struct raw request = raw_member(raw_of(operation->request), "txn"), step, asked[PARTS],
               returned[PARTS];
    struct raw response = operation->outcome == HISTORY_OK ? operation->result : request;
    bool fits = true;
    whole.value = (int64_t)index;
    history_add(history, &whole);
    txn_begin(history->txns, &(struct txn){.invoke = whole.invoke_ns,
                                           .end = whole.return_ns,
                                           .process = whole.process,
                                           .outcome = whole.outcome});
    while (raw_next(&request, &step)) {
        raw_tuple(step, asked, PARTS);
        fits = fits && raw_next(&response, &step) && raw_tuple(step, returned, PARTS) &&
               answers(asked, returned, test);
        add_step(test, fits ? returned : asked);
    }
    return fits && !raw_next(&response, &step);
}

static void print_failure(struct maelstrom *test, const char *model,
                          const struct txn_result *result)
{
    enum txn_anomaly anomaly = result->cycle_anomaly;
    if (result->cycle_count == 0)
        for (anomaly = 0; anomaly < TXN_LOST_UPDATE && !result->found[anomaly];)
            anomaly++;
    bool named = result->cycle_count > 0 || result->found[anomaly];
    if (!maelstrom_conclude(test, CHECK_FAIL, "the transactions are not %s: %s", model,
                            named ? txn_anomaly_name(anomaly) : "no valid order exists"))
        return;
    txn_explain(test->results.history.txns, result, &test->results.explanation);
    for (size_t i = 0; i < result->cycle_count; i++)
        maelstrom_blame(test, result->cycle[i].from);
    if (result->cycle_count > 0 || !named)
        return;
    maelstrom_blame(test, result->evidence[anomaly].txn);
    if (result->evidence[anomaly].other != UINT32_MAX)
        maelstrom_blame(test, result->evidence[anomaly].other);
}

/* Returns true if the model certainly holds. The weaker model is checked separately. */
static bool check_partly(struct maelstrom *test, const struct maelstrom_partial_model *model)
{
    struct txn_result result;
    txn_check(test->results.history.txns, model->stronger, NULL, &result);
    bool holds = result.verdict == CHECK_PASS, broken = false;
    for (enum txn_anomaly anomaly = 0; anomaly < TXN_ANOMALY_COUNT; anomaly++) {
        if (!(model->forbidden >> anomaly & 1))
            result.found[anomaly] = 0;
        broken |= result.found[anomaly] > 0;
    }
    if (!result.found[result.cycle_anomaly])
        result.cycle_count = 0;
    if (broken)
        print_failure(test, model->name, &result);
    else if (!holds)
        maelstrom_doubt(test, CHECK_UNKNOWN,
                        "%s is checked only in part, as in Maelstrom; %s would prove it, but %s",
                        model->name, txn_model_name(model->stronger),
                        result.verdict == CHECK_FAIL ? "does not hold" : "could not be verified");
    txn_result_free(&result);
    return holds;
}

static void check(struct maelstrom *test)
{
    struct txn_history *txns = test->results.history.txns =
        memory_allocate_zeroed(1, sizeof(*txns));
    struct text kept = {0};
    txns->lists = test->workload == &maelstrom_txn_list_append;
    txns->timed = true;
    for (size_t i = 0; i < test->operation_count; i++)
        if (!add_transaction(test, i) &&
            maelstrom_conclude(
                test, CHECK_FAIL,
                "%s did not return the operations of the request with their reads filled in",
                maelstrom_node_name(test, test->operations[i].node)))
            maelstrom_blame(test, i);
    for (enum txn_model model = 0; model < TXN_MODEL_COUNT; model++) {
        struct txn_result result;
        if (!test->options->models[model])
            continue;
        txn_check(txns, model, NULL, &result);
        if (result.verdict == CHECK_FAIL)
            print_failure(test, txn_model_name(model), &result);
        else if (result.verdict == CHECK_UNKNOWN)
            maelstrom_conclude(test, CHECK_UNKNOWN, "%s: %s", txn_model_name(model), result.reason);
        text_append(&kept, "%s%s", kept.length ? " and " : "", txn_model_name(model));
        txn_result_free(&result);
    }
    for (size_t i = 0; i < MAELSTROM_PARTIAL_MODELS; i++)
        if (test->options->partial_models[i] && check_partly(test, &maelstrom_partial_models[i]))
            text_append(&kept, " and %s", maelstrom_partial_models[i].name);
    maelstrom_conclude(test, CHECK_PASS, "%zu transactions are %s", test->results.all.ok,
                       text_get(&kept));
    text_free(&kept);
}

#define TRANSACTIONS(called)                                                                       \
    {                                                                                              \
        .name = called,                                                                            \
        .functions = {{"txn", "txn", raw_is_array, .shape = "a list"}},                            \
        .has_history = true,                                                                       \
        .send_request = send_request,                                                              \
        .check = check,                                                                            \
    }
const struct maelstrom_workload maelstrom_txn_list_append = TRANSACTIONS("txn-list-append");
const struct maelstrom_workload maelstrom_txn_rw_register = TRANSACTIONS("txn-rw-register");
