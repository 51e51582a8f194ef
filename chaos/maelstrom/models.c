/* This file lists Maelstrom's additional names for consistency models. */
#include "chaos/maelstrom/models.h"

#include <string.h>

#define BIT(anomaly) (UINT32_C(1) << TXN_##anomaly)

const struct maelstrom_partial_model maelstrom_partial_models[] = {
    {"monotonic-atomic-view", TXN_READ_COMMITTED, TXN_READ_ATOMIC, 0},
    {"monotonic-view", TXN_READ_COMMITTED, TXN_SNAPSHOT_ISOLATION, 0},
    {"monotonic-snapshot-read", TXN_READ_COMMITTED, TXN_SNAPSHOT_ISOLATION, 0},
    {"cursor-stability", TXN_READ_COMMITTED, TXN_SNAPSHOT_ISOLATION, BIT(LOST_UPDATE)},
    {"consistent-view", TXN_READ_COMMITTED, TXN_SNAPSHOT_ISOLATION,
     BIT(LOST_UPDATE) | BIT(G_SINGLE)},
    {"forward-consistent-view", TXN_READ_COMMITTED, TXN_SNAPSHOT_ISOLATION,
     BIT(LOST_UPDATE) | BIT(G_SINGLE)},
    {"update-serializable", TXN_READ_COMMITTED, TXN_SERIALIZABLE, BIT(LOST_UPDATE) | BIT(G_SINGLE)},
    {"causal-cerone", TXN_READ_COMMITTED, TXN_CAUSAL, BIT(INTERNAL)},
    {"ROLA", TXN_READ_COMMITTED, TXN_SNAPSHOT_ISOLATION, BIT(INTERNAL) | BIT(LOST_UPDATE)},
    {"update-atomic", TXN_READ_COMMITTED, TXN_SNAPSHOT_ISOLATION, BIT(INTERNAL) | BIT(LOST_UPDATE)},
    {"parallel-snapshot-isolation", TXN_READ_COMMITTED, TXN_SNAPSHOT_ISOLATION,
     BIT(INTERNAL) | BIT(LOST_UPDATE)},
    {"strong-session-read-uncommitted", TXN_READ_UNCOMMITTED, TXN_SESSION_READ_COMMITTED,
     BIT(G0_PROCESS)},
    {"strong-read-uncommitted", TXN_READ_UNCOMMITTED, TXN_STRONG_READ_COMMITTED,
     BIT(G0_PROCESS) | BIT(G0_REALTIME)},
    {"view-serializable", TXN_READ_UNCOMMITTED, TXN_SERIALIZABLE, 0},
    {"1SR", TXN_READ_UNCOMMITTED, TXN_SERIALIZABLE, 0},
    {"session-serializable", TXN_READ_UNCOMMITTED, TXN_SESSION_SERIALIZABLE, 0},
    {"linearizable", TXN_READ_UNCOMMITTED, TXN_STRICT_SERIALIZABLE, 0},
    {"sequential", TXN_READ_UNCOMMITTED, TXN_SESSION_SERIALIZABLE, 0},
    {"PRAM", TXN_READ_UNCOMMITTED, TXN_SESSION_CAUSAL, 0},
    {"monotonic-reads", TXN_READ_UNCOMMITTED, TXN_SESSION_CAUSAL, 0},
    {"monotonic-writes", TXN_READ_UNCOMMITTED, TXN_SESSION_CAUSAL, 0},
    {"read-your-writes", TXN_READ_UNCOMMITTED, TXN_SESSION_CAUSAL, 0},
    {"writes-follow-reads", TXN_READ_UNCOMMITTED, TXN_SESSION_CAUSAL, 0},
};

const char *maelstrom_model_usual_name(const char *name)
{
    static const char *const names[][2] = {
        {"conflict-serializable", "serializable"},
        {"PL-1", "read-uncommitted"},
        {"PL-2", "read-committed"},
        {"PL-2+", "consistent-view"},
        {"PL-2.99", "repeatable-read"},
        {"PL-2L", "monotonic-view"},
        {"PL-3", "serializable"},
        {"PL-3U", "update-serializable"},
        {"PL-CS", "cursor-stability"},
        {"PL-FCV", "forward-consistent-view"},
        {"PL-MSR", "monotonic-snapshot-read"},
        {"PL-SI", "snapshot-isolation"},
        {"PL-SS", "strict-serializable"},
        {"strong-PL-1", "strong-read-uncommitted"},
        {"strong-PL-2", "strong-read-committed"},
        {"strong-session-PL-1", "strong-session-read-uncommitted"},
        {"strong-session-PL-2", "strong-session-read-committed"},
    };
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
        if (strcmp(name, names[i][0]) == 0)
            return names[i][1];
    return name;
}
