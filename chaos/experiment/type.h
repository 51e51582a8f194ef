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

/* Omitted members are false or 0. */
struct system_type {
    const char *name;
    bool workloads[EXPERIMENT_WORKLOADS]; /* the workloads that its driver supports */
    bool has_terms;                       /* Nodes report election terms. */
    bool any_voter_leads; /* Every voter runs the same server, and may be elected. */
    bool has_sentinels;   /* Sentinels identify the leader. */
    bool reports_ready;   /* Nodes report readiness. Otherwise, any response counts as ready. */
    /* Its clients are external programs that open their own connections. They need no declared
     * port, and a response may come from the program rather than the node. */
    bool answers_by_program;
    bool is_replicated;         /* Every member holds all data. */
    bool has_standbys;          /* The other nodes copy the leader, and may refuse reads. */
    bool unordered_sets;        /* A read does not return a set in insertion order. */
    const char *leader_line;    /* the default `leader` of an adopted cluster, or NULL */
    const char *lacks;          /* an operation that its clients do not support, or NULL */
    bool has_late_terms;        /* A new leader reports its old term for a while. */
    bool changes_members;       /* Its `membership` needs no commands. */
    bool status_proves_service; /* A node reports its status only once it serves. */
    bool needs_postgres_path;   /* Its programs are in PostgreSQL's own directory. */
    bool has_sessions;          /* Its driver can send writes in a client session. */
    bool adds_one;              /* It can only increment a counter by 1. */
    int leaves_with; /* a non-zero exit status that is allowed after losing the majority */
};

struct workload_mix {
    const char *name; /* the operation's name; NULL ends the list */
    unsigned weight;  /* the default weight */
};

enum { WORKLOAD_KEYS_MAX = 4 };

/* This is the kind of data that a workload stores. Zero is invalid. */
enum workload_data {
    WORKLOAD_DATA_NONE = 1,
    WORKLOAD_DATA_REGISTERS,
    WORKLOAD_DATA_STRINGS,
    WORKLOAD_DATA_LISTS,
    WORKLOAD_DATA_ACCOUNTS,
    WORKLOAD_DATA_COUNTER,
    WORKLOAD_DATA_SET,
    WORKLOAD_DATA_QUEUE,
    WORKLOAD_DATA_LOGS,
    WORKLOAD_DATA_LOCKS,
    WORKLOAD_DATA_UNIQUE_KEYS,
};
constexpr size_t WORKLOAD_DATA_KINDS = WORKLOAD_DATA_UNIQUE_KEYS + 1;

struct workload_type {
    const char *name;
    const char *keys[WORKLOAD_KEYS_MAX]; /* the YAML keys specific to this workload */
    struct workload_mix mix[EXPERIMENT_MIX_MAX];
    unsigned keys_least; /* the minimum number of keys; 0 means 1 */
    bool transactions;   /* Every operation is a transaction. */
    bool reads_lists;    /* A read returns the whole collection. */
    bool reads_final;    /* All data is read at the end. */
    bool drains;         /* The final read removes what it returns, so it happens once. */
    bool overwrites;     /* A write can hide the loss of earlier ones. */
    enum workload_data data;
    bool audits_latest_write;     /* Only the latest write of each key can be found lost. */
    bool adapts_mix;              /* Its default mix omits what an external client lacks. */
    bool writes_in_turns;         /* A client may go a long time without a write. */
    bool sends_probes;            /* Its operations are probes. */
    bool runs_command;            /* The user's command is the load. */
    const char *main_expectation; /* the expectation that it is made for */
};

/* These functions never return NULL. */
const struct system_type *system_type_of(enum experiment_system system);
const struct workload_type *workload_type_of(enum experiment_workload_kind kind);

/* Returns whether Sever's clients send the load, and not only a command or probes. */
bool experiment_workload_has_clients(const struct experiment_workload *workload);
/* Whether this part of the mix of a workload only reads. */
bool experiment_workload_part_reads(enum experiment_workload_kind kind, unsigned part);
/* These return whether the workload sends any reads, and any writes. */
bool experiment_workload_has_reads(const struct experiment_workload *workload);
bool experiment_workload_has_writes(const struct experiment_workload *workload);

#endif
