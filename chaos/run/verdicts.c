#include "chaos/run/verdicts.h"

#include <stdio.h>
#include <stdlib.h>

#include "chaos/check/coverage.h"
#include "chaos/driver/driver.h"
#include "chaos/nemesis/verdict.h"

struct judge {
    struct report *report;
    command_progress_fn progress;
    void *context; /* of progress */
};

void check_clients(struct report *report)
{
    struct error error = {0};
    int code = report->experiment->cluster.system == EXPERIMENT_CLIENT
                   ? driver_check_client(report->history, &error)
                   : driver_check_commands(report->history, &error);
    if (code < 0)
        report_set_run_error(report, &error);
}

/* ---- registers and strings ------------------------------------------------------------------- */

/* When the first fault was begun; UINT64_MAX: none was. */
static uint64_t first_fault_ns(const struct report *report)
{
    return report->record_count ? report->records[0].began_ns : UINT64_MAX;
}

/* A client that has read a value back works in principle, so a stale read is the system's. */
static bool has_read_a_value(const struct history *history)
{
    for (size_t i = 0; i < history->count; i++) {
        const struct history_operation *read = &history->operations[i];
        bool number = read->function == HISTORY_READ && read->value != HISTORY_NIL &&
                      read->value != DRIVER_STRANGE;
        bool string = read->function == HISTORY_GET && read->string && *read->string;
        if (read->outcome == HISTORY_OK && (number || string))
            return true;
    }
    return false;
}

/* why: the explanation for a history of strings, or empty. */
static void explain(struct report *report, const struct check_linearizable *found,
                    const struct text *why)
{
    uint64_t last_ns = 0;
    if (why->length) {
        text_append(&report->explanation, "%s  Line numbers refer to history.jsonl.\n",
                    text_get(why));
    } else {
        text_append(&report->explanation, "  Each row shows a client, a node and an operation, "
                                          "with a bar from request to response.\n");
        check_linearizable_explain(report->history, found, report->start_ns, command_width(),
                                   &report->explanation);
    }
    for (size_t i = 0; i < found->core_count; i++) {
        uint64_t settled_ns = report->history->operations[found->core[i]].settled_ns;
        last_ns = settled_ns > last_ns ? settled_ns : last_ns;
    }
    if (report->experiment->cluster.system != EXPERIMENT_CLIENT ||
        last_ns >= first_fault_ns(report))
        return;
    text_append(&report->explanation, "  This happened before any fault was injected.\n");
    if (!has_read_a_value(report->history))
        text_append(&report->explanation,
                    "  No read returned a value: check that the client reads what it writes.\n");
}

/* By the lines that the history will have in its file: `sever check` says the same of that. */
static void check_strings(const struct judge *judge, struct check_linearizable *found,
                          struct text *why)
{
    struct text lines = {0};
    struct error error = {0};
    history_write(judge->report->history, &lines);
    struct command_kv command = {
        .path = "history.jsonl", .content = text_get(&lines), .length = lines.length};
    command_check_kv(&command, found, why, judge->progress, judge->context, &error);
    text_free(&lines);
}

static void checker_linearizable(const struct judge *judge,
                                 const struct experiment_expectation *expectation,
                                 struct report_result *result)
{
    (void)expectation;
    struct report *report = judge->report;
    const struct experiment_workload *workload = &report->experiment->workload;
    struct check_linearizable found = {0};
    struct text why = {0};
    if (workload->kind == EXPERIMENT_KV)
        check_strings(judge, &found, &why);
    else
        command_check_linearizable(report->history, NULL, 0, &found, judge->progress,
                                   judge->context);
    result->verdict = found.verdict;
    verdict_sum_up(&found, workload->keys, result->summary, sizeof(result->summary));
    result->explained = found.verdict == CHECK_FAIL;
    for (size_t i = 0; i < found.core_count; i++)
        report_add_evidence(result, found.core[i]);
    if (result->explained && report->explanation.length == 0)
        explain(report, &found, &why);
    text_free(&why);
    check_linearizable_free(&found);
}

/* ---- transactions ---------------------------------------------------------------------------- */

