/* Decides all consistency models for a history.
 *
 * An edge T1 -> T2 says that T1 comes before T2 in every execution that could have produced the
 * history. lists.c and registers.c find such edges. A model forbids some kinds of cycles, and some
 * anomalies that need no cycle.
 *
 * Reads of lists reveal the version order, so the edges decide most models. A topological sort
 * first removes every transaction that is not on or after a cycle. If none remains, that order is a
 * strictly serializable execution and all models hold. Otherwise subgraph.c finds the kinds of
 * cycles among the rest. Only appends that nobody read can leave snapshot isolation open, and
 * search.c then orders them.
 *
 * The version order of registers has to be inferred for each model, by search.c or visibility.c.
 * The strongest models are tried first, because a pass settles all weaker ones. Every model gets a
 * modest effort at first, and the requested one gets more if it is still open. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "chaos/check/txn/decide.h"

/* The default effort in steps. A step takes some nanoseconds. */
enum { EFFORT_BASE = 20000000, EFFORT_PER_OPERATION = 100, EFFORT_FACTOR = 8 };

struct checker {
    struct work *work;
    enum txn_model explained; /* the model that the cycle in the result contradicts */
    /* For lists: the transactions on cycles, and the cycles that were found by rule and order. */
    struct subgraph subgraph;
    bool has_subgraph;
    struct cycles cycles[RULES][ORDERS];
    bool known[RULES][ORDERS];
};

/* ---- cycles of lists ------------------------------------------------------------------------- */

static struct cycles find_cycles(struct checker *checker, enum rule rule, enum order order)
{
    if (!checker->has_subgraph)
        return (struct cycles){0};
    if (!checker->known[rule][order]) {
        checker->cycles[rule][order] = subgraph_find(&checker->subgraph, rule, order);
        checker->known[rule][order] = true;
    }
    return checker->cycles[rule][order];
}

/* A cycle of one rule and order is also a cycle of every later rule and order. */
static bool has_cycle(struct checker *checker, enum rule rule, enum order order)
{
    for (int i = 0; i <= (int)rule; i++)
        for (int j = 0; j <= (int)order; j++)
            if (checker->known[i][j] && checker->cycles[i][j].any)
                return true;
    return find_cycles(checker, rule, order).any;
}

/* Builds the subgraph of the transactions that lie on cycles, if there are any. */
static void find_subgraph(struct checker *checker)
{
    struct work *work = checker->work;
    const struct txn *txns = work->history->txns;
    for (uint32_t i = 0; i < work->history->count; i++) {
        uint32_t previous = work->previous[i];
        if (previous != NONE && txns[previous].end >= txns[i].invoke) /* Real time has no edge. */
            work_link(work, TXN_PROCESS, (struct place){NONE, previous}, (struct place){NONE, i});
    }
    bool *left = work_allocate(work, work->node_count, sizeof(left[0]));
    size_t mark = work->block_count;
    if (!graph_peel(work, left) || !subgraph_make(work, left, &checker->subgraph))
        return;
    subgraph_find(&checker->subgraph, RULE_ANY, ORDER_REALTIME);
    if (work_ends(work))
        return;
    subgraph_mark(&checker->subgraph, left);
    work_release(work, mark);
    checker->has_subgraph = subgraph_make(work, left, &checker->subgraph);
}

/* Counts the shortest cycle of a rule and order under its name. The cycle becomes the explanation
 * if the requested model forbids it and there is none yet. */
static void name_cycle(struct checker *checker, enum rule rule, enum order order, bool with_rw)
{
    struct txn_result *result = checker->work->result;
    const struct model *model = txn_model(result->model);
    struct txn_step *kept = result->cycle;
    size_t kept_count = result->cycle_count;
    bool shortest = result->shortest;
    result->cycle = NULL;
    subgraph_find(&checker->subgraph, rule, order);
    if (subgraph_shortest(&checker->subgraph, rule, order, with_rw)) {
        enum txn_anomaly anomaly = txn_name_cycle(result);
        result->found[anomaly]++;
        if (!kept && rule <= model->rule && order <= model->order) {
            result->cycle_anomaly = anomaly;
            return;
        }
        free(result->cycle);
    }
    result->cycle = kept;
    result->cycle_count = kept_count;
    result->shortest = shortest;
}

