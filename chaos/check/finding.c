/* Chooses the checker for each kind of history and of expectation, and converts its result. */
#include "chaos/check/finding.h"

#include <stdlib.h>
#include <string.h>

#include "chaos/check/checker.h"
#include "chaos/check/data/collections.h"
#include "chaos/check/data/lock.h"
#include "chaos/check/kv/kv.h"
#include "chaos/check/liveness/quorum.h"
#include "chaos/check/liveness/share.h"
#include "chaos/experiment/type.h"

static enum check_cause cause_of(enum check_verdict verdict, bool untested)
{
    if (verdict == CHECK_UNKNOWN)
        return untested ? CAUSE_DRAWN_FAULTS : CAUSE_CHECKER_LIMIT;
    return verdict == CHECK_FAIL ? CAUSE_VIOLATION : CAUSE_NONE;
}

/* ---- Transactions ---------------------------------------------------------------------------- */

static enum txn_model model_of(const struct check_settings *settings)
{
    enum txn_model model = TXN_STRICT_SERIALIZABLE;
    if (settings->model && strcmp(settings->model, "linearizable") != 0)
        (void)txn_model_parse(settings->model, &model, NULL);
    return model;
}

/* Lists the models that hold and that no stronger one implies. */
static void append_models(const struct txn_result *result, struct text *out)
{
    for (enum txn_model i = 0; i < TXN_MODEL_COUNT; i++) {
        bool strongest = result->models[i] == CHECK_PASS;
        for (enum txn_model j = 0; j < TXN_MODEL_COUNT && strongest; j++)
            strongest = i == j || result->models[j] != CHECK_PASS || !txn_model_implies(j, i) ||
                        (j < i && txn_model_implies(i, j));
        if (strongest)
            text_append(out, "%s%s", out->length ? ", " : "", txn_model_name(i));
    }
}

/* The evidence is the cycle with the reads that order its writes, or else the transactions that
 * show the acyclic anomalies. */
static void add_txn_evidence(const struct txn_history *txns, const struct txn_result *result,
                             struct check_result *finding)
{
    for (size_t i = 0; i < result->cycle_count; i++)
        check_result_add_evidence(finding, result->cycle[i].from);
    for (size_t i = 0; i < result->cycle_count; i++)
        if (result->cycle[i].witness != TXN_NO_OPERATION)
            check_result_add_evidence(finding, txn_of_operation(txns, result->cycle[i].witness));
    for (int i = 0; i < TXN_G0 && result->cycle_count == 0; i++) {
        if (result->found[i])
            check_result_add_evidence(finding, result->evidence[i].txn);
        if (result->found[i] && result->evidence[i].other != UINT32_MAX)
            check_result_add_evidence(finding, result->evidence[i].other);
    }
}

static void check_txns(const struct txn_history *txns, const struct check_settings *settings,
                       struct check_result *finding)
{
    struct txn_result result;
    struct txn_limits limits = {.memory_bytes = settings->limits.memory_bytes,
                                .stop = settings->limits.stop,
                                .patient = settings->limits.steps == UINT64_MAX};
    txn_check(txns, model_of(settings), &limits, &result);
    bool unknown = result.verdict == CHECK_UNKNOWN;
    *finding = (struct check_result){.explained = result.verdict == CHECK_FAIL,
                                     .counted = "transactions",
                                     .count = result.checked,
                                     .model = txn_model_name(result.model)};
    check_result_set_cause(finding, cause_of(result.verdict, result.untested));
    text_append(&finding->reason, "%s", unknown ? result.reason : "");
    check_result_append(finding, "%zu transactions, %s%s%s", result.checked, finding->model,
                        unknown ? ": " : "", text_get(&finding->reason));
    for (enum txn_anomaly i = 0; i < TXN_ANOMALY_COUNT && !unknown; i++)
        if (result.found[i])
            text_append(&finding->reason, "%s%s", finding->reason.length ? ", " : "",
                        txn_anomaly_name(i));
    append_models(&result, &finding->models);
    if (finding->explained)
        add_txn_evidence(txns, &result, finding);
    if (settings->width)
        txn_explain(txns, &result, &finding->explanation);
    txn_result_free(&result);
}