/* The circle, or else whoever shows what no circle is needed for. */
static void add_txn_evidence(const struct txn_result *found, struct report_result *result)
{
    for (size_t i = 0; i < found->cycle_count; i++)
        report_add_evidence(result, found->cycle[i].from);
    for (int i = 0; i < TXN_G0 && found->cycle_count == 0; i++) {
        if (!found->found[i])
            continue;
        report_add_evidence(result, found->evidence[i].txn);
        if (found->evidence[i].other != UINT32_MAX)
            report_add_evidence(result, found->evidence[i].other);
    }
}

static void checker_transactions(const struct judge *judge,
                                 const struct experiment_expectation *expectation,
                                 struct report_result *result)
{
    struct report *report = judge->report;
    struct txn_result found = {0};
    struct txn_history own = {0}, *txns = report->history->txns;
    enum txn_model model = TXN_SERIALIZABLE;
    if (!txns) {
        txn_from_registers(report->history, &own);
        txns = &own;
    }
    txn_model_parse(expectation->model, &model, NULL); /* it was read before the run began */
    command_check_transactions(txns, &(struct command_txn_options){.model = model}, &found,
                               judge->progress, judge->context);
    result->verdict = found.verdict;
    if (found.verdict == CHECK_UNKNOWN) {
        snprintf(result->summary, sizeof(result->summary), "%s", found.reason);
    } else {
        struct text models = {0};
        command_append_models(&found, &models);
        snprintf(result->summary, sizeof(result->summary), "%zu transactions satisfy %s",
                 found.checked, models.length ? text_get(&models) : "no consistency model");
        text_free(&models);
    }
    result->explained = found.verdict == CHECK_FAIL;
    if (result->explained)
        add_txn_evidence(&found, result);
    if (result->explained && report->explanation.length == 0)
        txn_explain(txns, &found, &report->explanation);
    txn_result_free(&found);
    txn_history_free(&own);
}

/* ---- all of them ----------------------------------------------------------------------------- */

/* What takes long, and explains itself, is judged here, by the history alone; all else is for
 * check_expectation. */
static void (*const searches[EXPERIMENT_EXPECTATIONS])(
    const struct judge *judge, const struct experiment_expectation *expectation,
    struct report_result *result) = {
    [EXPECT_LINEARIZABLE] = checker_linearizable,
    [EXPECT_TRANSACTIONS] = checker_transactions,
};

static void check_by_timeline(const struct report *report, const struct check_timeline *timeline,
                              const struct experiment_expectation *expectation,
                              struct report_result *result)
{
    struct check_result found = {0};
    check_expectation(expectation, report->history, timeline, &found);
    result->verdict = found.verdict;
    snprintf(result->summary, sizeof(result->summary), "%s", found.summary);
    for (size_t k = 0; k < found.evidence_count; k++)
        report_add_evidence(result, found.evidence[k]);
}

/* The history is always known, so a failure that it shows by itself stands. What was in force when,
 * and thus what the run exercised, is known only if the run got through. */
static void evaluate_expectation(const struct judge *judge, const struct check_timeline *timeline,
                                 const struct experiment_expectation *expectation,
                                 struct report_result *result)
{
    const struct report *report = judge->report;
    const struct check_run run = {&report->experiment->workload, report->history, timeline};
    if (searches[expectation->kind])
        searches[expectation->kind](judge, expectation, result);
    else if (report->periods)
        check_by_timeline(report, timeline, expectation, result);
    if (report->periods) {
        result->verdict = check_coverage(expectation, &run, result->verdict, result->summary,
                                         sizeof(result->summary));
    } else if (!searches[expectation->kind] || result->verdict == CHECK_PASS) {
        result->verdict = CHECK_UNKNOWN;
        snprintf(result->summary, sizeof(result->summary), VERDICT_NOT_THROUGH);
    }
}

void check_report(struct report *report, command_progress_fn progress, void *context)
{
    const struct experiment *experiment = report->experiment;
    const struct judge judge = {report, progress, context};
    struct check_role *roles =
        verdict_roles(&experiment->cluster, report->roles, report->role_count);
    struct check_timeline timeline =
        verdict_timeline(&experiment->cluster, report->periods, roles, report->role_count);
    struct report_result *results =
        memory_allocate_zeroed(experiment->expectation_count, sizeof(*results));
    for (size_t i = 0; i < experiment->expectation_count; i++)
        evaluate_expectation(&judge, &timeline, &experiment->expectations[i], &results[i]);
    free(roles);
    report->results = results;
}
