/* The verdict is the worst result of four checks: the workload's own, that each kind of request
 * succeeded at least once, --availability, and that the faults had an effect. In a strict test, the
 * warnings from maelstrom_doubt also affect it. */
#include "chaos/maelstrom/world.h"
#include "proxy/base/sorted.h"

/* ---- helpers for workloads ------------------------------------------------------------------- */

size_t maelstrom_function_of(const struct maelstrom *test,
                             const struct maelstrom_operation *operation)
{
    return (size_t)(operation->function - test->workload->functions);
}

int64_t maelstrom_request_integer(const struct maelstrom_operation *operation, const char *member)
{
    return raw_integer(raw_member(raw_of(operation->request), member), 0);
}

struct history_operation maelstrom_history_operation(const struct maelstrom *test,
                                                     const struct maelstrom_operation *operation,
                                                     enum history_function function)
{
    struct history_operation made = {
        .process = operation->process,
        .client = (uint32_t)(operation->client - maelstrom_first_client(test)),
        .function = function,
        .outcome = operation->outcome,
        .value = HISTORY_NIL,
        .invoke_ns = operation->begun_ns,
        .return_ns = operation->outcome == HISTORY_UNKNOWN ? HISTORY_NEVER : operation->ended_ns,
        .settled_ns = operation->ended_ns,
    };
    snprintf(made.node, sizeof(made.node), "%s", maelstrom_node_name(test, operation->node));
    return made;
}

void maelstrom_need_last_reads(struct maelstrom *test)
{
    node_set read = 0;
    for (size_t i = 0; i < test->operation_count; i++)
        if (test->operations[i].last && test->operations[i].outcome == HISTORY_OK)
            read |= node_set_of(test->operations[i].node);
    for (size_t i = 0; i < test->node_count && i < test->options->concurrency; i++)
        if (!node_set_has(read, i) &&
            maelstrom_conclude(test, CHECK_UNKNOWN, "not tested: no final read on %s succeeded",
                               maelstrom_node_name(test, i)))
            maelstrom_blame(test, test->clients[i].operation);
}

void maelstrom_quantiles(uint64_t *values, size_t count, uint64_t quantiles[MAELSTROM_QUANTILES])
{
    static const size_t percents[MAELSTROM_QUANTILES] = {0, 50, 95, 99, 100};
    qsort(values, count, sizeof(*values), sorted_compare_uint64);
    for (size_t i = 0; i < MAELSTROM_QUANTILES && count > 0; i++)
        quantiles[i] = values[count * percents[i] / 100 - (percents[i] == 100)];
}

/* ---- checks common to all workloads ---------------------------------------------------------- */

static void add_to(struct maelstrom_tally *tally, enum history_outcome outcome)
{
    tally->count++;
    tally->ok += outcome == HISTORY_OK;
    tally->failed += outcome == HISTORY_FAIL;
    tally->open += outcome == HISTORY_UNKNOWN;
}

static void count_all(struct maelstrom *test)
{
    struct maelstrom_results *results = &test->results;
    uint64_t *latencies = memory_allocate_zeroed(test->operation_count + 1, sizeof(*latencies));
    for (size_t i = 0; i < test->operation_count; i++) {
        const struct maelstrom_operation *operation = &test->operations[i];
        if (operation->outcome == HISTORY_OK)
            latencies[results->all.ok] = operation->ended_ns - operation->begun_ns;
        add_to(&results->all, operation->outcome);
        add_to(&results->by_function[maelstrom_function_of(test, operation)], operation->outcome);
        results->operations += !operation->function->follows;
    }
    maelstrom_quantiles(latencies, results->all.ok, results->response_ns);
    free(latencies);
    for (size_t i = 0; i < test->options->fault_count; i++)
        if (test->nemeses[i].on)
            maelstrom_nemesis_count(&test->nemeses[i]);
}

/* Each kind of request must succeed once, but a correct store may reject every cas of a short
 * test. */
