/* This header defines the expectations that a run can be checked against. */
#ifndef SEVER_CHAOS_EXPERIMENT_EXPECT_EXPECTATION_H
#define SEVER_CHAOS_EXPERIMENT_EXPECT_EXPECTATION_H

#include <stdbool.h>
#include <stdint.h>

#include "chaos/experiment/node_set.h"
#include "chaos/experiment/policy.h"
#include "proxy/fault/ruleset.h"

/* Each kind needs a descriptor (type.h), a checker in chaos/check, and a row of conditions in
 * chaos/check/coverage/coverage.c. The build fails if one of them is missing. */
#define EXPERIMENT_EXPECTATION_LIST(EXPECTATION)                                                   \
    EXPECTATION(LINEARIZABLE, linearizable), EXPECTATION(MINORITY_STOPS, minority_stops),          \
        EXPECTATION(RECOVERS, recovers), EXPECTATION(AVAILABILITY, availability),                  \
        EXPECTATION(STEPS_DOWN, steps_down), EXPECTATION(NEW_LEADER, new_leader),                  \
        EXPECTATION(TERMS, terms), EXPECTATION(LOST, lost), EXPECTATION(WRITES_WAIT, writes_wait), \
        EXPECTATION(TRANSACTIONS, transactions), EXPECTATION(LATENCY, latency),                    \
        EXPECTATION(ADDS_UP, adds_up), EXPECTATION(BALANCES, balances), EXPECTATION(SEEN, seen),   \
        EXPECTATION(ONCE, once), EXPECTATION(OFFSETS, offsets), EXPECTATION(UNIQUE, unique),       \
        EXPECTATION(ECHOES, echoes), EXPECTATION(ORDER, order),                                    \
        EXPECTATION(COUNTER_SETTLES, counter_settles),                                             \
        EXPECTATION(BALANCES_SETTLE, balances_settle), EXPECTATION(RESTORED, restored),            \
        EXPECTATION(BEHIND, behind), EXPECTATION(SHUTS_DOWN, shuts_down),                          \
        EXPECTATION(NO_CRASH, no_crash), EXPECTATION(COME_BACK, come_back),                        \
        EXPECTATION(ONE_LEADER, one_leader), EXPECTATION(SINGLE_LEADER, single_leader),            \
        EXPECTATION(CHECKS, checks), EXPECTATION(LOGS, logs), EXPECTATION(INVARIANTS, invariants), \
        EXPECTATION(COMMAND, command), EXPECTATION(SERVES_AGAIN, serves_again),                    \
        EXPECTATION(EXCLUSION, exclusion), EXPECTATION(TOKENS, tokens),                            \
        EXPECTATION(TRAFFIC, traffic), EXPECTATION(FRESH_READS, fresh_reads),                      \
        EXPECTATION(COMPLETE_LEADER, complete_leader), EXPECTATION(AGREEMENT, agreement),          \
        EXPECTATION(APPEAR_ONCE, appear_once), EXPECTATION(DELETES_LAST, deletes_last),            \
        EXPECTATION(MAJORITY_SERVES, majority_serves), EXPECTATION(WRITE_ORDER, write_order)
#define EXPERIMENT_EXPECTATION(NAME, name) EXPECT_##NAME
enum experiment_expectation_kind {
    EXPERIMENT_EXPECTATION_LIST(EXPERIMENT_EXPECTATION),
    EXPERIMENT_EXPECTATIONS
};
enum experiment_side {
    EXPERIMENT_SIDE_ALL,
    EXPERIMENT_SIDE_MAJORITY,
    EXPERIMENT_SIDE_MINORITY,
    EXPERIMENT_SIDE_NODE
};
enum experiment_part {
    EXPERIMENT_PART_ALL,
    EXPERIMENT_PART_READS,
    EXPERIMENT_PART_WRITES, /* all mutations, including cas and add */
};
enum experiment_phase {
    EXPERIMENT_PHASE_ALL,
    EXPERIMENT_PHASE_BEFORE,
    EXPERIMENT_PHASE_DURING,
    EXPERIMENT_PHASE_AFTER
};

struct experiment_expectation {
    enum experiment_expectation_kind kind;
    char *text; /* as written */
    uint64_t within_ns;
    enum experiment_part part; /* the operations that count for availability */
    enum experiment_side side;
    char node[RULESET_NAME_MAX];
    node_set nodes; /* the members, if `node` is a group such as deployment/api */
    char receiver
        [RULESET_NAME_MAX]; /* The traffic of `node` goes here, or anywhere if this is empty. */
    enum experiment_phase phase;
    bool at_most;       /* If false, the bound is "at least". */
    bool within_leases; /* A client stops counting as a holder when its lease runs out. */
    uint32_t share_ppb;
    uint64_t count;               /* the bound on terms or lost writes */
    char model[RULESET_NAME_MAX]; /* the consistency model for transactions */
    /* Clients from this number on are watchdogs. With 0, there are no watchdogs. */
    unsigned clients;
    bool random_faults, simulates_startup; /* as in the experiment */
    char *pattern;                         /* the regular expression of "logs never match" */
    bool in_simulation;                    /* A real run leaves this expectation out. */
    bool has_default_deadline; /* Sever has chosen it, so a later recovery is only a warning. */
    bool of_probes;            /* It is checked for each probe, and not for the workload. */
    bool is_implied;           /* The file does not list it (see experiment_imply). */
    unsigned line, column;
};

#endif