/* Names the worst cycle without an rw edge and the worst with one, each in the weakest order. */
static void name_cycles(struct checker *checker)
{
    bool without = false, with = false;
    for (int i = 0; i < ORDERS; i++) {
        enum order order = (enum order)i;
        if (!without && has_cycle(checker, RULE_WR, order)) {
            name_cycle(checker, find_cycles(checker, RULE_WW, order).any ? RULE_WW : RULE_WR, order,
                       false);
            without = true;
        }
        if (with || (without && order == ORDER_REALTIME))
            continue;
        bool si = find_cycles(checker, RULE_SI, order).with_rw;
        with = si || find_cycles(checker, RULE_ANY, order).with_rw;
        if (with)
            name_cycle(checker, si ? RULE_SI : RULE_ANY, order, true);
    }
    const struct model *model = txn_model(checker->work->result->model);
    if (!checker->work->result->cycle && has_cycle(checker, model->rule, model->order))
        name_cycle(checker, model->rule, model->order, false);
}

/* ---- verdicts -------------------------------------------------------------------------------- */

static bool shows_forbidden(const struct txn_result *result, enum txn_model model)
{
    return txn_forbidden_anomaly(result, model) != TXN_ANOMALY_COUNT;
}

/* Without times, a strong model is the same as its session model. */
static enum txn_model simplify(const struct work *work, enum txn_model model)
{
    const struct model *strong = txn_model(model);
    for (enum txn_model i = 0; i < model && !work->timed && strong->order == ORDER_REALTIME; i++)
        if (txn_model(i)->order == ORDER_PROCESS && txn_model(i)->rule == strong->rule)
            return i;
    return model;
}

/* Records a verdict, and passes it on to the open models that it settles. */
static void settle(const struct work *work, enum txn_model model, enum check_verdict verdict)
{
    struct txn_result *result = work->result;
    if (verdict == CHECK_PASS && work_ends(work))
        return; /* A search for cycles may have been cut short. */
    for (enum txn_model other = 0; other < TXN_MODEL_COUNT; other++)
        if (result->models[other] == CHECK_UNKNOWN &&
            (verdict == CHECK_PASS ? txn_model_implies(model, simplify(work, other))
                                   : txn_model_implies(other, model)))
            result->models[other] = verdict;
}

/* Whether a history of lists satisfies a model as soon as it has no cycle that the model
 * forbids. */
static bool cycles_decide(struct checker *checker, const struct model *model)
{
    if (model->sees != SEES_NOTHING)
        return !has_cycle(checker, RULE_PREFIX, model->order);
    return model->rule != RULE_SI || !checker->work->unordered ||
           !has_cycle(checker, RULE_ANY, model->order);
}

/* Whether a failure of this model should become the explanation. The weakest failing model that the
 * requested one implies explains best, but a cycle that the lists show directly is clearer
 * still. */
static bool should_explain(struct checker *checker, enum txn_model model)
{
    const struct txn_result *result = checker->work->result;
    const struct model *requested = txn_model(result->model);
    return txn_model_implies(result->model, model) && model < checker->explained &&
           !has_cycle(checker, requested->rule, requested->order);
}

static enum check_verdict decide(struct checker *checker, enum txn_model number, uint64_t effort)
{
    struct work *work = checker->work;
    const struct model *model = txn_model(number);
    if (has_cycle(checker, model->rule, model->order))
        return CHECK_FAIL;
    if (work->history->lists ? cycles_decide(checker, model) : model->rule == RULE_WW)
        return CHECK_PASS;
    if (!work->schedule)
        schedule_estimate(work);
    bool explain = should_explain(checker, number);
    enum check_verdict verdict = model->rule == RULE_WR
                                     ? visibility_decide(work, model, effort, explain)
                                     : txn_search_decide(work, model, effort, explain);
    if (verdict == CHECK_FAIL && explain)
        checker->explained = number;
    return verdict;
}