static void check_successes(struct maelstrom *test)
{
    const struct maelstrom_tally *all = &test->results.all;
    bool excused[MAELSTROM_FUNCTIONS_MAX] = {0};
    for (size_t i = 0; i < test->operation_count && test->workload->finds_other; i++)
        excused[maelstrom_function_of(test, &test->operations[i])] |=
            maelstrom_found_other(&test->operations[i]);
    for (size_t i = 0; i < test->operation_count; i++) {
        const struct maelstrom_operation *operation = &test->operations[i];
        size_t function = maelstrom_function_of(test, operation);
        const struct maelstrom_tally *tally = &test->results.by_function[function];
        if (tally->ok == 0 && !operation->function->optional &&
            maelstrom_conclude(test, excused[function] ? CHECK_UNKNOWN : CHECK_FAIL,
                               "%sno %s succeeded (%zu sent)",
                               excused[function] ? "not tested: " : "", operation->function->type,
                               tally->count))
            maelstrom_blame(test, i);
        if (operation->outcome != HISTORY_OK &&
            (double)all->ok / (double)all->count < test->options->availability &&
            maelstrom_conclude(test, CHECK_FAIL,
                               "%zu of %zu requests succeeded, but --availability requires %g %%",
                               all->ok, all->count, 100 * test->options->availability))
            maelstrom_blame(test, i);
    }
    for (size_t i = 0; i < MAELSTROM_FUNCTIONS_MAX; i++) {
        const struct maelstrom_tally *tally = &test->results.by_function[i];
        if (test->workload->functions[i].optional && tally->count > 0 && tally->ok == 0)
            maelstrom_doubt(test, CHECK_FAIL, "no %s succeeded (%zu sent)",
                            test->workload->functions[i].type, tally->count);
    }
}

/* Detects nodes that stopped responding, which most workloads' checkers would accept. */
static void check_silence(struct maelstrom *test)
{
    /* each node's first request since its last response */
    const struct maelstrom_operation *first[MAELSTROM_NODES_MAX] = {0};
    for (size_t i = 0; i < test->operation_count; i++) {
        const struct maelstrom_operation *operation = &test->operations[i];
        if (operation->response)
            first[operation->node] = NULL;
        else if (!first[operation->node] && !operation->interrupted)
            first[operation->node] = operation;
    }
    for (size_t i = 0; i < test->node_count; i++)
        if (first[i] &&
            first[i]->begun_ns - test->operations[0].begun_ns < test->options->time_limit_ns / 2)
            maelstrom_doubt(test, CHECK_UNKNOWN, "%s responded to no request after %.3f s",
                            maelstrom_node_name(test, i), maelstrom_seconds(first[i]->begun_ns));
}

/* Link faults cannot affect nodes that never communicate, so their result stands. If nodes do
 * communicate and a fault missed all their messages, that fault was not tested. */
static void check_faults(struct maelstrom *test)
{
    struct text idle = {0};
    for (size_t i = 0; i < test->options->fault_count; i++) {
        const struct maelstrom_fault *fault = &test->options->faults[i];
        const struct maelstrom_nemesis *nemesis = &test->nemeses[i];
        bool stops = fault->kind == MAELSTROM_KILL || fault->kind == MAELSTROM_PAUSE;
        if (nemesis->times == 0)
            maelstrom_doubt(test, CHECK_UNKNOWN, "%s never began: raise --node-count", fault->name);
        else if (fault->kind == MAELSTROM_KILL && !test->answered_after_restart)
            maelstrom_conclude(
                test, CHECK_UNKNOWN,
                "not tested: no node responded to a request after its restart: raise "
                "--time-limit or --rate");
        if (nemesis->times == 0 || nemesis->touched > 0)
            continue;
        text_append(&idle, "%s%s", idle.length ? " and " : "", fault->name);
        if (fault->kind == MAELSTROM_CLOCK || (!stops && test->between_nodes > 0))
            maelstrom_conclude(test, CHECK_UNKNOWN,
                               "not tested: no violation was found, but %s had no effect: raise "
                               "--time-limit or --rate",
                               fault->name);
    }
    if (idle.length)
        maelstrom_warn(test, "%s affected no message%s", text_get(&idle),
                       test->between_nodes ? "" : ", because the nodes sent none to each other");
    text_free(&idle);
}

enum maelstrom_verdict maelstrom_check(struct maelstrom *test)
{
    static const enum maelstrom_verdict verdicts[] = {[CHECK_PASS] = MAELSTROM_VALID,
                                                      [CHECK_FAIL] = MAELSTROM_INVALID,
                                                      [CHECK_UNKNOWN] = MAELSTROM_UNKNOWN};
    count_all(test);
    if (test->results.crashed)
        return MAELSTROM_CRASHED;
    if (test->requests == 0)
        maelstrom_conclude(test, CHECK_UNKNOWN, "not tested: --rate 0 makes no requests");
    test->workload->check(test);
    check_successes(test);
    check_faults(test);
    check_silence(test);
    if (test->options->concurrency < test->node_count)
        maelstrom_doubt(test, CHECK_UNKNOWN,
                        "only %zu of %zu nodes had a client: raise --concurrency",
                        test->options->concurrency, test->node_count);
    for (size_t i = 0; i < test->results.warning_count && maelstrom_is_strict(test); i++)
        maelstrom_conclude(test, test->results.warnings[i].verdict, "%s",
                           text_get(&test->results.warnings[i].first));
    return verdicts[test->results.verdict];
}
