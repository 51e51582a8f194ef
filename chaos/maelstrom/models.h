/* Maelstrom accepts these consistency models, which chaos/check/txn does not have. */
#ifndef SEVER_CHAOS_MAELSTROM_MODELS_H
#define SEVER_CHAOS_MAELSTROM_MODELS_H

#include "chaos/check/txn/txn.h"

/* As in Maelstrom, such a model is only partly checked. It lies between two supported models. */
struct maelstrom_partial_model {
    const char *name;
    enum txn_model weaker, stronger;
    uint32_t forbidden; /* a bit for each txn_anomaly that it forbids beyond the weaker model */
};
enum { MAELSTROM_PARTIAL_MODELS = 23 };
extern const struct maelstrom_partial_model maelstrom_partial_models[MAELSTROM_PARTIAL_MODELS];

/* Resolves an alias, such as "PL-2" to "read-committed". Other names are returned unchanged. */
const char *maelstrom_model_usual_name(const char *name);

#endif