static void check_accounts(const struct txn_history *txns, const struct check_settings *settings,
                           struct check_result *finding)
{
    /* Balances in "txn" operations come from Sever's own workload, whose accounts are known. */
    struct check_bank_rules rules = {.balance_known = settings->has_initial || txns->balances,
                                     .balance =
                                         settings->has_initial ? settings->initial : TXN_BALANCE,
                                     .negative_allowed = settings->negative_balances,
                                     .named_reads = txns->balances};
    *finding = (struct check_result){.counted = "transactions", .model = "bank"};
    for (size_t i = 0; i < txns->count; i++)
        finding->count += txns->balances || txns->txns[i].outcome == HISTORY_OK;
    check_bank(txns, &rules, finding);
    text_append(&finding->reason, "%s", finding->summary);
}

/* ---- Registers and strings ------------------------------------------------------------------- */

/* Checks the part's strings if `strings` is set, and otherwise its registers. Returns the size of
 * the counterexample, which may be larger than the evidence. */
static size_t check_order(const struct history_part *part, bool strings,
                          const struct check_settings *settings, struct check_result *finding)
{
    struct check_linearizable result = {0};
    struct kv_registers registers = {0};
    if (strings)
        check_kv(&part->strings, &settings->limits, &registers, &result);
    else
        check_linearizable(&part->history, &settings->limits, &result);
    bool unknown = result.verdict == CHECK_UNKNOWN;
    *finding = (struct check_result){.explained = result.verdict == CHECK_FAIL,
                                     .counted = "operations",
                                     .count = result.checked,
                                     .model = "linearizable"};
    check_result_set_cause(finding, cause_of(result.verdict, result.untested));
    for (size_t i = 0; i < result.counterexample_count; i++)
        check_result_add_evidence(finding, result.counterexample[i]);
    memcpy(finding->key, result.key, sizeof(finding->key));
    check_result_append(finding, "%zu operations%s%s%s%s", result.checked,
                        result.key[0] ? ", key " : "", result.key, unknown ? ": " : "",
                        unknown ? result.reason : "");
    size_t offset = 0, size = result.counterexample_count;
    if (finding->explained && settings->width)
        offset = strings ? kv_explain(&part->strings, &registers, &result, &finding->explanation)
                         : check_linearizable_explain(&part->history, &result, settings->origin_ns,
                                                      settings->width, &finding->explanation);
    finding->reason_at = offset < finding->explanation.length ? offset : 0;
    const char *reason =
        finding->reason_at ? text_get(&finding->explanation) + offset : result.reason;
    text_append_bytes(&finding->reason, reason, strcspn(reason, "\n"));

    kv_registers_free(&registers);
    check_linearizable_free(&result);
    return size;
}

static void check_as_txns(const struct history *history, const struct check_settings *settings,
                          struct check_result *finding)
{
    struct txn_history txns;
    txn_from_registers(history, &txns);
    txns.has_initial = settings->has_initial;
    txns.initial = settings->initial;
    check_txns(&txns, settings, finding);
    txn_history_free(&txns);
}

/* Checks registers against a model weaker than linearizability by treating operations as
 * transactions. Transactions cannot express a write of the initial value or a cas that found
 * another value. */
