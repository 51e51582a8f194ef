/* Each system and each workload has a table row that gives its name, settings and behaviour.
 *
 * To add one, put its name in EXPERIMENT_SYSTEM_LIST (system.h) or EXPERIMENT_WORKLOAD_LIST
 * (workload.h), add its row to type.c, and write NAME.c: a driver in chaos/driver for a system, or
 * a generator in chaos/workload for a workload. The reader, clients, cluster and nemesis all use
 * these, and a missing part causes a compile or link error. */
#ifndef SEVER_CHAOS_EXPERIMENT_TYPE_H
#define SEVER_CHAOS_EXPERIMENT_TYPE_H

#include <stdbool.h>

#include "chaos/experiment/system.h"
#include "chaos/experiment/workload.h"

/* What is absent is false or 0. */
struct system_type {
    const char *name;
    bool workloads[EXPERIMENT_WORKLOADS]; /* for which its driver has clients */
    bool has_terms;                       /* of which nodes tell */
    bool has_sentinels;                   /* which say who leads */
    bool reports_ready; /* a node says when it is at work; else an answer is enough */
    /* Its clients are programs that connect themselves: they need no port of ours, and an answer
     * may be theirs, not the node's. */
    bool answers_by_program;
    bool is_replicated;      /* Every member holds all data. */
    bool has_standbys;       /* The other nodes copy the leader, and may refuse reads. */
    bool unordered_sets;     /* a set is not told in the order of its additions */
    const char *leader_line; /* of an adopted cluster whose file has none; NULL: none */
    const char *lacks;       /* a part of mixes that its clients don't have; NULL: none */
    bool has_sessions;       /* Its driver can send writes in a client session. */
    bool adds_one;           /* It can only increment a counter by 1. */
    int leaves_with; /* status, besides 0, with which a server may end for want of a majority */
};

struct workload_mix {
    const char *name; /* of what a client can do, and is asked for; NULL: no more */
    unsigned weight;  /* when the file has no mix */
};

enum { WORKLOAD_KEYS_MAX = 4 };

struct workload_type {
    const char *name;
    const char *keys[WORKLOAD_KEYS_MAX]; /* of the file, beside those of every workload */
    struct workload_mix mix[EXPERIMENT_MIX_MAX];
    unsigned keys_least;          /* 0: one will do */
    bool transactions;            /* all that clients do is a transaction */
    bool reads_lists;             /* a read has all that is there */
    bool reads_final;             /* all that is there is read at the end */
    bool drains;                  /* The final read removes what it returns, so it happens once. */
    bool overwrites;              /* A write can hide the loss of earlier ones. */
    const char *main_expectation; /* the expectation that it is made for */
};

/* Never NULL. */
const struct system_type *system_type_of(enum experiment_system system);
const struct workload_type *workload_type_of(enum experiment_workload_kind kind);

/* Returns whether Sever's clients send the load, and not only a command or probes. */
bool workload_has_clients(const struct experiment_workload *workload);
/* Whether this part of the mix of a workload only reads. */
bool workload_part_reads(enum experiment_workload_kind kind, unsigned part);
/* Whether the clients of a workload send operations that only read, and ones that don't. */
bool workload_has_reads(const struct experiment_workload *workload);
bool workload_has_writes(const struct experiment_workload *workload);

#endif
