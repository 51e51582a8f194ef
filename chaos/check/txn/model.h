/* What each consistency model forbids. */
#ifndef SEVER_CHAOS_CHECK_TXN_MODEL_H
#define SEVER_CHAOS_CHECK_TXN_MODEL_H

#include "chaos/check/txn/graph.h"

/* Whose writes a transaction must see completely, beyond what the rule requires. */
enum sees {
    SEES_NOTHING,
    SEES_DIRECT,     /* the transactions that it read from */
    SEES_TRANSITIVE, /* those, and everything that they saw */
};

struct model {
    uint32_t forbidden; /* a bit for each acyclic anomaly that it forbids */
    enum rule rule;     /* with `order`, the cycles that it forbids */
    enum order order;
    enum sees sees;
};
const struct model *txn_model(enum txn_model model);

/* Names the cycle in *result by its edges. */
enum txn_anomaly txn_name_cycle(const struct txn_result *result);

#endif