static void check_weaker_model(const struct history *history, const struct check_settings *settings,
                               struct check_result *finding)
{
    int64_t initial = settings->has_initial ? settings->initial : HISTORY_NIL;
    bool restores = false, mismatches = false;
    for (size_t i = 0; i < history->count; i++) {
        const struct history_operation *operation = &history->operations[i];
        bool mismatch = operation->outcome == HISTORY_MISMATCH;
        mismatches |= mismatch;
        restores |= !history_reads(operation->function) && operation->outcome != HISTORY_FAIL &&
                    !mismatch && (operation->value == HISTORY_NIL || operation->value == initial);
    }
    if (!restores)
        check_as_txns(history, settings, finding);
    if (!restores && (!mismatches || finding->verdict != CHECK_PASS))
        return;
    check_result_free(finding);
    *finding = (struct check_result){.counted = "transactions",
                                     .count = history->count,
                                     .model = txn_model_name(model_of(settings))};
    text_append(&finding->reason, "%s can be checked only for linearizability",
                restores ? "a write of nil or of the initial value"
                         : "a cas that found another value");
    check_result_set(finding, CAUSE_CHECKER_LIMIT, "%s", text_get(&finding->reason));
}

/* Each operation is a transaction. Strict serializability is then the same as linearizability,
 * which implies every other model and can be decided even if values repeat. */
static void check_registers(struct history_part *part, const struct check_settings *settings,
                            struct check_result *finding)
{
    bool weaker = model_of(settings) != TXN_STRICT_SERIALIZABLE;
    struct check_result linear;
    if (weaker)
        check_weaker_model(&part->history, settings, finding);
    if (weaker && finding->verdict != CHECK_UNKNOWN)
        return;
    if (settings->has_initial)
        history_begin_with(&part->history, settings->initial);
    check_order(part, false, settings, &linear);
    if (weaker && linear.verdict != CHECK_PASS) {
        check_result_free(&linear);
        return;
    }
    check_result_free(finding);
    *finding = linear;
    if (!settings->model || strcmp(settings->model, "linearizable") == 0)
        return;
    finding->counted = "transactions";
    finding->model = txn_model_name(model_of(settings));
    if (finding->verdict != CHECK_UNKNOWN)
        check_result_set(finding, finding->cause, "%zu transactions, %s", finding->count,
                         finding->model);
}

/* ---- Histories of any kind ------------------------------------------------------------------- */

static void check_other(enum history_kind kind, const struct history_part *part,
                        const struct check_settings *settings, struct check_result *finding)
{
    static const struct {
        enum history_kind kind;
        const char *model;
        void (*check)(const struct history *history, struct check_result *result);
    } checkers[] = {{HISTORY_KIND_SET, "set", check_set_history},
                    {HISTORY_KIND_QUEUE, "queue", check_queue_history},
                    {HISTORY_KIND_LOG, "log", check_offsets},
                    {HISTORY_KIND_IDS, "unique-ids", check_unique},
                    {HISTORY_KIND_ECHO, "echo", check_echoes}};
    *finding = (struct check_result){
        .counted = "operations", .count = part->history.count, .model = "counter"};
    check_result_set_cause(finding, CAUSE_CHECKER_LIMIT);
    if (kind == HISTORY_KIND_COUNTER)
        check_counter_history(&part->history, settings->initial, finding);
    for (size_t i = 0; i < sizeof(checkers) / sizeof(checkers[0]); i++) {
        if (checkers[i].kind != kind)
            continue;
        finding->model = checkers[i].model;
        checkers[i].check(&part->history, finding);
    }
    if (finding->verdict != CHECK_FAIL && part->unverified > 0)
        check_result_set(
            finding, CAUSE_NO_SERVICE, "no %s succeeded after the last %zu acknowledged change%s",
            kind == HISTORY_KIND_SET ? "read" : "drain", CHECK_PLURAL(part->unverified));
    text_append(&finding->reason, "%s", finding->summary);
}

static void check_owned_locks(const struct history *history, const struct check_settings *settings,
                              struct check_result *finding)
{
    check_lock_history(history, settings->within_leases, settings->origin_ns, finding);
    finding->counted = "operations";
    finding->count = history->count;
    finding->model = "lock";
    text_append(&finding->reason, "%s", finding->summary);
}

