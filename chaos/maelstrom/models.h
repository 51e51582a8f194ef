/* Maelstrom accepts these consistency models, which chaos/check/txn does not have. */
#ifndef SEVER_CHAOS_MAELSTROM_MODELS_H
#define SEVER_CHAOS_MAELSTROM_MODELS_H

#include "chaos/check/txn/txn.h"

/* One that is checked in part, as it is in Maelstrom. It lies between two that are checked. */
struct maelstrom_partial_model {
    const char *name;
    enum txn_model weaker, stronger;
    uint32_t forbidden; /* besides what the weaker one forbids: a bit for each txn_anomaly */
};
enum { MAELSTROM_PARTIAL_MODELS = 23 };
extern const struct maelstrom_partial_model maelstrom_partial_models[MAELSTROM_PARTIAL_MODELS];

/* "read-committed" for "PL-2"; any other name as it is. */
const char *maelstrom_model_usual_name(const char *name);

#endif