/* Tries the open models from strong to weak: all of them, or those that imply the requested one. */
static void decide_open(struct checker *checker, uint64_t effort, bool all)
{
    /* Session order and real time narrow a search, so a stronger model is often easier. */
    static const enum txn_model sequence[] = {TXN_STRICT_SERIALIZABLE,
                                              TXN_STRONG_SNAPSHOT_ISOLATION,
                                              TXN_SESSION_SERIALIZABLE,
                                              TXN_SESSION_SNAPSHOT_ISOLATION,
                                              TXN_SERIALIZABLE,
                                              TXN_SNAPSHOT_ISOLATION,
                                              TXN_PREFIX,
                                              TXN_SESSION_CAUSAL,
                                              TXN_CAUSAL,
                                              TXN_SESSION_READ_ATOMIC,
                                              TXN_READ_ATOMIC,
                                              TXN_STRONG_READ_COMMITTED,
                                              TXN_SESSION_READ_COMMITTED,
                                              TXN_READ_COMMITTED,
                                              TXN_READ_UNCOMMITTED};
    struct txn_result *result = checker->work->result;
    for (size_t i = 0; i < sizeof(sequence) / sizeof(sequence[0]); i++) {
        enum txn_model model = sequence[i];
        bool helps = result->models[result->model] == CHECK_UNKNOWN &&
                     txn_model_implies(model, simplify(checker->work, result->model));
        if (result->models[model] != CHECK_UNKNOWN || !(all || helps) ||
            simplify(checker->work, model) != model || work_ends(checker->work))
            continue;
        settle(checker->work, model, decide(checker, model, effort));
    }
}

static void decide_all(struct checker *checker)
{
    struct work *work = checker->work;
    struct txn_result *result = work->result;
    const enum check_verdict *requested = &result->models[result->model];
    uint64_t effort = work->limits.effort;
    /* A model that needs no search goes first, so that the others cannot use up its time. */
    if (*requested == CHECK_UNKNOWN && txn_model(result->model)->rule <= RULE_WR &&
        !work_ends(work))
        settle(work, result->model, decide(checker, result->model, effort));
    decide_open(checker, effort, true);
    do {
        effort *= EFFORT_FACTOR;
        decide_open(checker, effort, false);
    } while (*requested == CHECK_UNKNOWN && work->limits.patient && !work_ends(work) &&
             effort < UINT64_MAX / EFFORT_FACTOR);
}

/* The edges of a cycle between registers depend on the version order that was inferred for the
 * model. The anomaly is therefore named after the weakest model that fails. */
static void name_by_models(struct txn_result *result)
{
    static const struct {
        enum txn_model model;
        enum txn_anomaly anomaly;
    } rows[] = {{TXN_READ_COMMITTED, TXN_G1C},
                {TXN_READ_ATOMIC, TXN_G_SINGLE},
                {TXN_CAUSAL, TXN_G_SINGLE},
                {TXN_PREFIX, TXN_G_NONADJACENT}, /* a long fork */
                {TXN_SNAPSHOT_ISOLATION, TXN_G_SINGLE},
                {TXN_SERIALIZABLE, TXN_G2_ITEM},
                {TXN_SESSION_READ_COMMITTED, TXN_G1C_PROCESS},
                {TXN_SESSION_READ_ATOMIC, TXN_G_SINGLE_PROCESS},
                {TXN_SESSION_CAUSAL, TXN_G_SINGLE_PROCESS},
                {TXN_SESSION_SNAPSHOT_ISOLATION, TXN_G_SINGLE_PROCESS},
                {TXN_SESSION_SERIALIZABLE, TXN_G2_ITEM_PROCESS},
                {TXN_STRONG_READ_COMMITTED, TXN_G1C_REALTIME},
                {TXN_STRONG_SNAPSHOT_ISOLATION, TXN_G_SINGLE_REALTIME},
                {TXN_STRICT_SERIALIZABLE, TXN_G2_ITEM_REALTIME}};
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        if (result->models[rows[i].model] != CHECK_FAIL ||
            !txn_model_implies(result->model, rows[i].model) ||
            shows_forbidden(result, rows[i].model))
            continue;
        result->cycle_anomaly = rows[i].anomaly;
        result->found[rows[i].anomaly] = 1;
        return;
    }
}