void check_history(enum history_kind kind, struct history_part *part,
                   const struct check_settings *settings, struct check_result *finding)
{
    *finding = (struct check_result){0};
    if (kind == HISTORY_KIND_TRANSACTIONS) {
        part->txns.has_initial = settings->has_initial;
        part->txns.initial = settings->initial;
        check_txns(&part->txns, settings, finding);
    } else if (kind == HISTORY_KIND_BANK) {
        check_accounts(&part->txns, settings, finding);
    } else if (part->history.count &&
               operation_takes(part->history.operations->function, OPERATION_TAKES_OWNER)) {
        check_owned_locks(&part->history, settings, finding);
    } else if (kind == HISTORY_KIND_REGISTERS || kind == HISTORY_KIND_LOCK) {
        check_registers(part, settings, finding);
    } else if (kind == HISTORY_KIND_STRINGS) {
        check_order(part, true, settings, finding);
    } else {
        check_other(kind, part, settings, finding);
    }
}

/* ---- The expectations of a run --------------------------------------------------------------- */

void checker_linearizable(struct checker *checker)
{
    struct check_result *finding = checker->result;
    struct history_part part = {.history = *checker->history};
    bool strings = workload_type_of(checker->workload->kind)->data == WORKLOAD_DATA_STRINGS;
    if (strings)
        kv_from_history(checker->history, &part.strings);
    size_t size = check_order(&part, strings, checker->settings, finding);
    if (strings)
        kv_history_free(&part.strings);
    if (finding->verdict == CHECK_PASS)
        check_result_set(finding, finding->cause, "%zu operations on %zu key%s", finding->count,
                         CHECK_PLURAL((size_t)checker->workload->keys));
    else if (finding->verdict == CHECK_FAIL)
        check_result_set(finding, finding->cause,
                         "no valid order exists for %zu operation%s on key %s", CHECK_PLURAL(size),
                         finding->key);
    else
        check_result_set(finding, finding->cause, "%s", text_get(&finding->reason));
}

/* A mismatch changes nothing, and may come from a replica that lags, so it counts as a read. */
void checker_write_order(struct checker *checker)
{
    const struct history *whole = checker->history;
    struct history changes = *whole;
    changes.operations = memory_allocate_zeroed(whole->count + 1, sizeof(*changes.operations));
    for (size_t i = 0; i < whole->count; i++) { /* The evidence needs the same indexes. */
        struct history_operation *operation = &changes.operations[i];
        *operation = whole->operations[i];
        if (history_reads(operation->function) || operation->outcome == HISTORY_MISMATCH)
            operation->outcome = HISTORY_FAIL;
    }
    checker->history = &changes;
    checker_linearizable(checker);
    checker->history = whole;
    free(changes.operations);
}

void checker_transactions(struct checker *checker)
{
    const struct history *history = checker->history;
    struct check_result *finding = checker->result;
    struct check_settings settings = *checker->settings;
    settings.model = checker->expectation->model;
    if (history->txns)
        check_txns(history->txns, &settings, finding);
    else
        check_as_txns(history, &settings, finding);
    if (finding->verdict != CHECK_UNKNOWN)
        check_result_set(finding, finding->cause, "%zu transactions satisfy %s", finding->count,
                         finding->models.length ? text_get(&finding->models)
                                                : "no consistency model");
    else
        check_result_set(finding, finding->cause, "%s", text_get(&finding->reason));
}

bool check_needs_periods(const struct experiment_expectation *expectation)
{
    return expectation_type_of(expectation->kind)->survives_abort == EXPECTATION_NO ||
           expectation->phase != EXPERIMENT_PHASE_ALL;
}

static void evaluate(const struct experiment_expectation *expectation, const struct check_run *run,
                     enum check_run_state state, const struct check_settings *settings,
                     struct check_result *finding)
{
    *finding = (struct check_result){0};
    struct checker checker = checker_begin(expectation, run->history, run->timeline);
    checker.workload = run->workload;
    checker.settings = settings;

