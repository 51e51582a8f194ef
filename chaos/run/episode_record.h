/* Holds an entry of faults.json, and the `audit` of a result, as structures. episode.h writes such
 * entries, and chaos/doc/JSON.md describes their members. */
#ifndef SEVER_CHAOS_RUN_EPISODE_RECORD_H
#define SEVER_CHAOS_RUN_EPISODE_RECORD_H

#include <jansson.h>

#include "chaos/check/liveness/effect.h"
#include "chaos/try/checks/tally.h"

struct node_names { /* It borrows the names. */
    const char *items[EXPERIMENT_NODES_MAX];
    size_t count;
};
bool node_names_have(const struct node_names *names, const char *node);
void node_names_append(const struct node_names *names, struct text *out); /* as in "n1,n2" */

struct episode_group { /* This describes the affected nodes, or the others. */
    struct node_names nodes;
    enum effect_state service;
    uint64_t after_ns; /* as in struct effect */
    struct effect_phase phases[EFFECT_PHASES_MAX];
    size_t phase_count;

    bool has_writes; /* `service` then describes those, and the next two describe the reads. */
    enum effect_state reads;
    uint64_t stale_reads;
};

struct episode_outage { /* See chaos/check/liveness/failing.h. */
    bool is_of_reads;   /* Otherwise it is of the writes, or of the probes if there are none. */
    const char *node;   /* Unless this is NULL, the other nodes have served. */
    uint64_t length_ns, sent, failed;
    bool has_ended;
    /* These describe a typical failure. The text is NULL if it has timed out or not connected. */
    const char *response;
    uint64_t latency_ns;
    bool has_timed_out;
};
enum { EPISODE_OUTAGES_MAX = 4 };

struct episode_exit {
    const char *node;
    uint64_t after_ns;
    int status;
    bool is_excused, lacked_quorum;
};

struct episode_stage { /* This is one step of a compound fault, which waits for writes. */
    const char *step;
    const char *leader; /* It may be NULL. */
    struct node_names nodes;
    uint64_t wanted, writes, after_ns;
    bool is_complete;
};

struct episode_record { /* A zeroed one means that nothing was played. */
    bool was_played, is_back, has_ended_well;
    bool has_missed_resets; /* The fault includes resets, and none of them met a connection. */
    json_t *entry;          /* It owns all strings here, and may be NULL in a test. */

    uint64_t first_step_ns, begin_ns, length_ns, back_after_ns;
    const char *no_effect; /* Unless this is NULL, it says why the fault has had none. */
    const char *bypass;    /* Unless this is NULL, it says how traffic has bypassed the fault. */
    struct episode_group others, affected;
    struct episode_outage outages[EPISODE_OUTAGES_MAX];
    size_t outage_count;
    uint64_t slowest_ns;       /* the latency of the slowest success */
    const char *new_leader;    /* Unless this is NULL, this node began to lead during the fault. */
    const char *spared_leader; /* Unless this is NULL, this node led, and the fault missed it. */
    struct episode_exit *exits;
    struct episode_stage *stages;
    size_t exit_count, stage_count;

    struct tally tally; /* The check after the fault has set this and the next three members. */
    bool has_converged;
    struct node_names lagging, lacking;

    uint64_t total_writes, total_duplicates; /* These count from the beginning of the run. */
};

/* Keeps a reference to the entry. If that lacks a member, or has one of the wrong type, this
 * returns false, and leaves the record zeroed. */
bool episode_record_decode(json_t *entry, struct episode_record *record);
void episode_record_free(struct episode_record *record); /* It leaves the record zeroed. */

struct audit_record {
    struct tally tally;
    struct node_names closed; /* These restarted nodes had no open port at the end. */
};
/* Borrows from `audit`. The record is zeroed if that is NULL or damaged. */
struct audit_record audit_record_decode(const json_t *audit);

#endif