static void name_anomalies(struct checker *checker)
{
    struct txn_result *result = checker->work->result;
    if (!checker->work->history->lists) {
        name_by_models(result);
        return;
    }
    bool inferred = result->cycle != NULL;
    if (checker->has_subgraph && !work_ends(checker->work))
        name_cycles(checker);
    if (inferred) {
        result->cycle_anomaly = txn_name_cycle(result);
        result->found[result->cycle_anomaly] += result->found[result->cycle_anomaly] == 0;
    }
}

/* Withdraws the verdicts that the history does not support. */
static void withdraw_unproven(const struct work *work)
{
    struct txn_result *result = work->result;
    for (int i = 0; i < TXN_MODEL_COUNT; i++)
        if (result->models[i] == CHECK_PASS && (work->ambiguous || !work->tested))
            result->models[i] = CHECK_UNKNOWN;
    /* A dirty read may return aborted writes, which leave the order of the others in doubt. */
    enum check_verdict *dirty = &result->models[TXN_READ_UNCOMMITTED];
    if (*dirty == CHECK_PASS ? result->found[TXN_INCOMPATIBLE_ORDER] > 0 : work->retried)
        *dirty = CHECK_UNKNOWN;
}

static void explain_unknown(const struct work *work)
{
    struct txn_result *result = work->result;
    char *reason = result->reason;
    size_t size = sizeof(result->reason);
    if (work->out_of_memory) {
        snprintf(reason, size, "the check ran out of memory (the limit is %" PRIu64 " MiB)",
                 work->limits.memory_bytes >> 20);
    } else if (work_ends(work)) {
        snprintf(reason, size, "the check ran out of time");
    } else if (work->ambiguous) {
        const struct txn_operation *write = &work->history->operations[work->ambiguous_operation];
        char value[24] = "nil";
        if (write->value != HISTORY_NIL)
            snprintf(value, sizeof(value), "%" PRId64, write->value);
        snprintf(reason, size,
                 "%.40s held the value %s more than once, so its reads cannot be matched to "
                 "writes; write unique values",
                 txn_key_name(work->history, write->key), value);
    } else if (!work->tested) {
        result->untested = true;
        snprintf(reason, size,
                 "not tested: no acknowledged transaction read another transaction's write");
    } else if (result->model == TXN_READ_UNCOMMITTED) {
        snprintf(reason, size, "reads of aborted writes leave the order of the others in doubt");
    } else {
        snprintf(reason, size,
                 "the search found neither a valid order nor a contradiction; `sever check --time` "
                 "lets it run longer");
    }
}

void txn_check(const struct txn_history *history, enum txn_model model,
               const struct txn_limits *limits, struct txn_result *result)
{
    *result = (struct txn_result){.model = model, .unordered = {.txn = NONE}};
    struct work work = {.history = history, .result = result};
    struct checker checker = {.work = &work, .explained = TXN_MODEL_COUNT};
    work.limits = limits ? *limits : (struct txn_limits){0};
    if (!work.limits.memory_bytes)
        work.limits.memory_bytes = TXN_MEMORY_BYTES;
    if (!work.limits.steps)
        work.limits.steps = 50000000;
    if (!work.limits.effort)
        work.limits.effort =
            EFFORT_BASE + EFFORT_PER_OPERATION * (uint64_t)history->operation_count;
    for (size_t i = 0; i < history->count; i++)
        result->checked += history->txns[i].outcome != HISTORY_FAIL;
    work_index(&work);
    if (!work_ends(&work))
        (history->lists ? work_read_lists : work_read_registers)(&work);
    for (enum txn_model i = 0; i < TXN_MODEL_COUNT; i++)
        result->models[i] = shows_forbidden(result, i) ? CHECK_FAIL : CHECK_UNKNOWN;
    if (history->lists && !work_ends(&work))
        find_subgraph(&checker);
    decide_all(&checker);
    name_anomalies(&checker);
    withdraw_unproven(&work);
    result->verdict = result->models[model];
    if (result->verdict == CHECK_UNKNOWN)
        explain_unknown(&work);
    work_release(&work, 0);
}

uint32_t txn_of_operation(const struct txn_history *history, uint32_t operation)
{
    for (uint32_t i = 0; i < history->count; i++)
        if (operation - history->txns[i].operation < history->txns[i].count)
            return i;
    return 0;
}
