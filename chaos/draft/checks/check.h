/* A try has a list of checks (list.h). Each has its expectations, and may have a column in the
 * table. The first one also decides the load. The others, such as --exactly-once, add to any load
 * that they fit, so a combination needs no descriptor of its own.
 *
 * To add a check, write its descriptor in a file of its own, and put it into a table in list.c.
 * Its workload and its checker are those of an ordinary experiment. */
#ifndef SEVER_CHAOS_DRAFT_CHECKS_CHECK_H
#define SEVER_CHAOS_DRAFT_CHECKS_CHECK_H

#include "chaos/draft/facts.h"
#include "chaos/draft/findings.h"
#include "chaos/draft/operations.h"

struct row_tally { /* This is what the checks of one row have found. */
    struct finding_tally {
        bool is_found;
        bool is_counted; /* The next two members are valid. */
        uint64_t checked, wrong;
    } findings[FINDING_CLASSES];
    uint64_t overlaps; /* These grants of a lock came while another owner held it. */
    bool has_split_brain;
    bool has_passed; /* The whole row has passed. */
};

struct load_words {             /* These go into the sentences of a table. */
    const char *changes;        /* the requests that are no reads, such as "transfers" */
    const char *checked;        /* what the tally counts */
    const char *harm, *no_harm; /* clauses that say whether the load's own check had a finding */
    const char *broken_claim;   /* the remark for FINDING_STALE_READ */
};

struct try_load {
    const char *workload;  /* Sever chooses this kind. With NULL, the user's file may have any. */
    bool has_clients;      /* Otherwise it consists of probes. */
    bool allows_consensus; /* The user may claim the anomalies too. */
    /* The run checks the data after each fault, and within a compound one. Otherwise a row has its
     * result only after the final audit of its cluster. */
    bool checks_each_fault;
    const struct load_words *words; /* With NULL, the table speaks of writes. */
};

struct try_check {
    /* Returns whether these facts have the requests or the keys that the check needs. */
    bool (*fits)(const struct cluster_facts *facts);
    /* Returns whether the user's options ask for this check. It is NULL if none does. */
    bool (*is_requested)(const struct operation_options *options);
    /* If this is set, it adapts the `workload` that Sever has chosen for those options. */
    void (*shape_workload)(const struct operation_options *options, json_t *workload);
    struct try_load load; /* Only the first check of a list has one. */

    const char *expectations[FINDING_CLASSES]; /* These detect the findings that it can have. */
    bool is_optional;   /* A single fault often cannot meet their coverage conditions. */
    bool allows_settle; /* The audit's `settle` is the time that a missing effect gets. */
    bool is_thorough;   /* Its table gets all optional rows, however long they take. */

    const char *column; /* Without a heading, the table has no column for it. */
    void (*append_cell)(const struct row_tally *tally, struct text *out);
    const char *overlap_advice; /* It ends the table if an overlap was only an observation. */
};

/* Each write has a key of its own. */
extern const struct try_check try_check_unique_keys;
/* The user's experiment has another workload that can lose writes, such as a set or a queue. */
extern const struct try_check try_check_collection;
/* These have a calibrated client. A lock's lease is known, absent, or unknown. */
extern const struct try_check try_check_leased_lock, try_check_lasting_lock, try_check_lock;
extern const struct try_check try_check_ids, try_check_counter, try_check_bank, try_check_register;
/* These check no data. The load is any other workload, or else --check or the user's probes. */
extern const struct try_check try_check_plain_load, try_check_probes;
/* These add to a load. Every try has the last, which finds crashes and outages. */
extern const struct try_check try_check_once, try_check_deletes, try_check_invariant,
    try_check_service;

/* The descriptors share these. The last two append cells such as "none in 57" and "2 of 57". */
bool check_is_calibrated_for(const struct cluster_facts *facts, const struct try_check *check);
void check_append_outcome(const struct row_tally *tally, const char *right, const char *wrong,
                          struct text *out);
void check_append_share(const struct row_tally *tally, enum finding_class finding,
                        struct text *out);

#endif
