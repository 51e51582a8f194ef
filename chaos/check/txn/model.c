/* Each model is one row of a table. The session models order the transactions of each process, and
 * the strong models order all transactions by real time. Without predicate reads, repeatable read
 * forbids the same cycles as serializability. */
#include "chaos/check/txn/model.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define BIT(anomaly) (UINT32_C(1) << TXN_##anomaly)

enum {
    /* No execution of any kind produces these. */
    ANY_MODEL =
        BIT(DUPLICATE_ELEMENTS) | BIT(UNWRITTEN) | BIT(FUTURE_READ) | BIT(REORDERED_APPENDS),
    COMMITTED = ANY_MODEL | BIT(INCOMPATIBLE_ORDER) | BIT(G1A) | BIT(DIRTY_UPDATE) | BIT(G1B),
    ATOMIC = COMMITTED | BIT(INTERNAL),
    ISOLATED = ATOMIC | BIT(LOST_UPDATE),
};

static const struct model models[TXN_MODEL_COUNT] = {
    [TXN_READ_UNCOMMITTED] = {ANY_MODEL, RULE_WW, ORDER_NONE, SEES_NOTHING},
    [TXN_READ_COMMITTED] = {COMMITTED, RULE_WR, ORDER_NONE, SEES_NOTHING},
    [TXN_READ_ATOMIC] = {ATOMIC, RULE_WR, ORDER_NONE, SEES_DIRECT},
    [TXN_CAUSAL] = {ATOMIC, RULE_WR, ORDER_NONE, SEES_TRANSITIVE},
    [TXN_PREFIX] = {ATOMIC, RULE_PREFIX, ORDER_NONE, SEES_NOTHING},
    [TXN_SNAPSHOT_ISOLATION] = {ISOLATED, RULE_SI, ORDER_NONE, SEES_NOTHING},
    [TXN_REPEATABLE_READ] = {ISOLATED, RULE_ANY, ORDER_NONE, SEES_NOTHING},
    [TXN_SERIALIZABLE] = {ISOLATED, RULE_ANY, ORDER_NONE, SEES_NOTHING},
    [TXN_SESSION_READ_COMMITTED] = {COMMITTED, RULE_WR, ORDER_PROCESS, SEES_NOTHING},
    [TXN_SESSION_READ_ATOMIC] = {ATOMIC, RULE_WR, ORDER_PROCESS, SEES_DIRECT},
    [TXN_SESSION_CAUSAL] = {ATOMIC, RULE_WR, ORDER_PROCESS, SEES_TRANSITIVE},
    [TXN_SESSION_SNAPSHOT_ISOLATION] = {ISOLATED, RULE_SI, ORDER_PROCESS, SEES_NOTHING},
    [TXN_SESSION_SERIALIZABLE] = {ISOLATED, RULE_ANY, ORDER_PROCESS, SEES_NOTHING},
    [TXN_STRONG_READ_COMMITTED] = {COMMITTED, RULE_WR, ORDER_REALTIME, SEES_NOTHING},
    [TXN_STRONG_SNAPSHOT_ISOLATION] = {ISOLATED, RULE_SI, ORDER_REALTIME, SEES_NOTHING},
    [TXN_STRICT_SERIALIZABLE] = {ISOLATED, RULE_ANY, ORDER_REALTIME, SEES_NOTHING},
};

const struct model *txn_model(enum txn_model model)
{
    return &models[model];
}

bool txn_model_implies(enum txn_model strong, enum txn_model weak)
{
    const struct model *a = &models[strong], *b = &models[weak];
    bool sees = a->sees >= b->sees || a->rule >= RULE_PREFIX;
    return a->rule >= b->rule && a->order >= b->order && sees;
}

enum txn_anomaly txn_forbidden_anomaly(const struct txn_result *result, enum txn_model model)
{
    uint32_t if_severe =
        BIT(INCOMPATIBLE_ORDER) | (models[model].rule > RULE_WW ? BIT(INTERNAL) : 0);
    for (enum txn_anomaly i = 0; i < TXN_G0; i++) {
        uint32_t forbidden = models[model].forbidden | (result->evidence[i].severe ? if_severe : 0);
        if (result->found[i] && (forbidden >> i & 1))
            return i;
    }
    return TXN_ANOMALY_COUNT;
}

const char *txn_model_name(enum txn_model model)
{
#define MODEL_NAME(name, text) text,
    static const char *const names[] = {TXN_MODEL_LIST(MODEL_NAME)};
    return names[model];
}

const char *txn_anomaly_name(enum txn_anomaly anomaly)
{
#define ANOMALY_NAME(name, text) text,
    static const char *const names[] = {TXN_ANOMALY_LIST(ANOMALY_NAME)};
    return names[anomaly];
}

int txn_model_parse(const char *name, enum txn_model *model, struct error *error)
{
    char known[ERROR_MESSAGE_MAX] = "";
    if (strcmp(name, "strong-serializable") == 0)
        name = "strict-serializable";
    for (int i = 0; i < TXN_MODEL_COUNT; i++) {
        const char *here = txn_model_name((enum txn_model)i);
        if (strcmp(name, here) == 0) {
            *model = (enum txn_model)i;
            return 0;
        }
        size_t used = strlen(known);
        snprintf(known + used, sizeof(known) - used, "%s%s", i ? ", " : "", here);
    }
    return error_set(error, -EINVAL, "unknown consistency model '%.40s'; use one of %s", name,
                     known);
}

enum txn_anomaly txn_name_cycle(const struct txn_result *result)
{
    size_t count[TXN_REALTIME + 1] = {0}, adjacent = 0;
    for (size_t i = 0; i < result->cycle_count; i++) {
        enum txn_relation here = result->cycle[i].relation;
        count[here]++;
        adjacent +=
            here == TXN_RW && result->cycle[(i + 1) % result->cycle_count].relation == TXN_RW;
    }
    enum txn_anomaly base = count[TXN_RW] == 0 && count[TXN_WR] == 0 ? TXN_G0
                            : count[TXN_RW] == 0                     ? TXN_G1C
                            : count[TXN_RW] == 1                     ? TXN_G_SINGLE
                            : adjacent == 0                          ? TXN_G_NONADJACENT
                                                                     : TXN_G2_ITEM;
    int order = count[TXN_REALTIME] ? 2 : count[TXN_PROCESS] ? 1 : 0;
    return (enum txn_anomaly)((int)base + order * (TXN_G0_PROCESS - TXN_G0));
}
