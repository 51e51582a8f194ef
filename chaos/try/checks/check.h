/* A try has a list of checks (list.h). The first one decides the load. The others, such as
 * --exactly-once, add to any load that they fit, so a combination needs no descriptor of its own.
 *
 * One file holds all that belongs to a check: its options, the keys that they set in the
 * experiment, its calibration, its expectations, its column, and its own kinds of findings with the
 * functions that look at the data (findings.h). To add a check, write that file, and name the check
 * and its kinds in catalog.h.
 *
 * A try saves the experiments that it has run, so a check speaks only in their language. If it
 * needs a new expectation or workload, add that first, as for any other experiment. */
#ifndef SEVER_CHAOS_TRY_CHECKS_CHECK_H
#define SEVER_CHAOS_TRY_CHECKS_CHECK_H

#include "chaos/experiment/experiment.h"
#include "chaos/try/checks/options.h"
#include "chaos/try/checks/tally.h"

struct calibrator;
struct history;
struct key_samples;

struct check_facts {        /* These decide which checks fit a try. */
    const json_t *sections; /* those of its experiments */
    bool checks_writes;     /* `no acknowledged write lost` applies to the workload. */
    uint64_t claims;        /* the result of checks_find_claims */
};

struct row_view { /* The checks word a row from this. */
    const struct tally *tally;
    bool is_found[FINDING_CLASSES];
    bool is_expected[FINDING_CLASSES]; /* Some check has an expectation against this kind. */
    bool has_passed;                   /* The whole row has passed. */
    bool claims_consensus;
};

struct load_words {             /* These go into the sentences of a table. */
    const char *changes;        /* the requests that are no reads, such as "transfers" */
    const char *checked;        /* what the tally counts */
    const char *harm, *no_harm; /* clauses that say whether the load's own check had a finding */
    const char *broken_claim;   /* the remark for FINDING_STALE_READ */
};

struct try_aftermath { /* A fault has tested the check only if certain requests have followed it. */
    bool (*is_lacking)(const struct history *history, uint64_t from_ns);
    const char *activity; /* This tells the user that the run is waiting for them. */
};

struct try_load {
    const char *workload;  /* Sever chooses this kind. With NULL, the user's file may have any. */
    bool has_clients;      /* Otherwise it consists of probes. */
    bool allows_consensus; /* The user may claim the anomalies too. */
    /* The run checks the data after each fault, and within a compound one. Otherwise a row has its
     * result only after the final audit of its cluster. */
    bool checks_each_fault;
    bool reads_back;          /* A step can read its writes back. */
    bool gains_readers;       /* A saved test that claims consensus gets clients that only read. */
    const char *read_example; /* If this is set, it replaces the usual example of --read. */
    const struct calibrator *calibrator;   /* It learns the responses of a pasted client. */
    const struct try_aftermath *aftermath; /* With NULL, any requests will do. */
    const struct load_words *words;        /* With NULL, the table speaks of writes. */
};

struct try_check {
    /* The first option asks for the check. The list ends with a zeroed entry, and may be NULL. */
    const struct check_option *options;
    /* If this is set, it refuses options that lack or exclude each other. It is always called. */
    int (*validate)(const struct check_options *options, struct error *error);
    /* If this is set, it returns advice for a --write that belongs to this check, or else NULL. */
    const char *(*recognize_write)(const char *write);
    /* If this is set, it adapts the `workload` that Sever has chosen for those options. */
    void (*shape_workload)(const struct check_options *options, json_t *workload);
    bool needs_keys; /* Its option excludes those of the other loads. */

    /* A try has the check if neither of these returns false. The first examines the sections of
     * the experiment. The second is for a promise of the user that only an expectation records. */
    bool (*fits)(const struct check_facts *facts);
    bool (*is_claimed)(const struct check_options *options, const struct experiment *original);
    struct try_load load; /* Only the first check of a list has one. */

    /* If the first is set and returns true, the second learns the responses to the check's further
     * requests (chaos/calibration/key_samples.h). */
    bool (*needs_learner)(const struct experiment *experiment);
    int (*learner)(struct key_samples *samples, struct error *error);

    const char *expectations[FINDING_CLASSES]; /* These detect the findings that it can have. */
    const char *headlines[FINDING_CLASSES];    /* These replace those of the kinds. */
    bool is_optional;     /* A single fault often cannot meet their coverage conditions. */
    bool awaits_effects;  /* A worker may complete its requests in the background. */
    bool sees_workers;    /* It may wait for the work of any process in the background. */
    bool is_thorough;     /* Its table gets all optional rows, however long they take. */
    bool forbids_repeats; /* A queue must not deliver a message again. */

    const char *column; /* Without a heading, the table has no column for it. */
    void (*append_cell)(const struct row_view *row, struct text *out);
    const char *observation_advice; /* It ends a table whose verdict counts such an observation. */
};

#define TRY_CHECK(name) try_check_##name
extern const struct try_check LOAD_CHECK_LIST(TRY_CHECK), ADDED_CHECK_LIST(TRY_CHECK);
#undef TRY_CHECK

/* ---- for the files of the checks ------------------------------------------------------------- */

/* Returns the value of a key in one of the sections, or NULL. */
const json_t *check_find_key(const struct check_facts *facts, const char *section, const char *key);
bool check_is_true(const json_t *flag);
bool check_is_calibrated_for(const struct check_facts *facts, const struct try_check *check);
/* Returns -EINVAL with the message if the condition holds, and otherwise 0. */
[[nodiscard]]
int check_refuse_if(bool is_wrong, const char *message, struct error *error);
/* These append cells such as "none in 57" and "2 of 57". */
void check_append_outcome(const struct row_view *row, const char *right, const char *wrong,
                          struct text *out);
void check_append_share(const struct row_view *row, enum finding_class finding, struct text *out);

#endif