    if (state != CHECK_RUN_ABORTED || !check_needs_periods(expectation))
        checker_run(checker, finding);
    if (state == CHECK_RUN_COMPLETE)
        check_coverage(expectation, run, finding);
    else if (state == CHECK_RUN_ABORTED && finding->verdict != CHECK_FAIL)
        check_result_set(finding, CAUSE_ABORTED, "not checked: the run did not complete");
    checker_apply_audit(&checker, finding);
    if (finding->verdict != CHECK_FAIL)
        return;
    if (expectation_is_share(expectation))
        finding->violation.sample = share_count(&checker).sent;
    finding->violation.is_covered =
        state == CHECK_RUN_COMPLETE && check_is_covered(expectation, run);
}

/* Replaces an untested result if the run passes beyond doubt under another assumption. */
static void prefer_pass(const struct experiment_expectation *expectation,
                        const struct check_run *run, enum check_run_state state,
                        const struct check_settings *settings, struct check_result *finding)
{
    struct check_result second;
    evaluate(expectation, run, state, settings, &second);
    bool doubts_takeover = run->timeline->assumes_takeover && second.shortfalls.count;
    if (second.verdict == CHECK_PASS && !doubts_takeover) {
        check_result_free(finding);
        *finding = second;
    } else {
        check_result_free(&second);
    }
}

static void evaluate_leniently(const struct experiment_expectation *expectation,
                               const struct check_run *run, enum check_run_state state,
                               const struct check_settings *settings, struct check_result *finding)
{
    evaluate(expectation, run, state, settings, finding);
    if (finding->verdict == CHECK_PASS || !run->timeline->count)
        return;
    struct check_timeline timeline = *run->timeline;
    const struct check_run lenient = {run->workload, run->history, &timeline};
    timeline.periods = memory_copy(timeline.periods, timeline.count, sizeof(*timeline.periods));
    if (!check_cause_is_untested(finding->cause) &&
        quorum_assume_shrinking(expectation, &timeline)) {
        check_result_free(finding);
        evaluate(expectation, &lenient, state, settings, finding);
        if (finding->verdict != CHECK_FAIL)
            check_result_append(finding, "; the group may have shrunk when nodes stopped cleanly, "
                                         "so use 'kill' to take its majority away");
    }
    if (check_cause_is_untested(finding->cause) &&
        quorum_keep_only_partitions(expectation, &timeline))
        prefer_pass(expectation, &lenient, state, settings, finding);
    /* Survivors that need not serve have still recovered if they were seen to serve. */
    timeline.assumes_takeover = expectation_type_of(expectation->kind)->demand == DEMAND_RECOVERY;
    if (check_cause_is_untested(finding->cause) && timeline.assumes_takeover)
        prefer_pass(expectation, &lenient, state, settings, finding);
    free(timeline.periods);
}

void check_evaluate(const struct experiment_expectation *expectation, const struct check_run *run,
                    enum check_run_state state, const struct check_settings *settings,
                    struct check_result *finding)
{
    const struct expectation_type *type = expectation_type_of(expectation->kind);
    struct check_timeline timeline = *run->timeline;
    const struct check_run own = {run->workload, run->history, &timeline};
    struct check_period *copy = NULL;
    if (timeline.marked &&
        (type->demand == DEMAND_RECOVERY || type->demand == DEMAND_EVENTUAL_SERVICE)) {
        timeline.periods = timeline.marked;
        timeline.count = timeline.marked_count;
    } else if (timeline.count && expectation->side == EXPERIMENT_SIDE_MAJORITY) {
        timeline.periods = copy = memory_copy(timeline.periods, timeline.count, sizeof(*copy));
        quorum_add_survivors(&timeline);
    }
    evaluate_leniently(expectation, &own, state, settings, finding);
    free(copy);
}
