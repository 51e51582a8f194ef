/* The findings of the audit at the end of a run (chaos/audit), which the verdicts use. */
#ifndef SEVER_CHAOS_CHECK_AUDIT_H
#define SEVER_CHAOS_CHECK_AUDIT_H

#include <stdbool.h>
#include <stdint.h>

#include "chaos/check/origins.h"
#include "chaos/check/proof.h"
#include "chaos/check/shortfall.h"
#include "chaos/experiment/expect/expectation.h"
#include "chaos/experiment/limits.h"
#include "chaos/experiment/node_set.h"

enum check_service {
    CHECK_SERVICE_NOT_AUDITED,
    CHECK_SERVICE_RESUMED,
    CHECK_SERVICE_LOST,
    CHECK_SERVICE_NODES_DOWN, /* It does not serve, and need not, because nodes were left down. */
    CHECK_SERVICE_NEVER,      /* It did not serve during the run either. */
};

enum { CHECK_AUDIT_TEXT_MAX = 448 };

/* What the cluster did before the first fault. Whatever was not observed is zero. */
struct check_baseline {
    uint64_t begin_ns;   /* Before this time, a rehearsal was still adapting the load. */
    uint64_t latency_ns; /* that of struct experiment_workload */
    uint64_t start_ns[EXPERIMENT_NODES_MAX]; /* how long each node took to become ready */
    node_set reads, writes;                  /* the nodes that served them */
    node_set probes[EXPERIMENT_PROBES_MAX];
    struct check_usual read_rates[EXPERIMENT_NODES_MAX], write_rates[EXPERIMENT_NODES_MAX];
    struct check_usual probe_rates[EXPERIMENT_PROBES_MAX][EXPERIMENT_NODES_MAX];
    /* If one node steadily sent data to another, this is the longest pause that is normal. */
    uint32_t pauses_ms[EXPERIMENT_NODES_MAX][EXPERIMENT_NODES_MAX];
    node_set replaceable;     /* A majority of the others can serve without these nodes. */
    bool survivor_must_serve; /* One node of a pair is such a majority. */
    bool has_leader, has_single_leader;
    bool reads_own_write;
    uint64_t end_ns; /* when the first fault began, or UINT64_MAX */
};

/* A replica of a running master was not ready at the end, unless `reason` is empty. */
struct check_stale_replica {
    size_t node;
    char reason[CHECK_AUDIT_TEXT_MAX];
};

/* A consensus protocol rules these out. Each fails only the expectation that names it. */
enum check_anomaly_kind {
    ANOMALY_STALE_READ,
    ANOMALY_LEADER_GAP, /* The serving leader has lacked a write that reappeared later. */
    ANOMALY_DIVERGENCE,
    ANOMALY_MAJORITY_OUTAGE,
    ANOMALY_KINDS,
};
enum experiment_expectation_kind check_anomaly_expectation(enum check_anomaly_kind kind);

struct check_anomaly {
    size_t examined, count; /* These count reads, writes, replicas or faults. */
    size_t node;            /* The remaining members describe the first occurrence. */
    uint64_t at_ns;
    char summary[CHECK_AUDIT_TEXT_MAX];
    struct check_proof proof;
    struct check_origins origins; /* These are the faults behind all occurrences, if known. */
};

/* A node's clock was wrong, or timestamps from it still lay in the future. */
struct check_skew {
    size_t node;
    uint64_t begin_ns, end_ns;
};

/* These go wrong with a key of `unique-keys` although its write is not lost. */
enum check_surplus_kind {
    SURPLUS_DUPLICATE, /* The read returns its value more often than in a healthy cluster. */
    SURPLUS_UNDELETED, /* The read returns its value after an acknowledged delete. */
    SURPLUS_KINDS,
};

struct check_surplus {
    size_t checked;                     /* A node has answered for this many values or deletes. */
    size_t lasting;                     /* This many of them have stayed wrong. */
    size_t passing;                     /* This many were wrong in a way that is only behaviour. */
    size_t open;                        /* This many were wrong, and then got no answer. */
    char summary[CHECK_AUDIT_TEXT_MAX]; /* It describes the lasting ones. */
    size_t node, copies; /* This node has returned the first of those so often at `read_ns`. */
    uint64_t read_ns;
    uint32_t sent; /* as in struct history_operation, for that read */
    struct check_origins lasting_origins, passing_origins; /* These omit unknown causes. */
};

bool check_surplus_lasts(const struct check_surplus all[SURPLUS_KINDS]);

/* What became of the writes of new keys in the workload `unique-keys`. */
struct check_keys {
    bool is_audited;
    bool needs_no_fault; /* Keys that were written after the faults have vanished too. */
    size_t acknowledged, checked, lost; /* A checked write was either found or is lost. */
    size_t doubtful;  /* These writes are missing, and may or may not have been acknowledged. */
    size_t unsampled; /* These further acknowledged writes were left out of the audit's sample. */
    char summary[CHECK_AUDIT_TEXT_MAX];
    struct check_lost_keys {
        node_set writers;           /* These nodes have acknowledged the lost writes. */
        uint64_t first_ns, last_ns; /* They did so between these times. */
        uint64_t seen_ns;           /* Unless this is 0, `reader` has last returned one then. */
        size_t reader;
        bool are_stale; /* All are overwrites of cold keys, which have kept their old values. */
        char answers[CHECK_AUDIT_TEXT_MAX]; /* what the nodes now say to a read of the first */
        struct history_operation miss; /* This read of the audit has missed one, if it has a key. */
    } losses;
    node_set split_off; /* This is the smaller group of a lasting split brain, if there is one. */
    char split_brain[CHECK_AUDIT_TEXT_MAX];
    struct check_anomaly anomalies[ANOMALY_KINDS];
    struct check_surplus surplus[SURPLUS_KINDS];
};

/* What a total or the invariant has come to once the load had stopped (chaos/audit/settling.h). */
enum check_settling_state {
    SETTLING_UNCHECKED,
    SETTLING_RIGHT,
    SETTLING_UNREADABLE,
    SETTLING_WRONG,
};
const char *check_settling_name(enum check_settling_state state); /* as in JSON */
enum { CHECK_QUOTE_MAX = 300 }; /* A finding quotes this much of the invariant's output. */
struct check_settling {
    enum check_settling_state state;
    node_set right, wrong; /* The latest answers of these nodes were so. */
    size_t node;           /* Unless all is right, `reason` is about this node. */
    uint64_t looked_ns;    /* when the nodes were last asked */
    uint64_t right_ns;     /* when they were last right, or 0 */
    uint64_t since_ns;     /* They have not been right since then. */
    uint64_t changed_ns;   /* The wrong answers have had the same digest since then. */
    uint64_t digest;
    char reason[CHECK_AUDIT_TEXT_MAX];
};

struct check_audit {
    struct check_keys keys;
    struct check_settling totals, invariant;
    struct check_baseline baseline;
    bool found_data; /* Some node returned a value that a client had written. */
    enum check_service service;
    bool service_is_expected; /* The experiment has the expectation "serves again". */
    bool serves_in_part;      /* It lacks that, and a node has stayed below its baseline. */
    bool lost_only_ports;     /* The outage is that of a published port, and nothing else. */
    bool has_failed_early;    /* The run had failed anyway, so the audit stopped waiting. */
    bool found_garbage;       /* The violation is a value that no client wrote. */
    bool has_vanished;        /* The violation is that a table or the like no longer exists. */
    size_t violation_node;    /* The violation was found on this node. */
    /* If the violation is a lost write, that was sent and acknowledged at these times. */
    uint64_t lost_invoke_ns, lost_return_ns;
    uint64_t began_ns, ended_ns;
    node_set read;    /* the nodes that returned all their data */
    node_set lacking; /* those of them that lack acknowledged writes */
    /* These requests have tested the service after the load. The key of each is the name of its
     * probe, or empty. The owner of the findings frees them. */
    struct history requests;
    struct check_stale_replica stale_replica;
    struct check_shortfalls shortfalls;
    struct check_shortfalls silences; /* the silent links of a strict audit */
    /* This is NULL unless the links were watched, until `watched_ns`. The run owns it. */
    const struct silence_network *traffic;
    uint64_t watched_ns;
    /* Each of these sentences is empty if there is nothing to report. */
    char outage[CHECK_AUDIT_TEXT_MAX];    /* why the service has not fully resumed */
    char violation[CHECK_AUDIT_TEXT_MAX]; /* lost or damaged data that fails the run */
    char warning[CHECK_AUDIT_TEXT_MAX];
    char silence_warning[CHECK_AUDIT_TEXT_MAX]; /* a silent link that nothing has checked */
};

#endif
